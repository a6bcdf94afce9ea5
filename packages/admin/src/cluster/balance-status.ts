// The status of automatic balancing, which the broker computes for the CLI, the console and the metrics.

export interface BalanceStatus {
  /** `balanced`: no round is due. `paused`: balancing is disabled, and no move or drain is in progress. */
  readonly state: 'balanced' | 'moving' | 'waiting' | 'paused'
  /** Why the state is `waiting`; null in the other states. */
  readonly reason: 'broker-down' | 'other-reassignments' | 'planning' | 'under-replicated' | 'disk-full' | null
  /** The state and the reason as a sentence, with the remedy. */
  readonly message: string
  readonly isEnabled: boolean
  readonly runningMoves: number
  /** Includes the running moves, as does `bytesLeft`. Null until the moves are planned. */
  readonly movesLeft: number | null
  /** Also null if the size of a partition is unknown. */
  readonly bytesLeft: number | null
  /** The current throttle of each receiving broker. */
  readonly bytesPerSecond: number
  readonly pinnedPartitions: number
  /** The partitions that the controller still has to move off leaving brokers. */
  readonly drainingPartitions: number
}

export interface BrokerLoad {
  readonly brokerId: number
  readonly rack: string | null
  readonly isLeaving: boolean
  readonly replicas: number
  readonly leaders: number
  /** Null if the size of any replica is unknown. */
  readonly sizeBytes: number | null
}
