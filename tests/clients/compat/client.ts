// The interface that every client under test implements for the compatibility scenarios.
export type Codec = 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd'
export const CODECS: readonly Codec[] = ['none', 'gzip', 'snappy', 'lz4', 'zstd']
export type Acks = '0' | '1' | 'all'
export const ACKS: readonly Acks[] = ['0', '1', 'all']

export interface CompatRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly (readonly [name: string, value: Buffer | null])[]
  /** Null to use the client's clock. */
  readonly timestampMs: number | null
}

export interface ReadRecord extends CompatRecord {
  readonly offset: number
}

export interface Place {
  readonly topic: string
  readonly partition: number
}

export interface SendOptions {
  readonly codec?: Codec
  readonly acks?: Acks
  readonly idempotent?: boolean
}

export interface ReadOptions {
  readonly from: number | 'earliest' | 'latest'
  readonly count: number
  /** What the client does when `from` is out of range. Default: it fails. */
  readonly reset?: 'earliest' | 'latest' | 'error'
}

export interface StreamOptions {
  /** Values are `prefix-0`, `prefix-1`, …. */
  readonly prefix: string
  readonly count: number
  /** The duration over which the records are sent. */
  readonly spreadMs: number
}

export interface TopicPartition {
  readonly id: number
  readonly leader: number
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
}

/** A client under test. It omits the methods that it does not support, and their scenarios are skipped. */
export interface CompatClient {
  /** The name and version that the client reports. */
  readonly version: string
  readonly codecs: readonly Codec[]
  /** False for a client that drops empty lines or cannot send an empty value. */
  readonly sendsEmptyValues: boolean
  /** Default: true. */
  readonly sendsTombstones?: boolean
  /** Whether the client can reset an out-of-range offset automatically. Default: true. */
  readonly resetsItself?: boolean
  /** 'ascending': a record older than the first of its batch gets a wrong time. */
  readonly sendsTimestamps: boolean | 'ascending'

  /** One record per line of the file. */
  produceLines(place: Place, path: string, options: SendOptions): Promise<void>
  /** Returns each record's offset; null where the client does not learn it. */
  produce(place: Place, records: readonly CompatRecord[], options: SendOptions): Promise<readonly (number | null)[]>
  /** Keeps sending idempotently, five requests in flight where the client can; returns the acknowledged values. */
  produceStream?(place: Place, options: StreamOptions): Promise<readonly string[]>

  /** SHA-256 in hex of the first `count` values, each with a newline behind it. */
  consumeLines?(place: Place, count: number): Promise<string>
  consume?(place: Place, options: ReadOptions): Promise<readonly ReadRecord[]>
  /** The first offset whose record is not older than the given time; null when there is none. */
  offset?(place: Place, at: number | 'earliest' | 'latest'): Promise<number | null>

  listTopics?(): Promise<readonly string[]>
  describeTopic?(topic: string): Promise<readonly TopicPartition[]>
  createTopic?(topic: string, partitions: number, configs: Readonly<Record<string, string>>): Promise<void>
  deleteTopic?(topic: string): Promise<void>
  createPartitions?(topic: string, total: number): Promise<void>
  describeConfigs?(topic: string): Promise<Readonly<Record<string, string | null>>>
  alterConfigs?(topic: string, set: Readonly<Record<string, string>>): Promise<void>
  /** Returns the new start of the log. */
  deleteRecords?(place: Place, before: number): Promise<number>

  close(): Promise<void>
}

/** A client, or the reason why there is none on this machine. */
export type OpenClient = (bootstrap: string) => Promise<CompatClient | string>

export function record(value: string | Buffer | null, more: Partial<CompatRecord> = {}): CompatRecord {
  return {
    key: null,
    value: typeof value === 'string' ? Buffer.from(value) : value,
    headers: [],
    timestampMs: null,
    ...more
  }
}
