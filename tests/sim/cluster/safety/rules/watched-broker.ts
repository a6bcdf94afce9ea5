// What the protocol rules know of one broker process, and how they intercept its calls.
import type { Replication } from '../../../broker-parts.ts'
import type { Machine } from '../../machine.ts'
import type { LocalMetadata, NetworkPeers, PartitionName } from '../../parts.ts'
import type { Context } from '../context.ts'

/** The tolerance of time checks, because the broker and the rules read the clock at different moments. */
export const SLACK_MS = 100

export interface WatchedBroker extends Context {
  readonly machine: Machine
  readonly peers: NetworkPeers
  readonly replication: Replication
  readonly local: LocalMetadata
  /** Runs checks inside an intercepted call. A violation fails the seed directly, so the broker cannot catch it. */
  readonly check: (run: () => void) => void
}

export function keyOf({ topicId, index }: PartitionName): string {
  return `${topicId}/${index}`
}

/** Whether broker `id` is live according to this broker's metadata. */
export function isLive({ local }: WatchedBroker, id: number): boolean {
  const { isFenced = true, isStopping } = local.store.image.brokers.get(id) ?? {}
  return !isFenced && !isStopping
}

type Method = (...args: never[]) => unknown

/** Wraps a method of one object. `around` receives the original method as its first argument. */
export function intercept<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  around: (original: Target[Name], ...args: Parameters<Target[Name]>) => ReturnType<Target[Name]>
): void {
  const original = target[name].bind(target) as Target[Name]
  Object.assign(target, { [name]: (...args: Parameters<Target[Name]>) => around(original, ...args) })
}
