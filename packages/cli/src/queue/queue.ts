// A job queue as `streambus queues` prints it, in tables and as JSON. Null always means unknown.
type JobState = 'ready' | 'inFlight' | 'delayed' | 'backingOff' | 'blocked' | 'deadLetterPending'
type JobEvent = 'delivered' | 'completed' | 'retried' | 'deadLettered' | 'discarded' | 'deleted'

export interface Figures {
  readonly backlog: number | null
  readonly runnable: number | null
  readonly jobs: Readonly<Record<JobState, number>> | null
  readonly oldestAgeSeconds: number | null
  /** Also null if retention deletes no unfinished job. */
  readonly retentionHeadroomSeconds: number | null
  readonly totals: Readonly<Record<JobEvent, number>> | null
}

export interface Queue extends Figures {
  readonly group: string
  readonly state: string
  readonly topics: readonly string[]
  readonly workers: number
  readonly knownBacklog: number
  readonly unknownPartitions: number
}

export interface QueuePartition extends Figures {
  readonly topic: string
  readonly partition: number
  readonly startOffset: number | null
  readonly endOffset: number | null
}

export interface QueueDetails extends Queue {
  readonly members: readonly {
    readonly memberId: string
    readonly clientId: string
    readonly clientHost: string
    readonly topics: readonly string[]
  }[]
  readonly partitions: readonly QueuePartition[]
  readonly settings: readonly { readonly name: string; readonly value: string; readonly isDefault: boolean }[] | null
}

export interface Queues<Each> {
  readonly queues: readonly Each[]
  readonly missingBrokers: readonly number[]
}

/** The admin API, or the Kafka protocol, which has fewer figures. */
export interface QueueReader {
  list(): Promise<Queues<Queue>>
  /** Throws BrokerError if one of them does not exist. */
  describe(groupIds: readonly string[]): Promise<Queues<QueueDetails>>
}

export const SHARE_GROUPS_HINT = 'share groups have a backlog instead of lag: see `streambus queues`'
