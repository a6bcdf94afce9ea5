// The public types of `streambus/queue`.

/** Milliseconds, or text such as `'30s'`, `'1h 30m'` or `'7 days'`. */
export type Duration = number | string

export interface TlsOptions {
  /** Trusted CAs as PEM. Default: Node's bundled CAs. */
  readonly ca?: string | Uint8Array | undefined
  /** The client certificate and its key as PEM, for mTLS. */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  readonly passphrase?: string | undefined
  /** False disables the verification of the broker's certificate. */
  readonly rejectUnauthorized?: boolean | undefined
}

export type SaslOptions =
  | {
      readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512'
      readonly username: string
      readonly password: string
    }
  /** If `token` is a function, it is called for each new connection. */
  | { readonly mechanism: 'OAUTHBEARER'; readonly token: string | (() => string | Promise<string>) }

export interface ConnectionOptions {
  /** `host:port`, or several of them. Default: `127.0.0.1:9092`. */
  readonly bootstrap?: string | readonly string[] | undefined
  readonly tls?: boolean | TlsOptions | undefined
  readonly sasl?: SaslOptions | undefined
  /** Default: `streambus-queue`. */
  readonly clientId?: string | undefined
  /** Retries the first connection for 30 seconds, like later ones. Default: it fails at once. */
  readonly waitForBroker?: boolean | undefined
}

/** Converts a job's data to and from the record's value. If `decode` throws, the job is rejected. */
export interface Codec<Data> {
  encode(data: Data): Uint8Array | string
  decode(bytes: Uint8Array): Data
}

/** An omitted option leaves the group's setting as it is. */
export interface QueueOptions<Data = unknown> extends ConnectionOptions {
  /** The share group. Default: the queue's name. */
  readonly group?: string | undefined
  /** Default: `'json'`. With `'bytes'`, the data is a `Uint8Array`. */
  readonly codec?: 'json' | 'bytes' | Codec<Data> | undefined
  /** The maximum number of delivery attempts per job, 1 to 25. Even with 1, a crash can repeat a job. */
  readonly attempts?: number | undefined
  /** The backoff before the second attempt. It doubles with each attempt, and has jitter. A new queue has 1 s. */
  readonly backoff?: Duration | undefined
  readonly backoffMax?: Duration | undefined
  /** Whether jobs with the same key run one at a time, in the order in which they were added. */
  readonly ordered?: boolean | undefined
  /**
   * Whether the group honors job delays. If unset, a worker or the first delayed job enables delays, unless the group's
   * own setting disables them.
   */
  readonly delays?: boolean | undefined
  /**
   * The topic for jobs that are rejected or have no attempts left. `true`, which a new queue has, means `dlq.` and the
   * queue's name. With `false`, such jobs are discarded.
   */
  readonly deadLetter?: boolean | string | undefined
  /** How long the job of an unresponsive worker stays locked. A running job's lock is renewed. */
  readonly lockDuration?: Duration | undefined
  /** How long after a job is due its id prevents duplicates. It is a setting of the topic, by default 24 hours. */
  readonly deduplicationWindow?: Duration | undefined
  /**
   * Whether running jobs keep their locks through disconnects and broker restarts, as they do in an `ordered` queue.
   * The jobs of a crashed worker then wait for `lockDuration`.
   */
  readonly keepLocks?: boolean | undefined
  /** `partitions` and `replicationFactor` apply only when the queue creates its topic. Default: the broker's. */
  readonly partitions?: number | undefined
  readonly replicationFactor?: number | undefined
  /** Receives the errors that no promise reports, such as a lost lock or an outage. Default: `console.error`. */
  readonly onError?: ((error: Error) => void) | undefined
}

export interface AddOptions {
  /**
   * The job is not added if the queue has one with this id within its `deduplicationWindow`. Jobs with the same id must
   * have the same key. At most 256 bytes, and not of the form `partition:offset`.
   */
  readonly id?: string | undefined
  /** Selects the partition. In an `ordered` queue, jobs with the same key run in order. It does not deduplicate. */
  readonly key?: string | null | undefined
  /** The headers for a job's id, delay and redrive are dropped, so that a job's headers can be passed on. */
  readonly headers?: Readonly<Record<string, string>> | ReadonlyMap<string, string> | undefined
  /** How long to delay the first delivery. At most 400 days. */
  readonly delay?: Duration | undefined
  /** When the job is due, instead of `delay`: a Date or milliseconds since the Unix epoch. A past time means now. */
  readonly runAt?: Date | number | undefined
  /** How long `add` may take. Then it rejects with ADD_ABORTED, or with ADD_UNCONFIRMED if the job was already sent. */
  readonly timeout?: Duration | undefined
  /** Aborts `add` as `timeout` does. It does not cancel a job that was added. */
  readonly signal?: AbortSignal | undefined
}

export interface AddedJob {
  /** The id that was passed to `add`, or else `partition:offset`. */
  readonly id: string
  readonly partition: number
  readonly offset: number
}

export interface AddResult extends AddedJob {
  /** Present only if `add` got an id. If true, nothing was added, and `offset` is that of the earlier job. */
  readonly isDuplicate?: boolean
}

export interface Job<Data = unknown> extends AddedJob {
  readonly data: Data
  readonly key: string | null
  readonly headers: Readonly<Record<string, string>>
  /** The number of this delivery attempt, starting at 1. */
  readonly attempt: number
  /** When the job was added, in milliseconds since the Unix epoch. */
  readonly timestamp: number
  /** Aborted when the job's lock is lost, at the worker's `timeout`, or at the deadline of `close`. */
  readonly signal: AbortSignal
}

/** Returning completes the job, throwing retries it, and throwing a `RejectError` fails it permanently. */
export type Handler<Data = unknown> = (job: Job<Data>) => unknown

export interface Failure {
  /**
   * True if the job was rejected or has no attempts left, and the broker has confirmed that. Null if it has not, or if
   * the worker cannot read the group's attempt limit from Apache Kafka or an older StreamBus.
   */
  readonly isFinal: boolean | null
}

/** At most `max` attempts start in any period of `per`. */
export interface RateLimit {
  readonly max: number
  readonly per: Duration
}

export interface WorkerOptions<Data = unknown> {
  /** How many handlers run at once. Default 1. */
  readonly concurrency?: number | undefined
  /**
   * How many jobs a worker may acquire beyond its concurrency. It prefetches only when jobs are short. Default: 256 on
   * StreamBus, and 0 on other brokers.
   */
  readonly prefetch?: number | undefined
  /** A limit for all workers of the group together. Give each of them the same one. */
  readonly rateLimit?: RateLimit | undefined
  /** The time limit of one attempt. It aborts the signal and fails the attempt with JOB_TIMEOUT. Default: none. */
  readonly timeout?: Duration | undefined
  /** Called once the broker has confirmed the completion. */
  readonly onCompleted?: ((job: Job<Data>) => unknown) | undefined
  /**
   * Called when the handler throws or times out, but not for a `RetryError`. Default: the queue's `onError`. The worker
   * always passes one `failure`. It is a rest parameter, so that code that calls a hook with two arguments compiles.
   */
  readonly onFailed?: ((job: Job<Data>, error: unknown, ...failure: Failure[]) => unknown) | undefined
}

export interface CloseOptions {
  /**
   * How long running jobs may take before their signals are aborted. `close` resolves at most 3 s later. Default: 30 s.
   */
  readonly timeout?: Duration | undefined
}

export interface Worker {
  /** Resolves after `close`. Rejects with a fatal error, which is an unhandled rejection if nothing awaits it. */
  readonly closed: Promise<void>
  /** Resolves once the worker has joined its group. Rejects with a fatal error, which then counts as handled. */
  ready(): Promise<void>
  /** Takes no more jobs, waits for the running ones and leaves the group. Never rejects. */
  close(options?: CloseOptions): Promise<void>
}
