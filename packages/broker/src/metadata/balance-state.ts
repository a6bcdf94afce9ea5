// The replica balancer's state in the metadata, from which a new controller continues and any broker reports progress.

/** A reassignment that the balancer has started. `replicas` is its target. */
export interface BalanceMove {
  readonly topicId: string
  readonly index: number
  readonly replicas: readonly number[]
}

export interface BalanceState {
  /** Whether a round of balancing is due or in progress, such as after a broker has joined. */
  readonly isPending: boolean
  /** The brokers that are being decommissioned. */
  readonly leavingIds: readonly number[]
  /** Some of these may have ended since the state was written. */
  readonly moves: readonly BalanceMove[]
  /** The planned work, including `moves`; null without a plan. `bytes` is null if a partition's size is unknown. */
  readonly remaining: { readonly moves: number; readonly bytes: number | null } | null
  /** Multiplies replica.rebalance.bytes.per.second while producers write faster than the moves copy. */
  readonly throttleFactor: number
  /** The brokers for whose free space the remaining moves wait. Absent if there are none. Stale without a plan. */
  readonly lowSpaceIds?: readonly number[]
}

export const INITIAL_BALANCE: BalanceState = {
  isPending: false,
  leavingIds: [],
  moves: [],
  remaining: null,
  throttleFactor: 1
}

/** The state after a broker is unregistered. A later broker with its id is not leaving. */
export function withoutBroker(state: BalanceState, nodeId: number): BalanceState {
  if (!state.leavingIds.includes(nodeId)) return state
  return { ...state, leavingIds: state.leavingIds.filter(id => id !== nodeId) }
}
