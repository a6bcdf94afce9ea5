// The interfaces that a client implements to take part in the consumer group scenarios.
/** What a client can do beyond joining, reading, committing by itself and leaving. */
export type Ability =
  /** `group.instance.id`. */
  | 'static'
  /** A static member can close without leaving the group, and then rejoin. */
  | 'staticLeave'
  /** Keeps its partitions during a rebalance. */
  | 'cooperative'
  /** Commits explicit offsets. */
  | 'commit'
  /** Commits without waiting for the response. */
  | 'commitAsync'
  /** Commits a metadata string with each offset. */
  | 'metadata'
  /** Fetches committed offsets. */
  | 'committed'
  | 'seek'

export interface JoinOptions {
  readonly group: string
  readonly topic: string
  readonly instanceId?: string
  /** Whether to rebalance cooperatively. Default: the range assignor, or the coordinator's assignor. */
  readonly cooperative?: boolean
  /** Whether to commit every 200 ms and on leaving. Default: true. */
  readonly autoCommit?: boolean
  /** Default 6 s, the least that Kafka allows. With KIP-848, it applies to the whole group. */
  readonly sessionTimeoutMs?: number
  /** For clients that support both protocols. Defaults to the client's own. */
  readonly protocol?: GroupProtocol
}

export type GroupProtocol = 'classic' | 'consumer'

export interface Committed {
  readonly partition: number
  readonly offset: number
  /** Null if the client does not report it. */
  readonly metadata: string | null
}

/**
 * An event of a member, reported in order. `partitions` lists only those gained or lost. `atMs` is the wall-clock time
 * in the member's process, taken before the rejoin for `revoked` and after the assignment for `assigned`. Two owners of
 * a partition therefore overlap only if the coordinator allowed it.
 */
export type MemberEvent =
  | {
      readonly event: 'assigned' | 'revoked'
      readonly member: string
      readonly atMs: number
      readonly partitions: readonly number[]
      /** Null if the client does not report it. */
      readonly generation: number | null
    }
  | {
      readonly event: 'records'
      readonly member: string
      readonly atMs: number
      readonly partition: number
      readonly offsets: readonly number[]
    }
  | { readonly event: 'failed'; readonly member: string; readonly atMs: number; readonly message: string }

/** A process that runs group members. Killing it kills all its members. */
export interface GroupHost {
  /** Does not wait for the assignment, which arrives as an event. */
  join(member: string, options: JoinOptions): Promise<void>
  leave(member: string): Promise<void>
  commit(member: string, offsets: readonly Committed[], how: 'sync' | 'async'): Promise<void>
  committed(member: string, partitions: readonly number[]): Promise<readonly Committed[]>
  seek(member: string, partition: number, offset: number): Promise<void>
  /** Sends SIGKILL. */
  kill(): Promise<void>
  close(): Promise<void>
}

export interface GroupClient {
  readonly name: string
  readonly protocol: GroupProtocol
  readonly abilities: readonly Ability[]
  /** How late event timestamps may be, if they are taken outside the client's process. */
  readonly clockSlackMs: number
  /** Whether the client commits and discards a record that arrives while it is closing. */
  readonly dropsWhenLeaving?: boolean
  open(bootstrap: string, watch: (event: MemberEvent) => void): Promise<GroupHost>
}

/** A client, or the reason why there is none on this machine. */
export type FindGroupClient = () => Promise<GroupClient | string>
