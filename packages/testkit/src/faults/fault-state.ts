// The fault data that the test process exchanges with its agents in the brokers. All of it is structured-cloneable.
import type { ErrorName, LoggedRequest, RequestFilter } from './types.ts'

export type RuleAction =
  | { readonly kind: 'error'; readonly error: ErrorName }
  | { readonly kind: 'delay' | 'throttle'; readonly ms: number }
  | { readonly kind: 'dropResponse' | 'disconnect' }

/** An active request fault: which requests it matches, and what it does to them. */
export type FaultRule = RequestFilter & RuleAction & { readonly id: number }

export interface FaultState {
  /** Increases with every change. */
  version: number
  rules: readonly FaultRule[]
  /** Whether every request is passed to the test process for fault selection, even if it matches no rule. */
  isIntercepted: boolean
  /** The node ids of each `fillDisk`; null means all brokers. */
  fullDisks: readonly (readonly number[] | null)[]
  /** For each network partition, the node ids on one of its two sides. */
  partitions: readonly (readonly number[])[]
  /** The inter-broker addresses by node id, also of stopped brokers. */
  readonly addresses: Map<number, string>
  /** Increases when the request log is cleared. */
  logGeneration: number
}

export interface FaultHost {
  /** Counts a request against the rules that match it, and returns those that affect it. */
  claimFaults(ruleIds: readonly number[], request: LoggedRequest): Promise<readonly FaultRule[]>
  /** Resolves once the state is newer than `version`. A paused or starting broker learns of changes this way. */
  nextFaults(broker: { readonly nodeId: number; readonly address: string }, version: number): Promise<FaultState>
  /** Reports a broker's first logged request. If that broker later stops, it is listed in `missingBrokers`. */
  requestLogStarted(nodeId: number, generation: number): Promise<void>
}

export function matches(
  { api, topic, clientId }: RequestFilter,
  request: { readonly api: string; readonly clientId: string; readonly topics: readonly string[] }
): boolean {
  return (
    (api === undefined || api === request.api) &&
    (clientId === undefined || clientId === request.clientId) &&
    (topic === undefined || request.topics.includes(topic))
  )
}

export function canReach({ partitions }: Pick<FaultState, 'partitions'>, from: number, to: number): boolean {
  return partitions.every(side => side.includes(from) === side.includes(to))
}
