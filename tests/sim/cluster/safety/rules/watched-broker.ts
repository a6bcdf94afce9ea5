// What the protocol rules know of one broker process, and how they intercept its calls.
import type { Replication } from '../../../broker-parts.ts'
import type { Machine } from '../../machine.ts'
import type { LocalMetadata, NetworkPeers, PartitionName } from '../../parts.ts'
import type { Context } from '../context.ts'

/** The broker and the rules read the clock at different moments. */
export const SLACK_MS = 100

export interface WatchedBroker extends Context {
  readonly machine: Machine
  readonly peers: NetworkPeers
  readonly replication: Replication
  readonly local: LocalMetadata
  /** Runs checks inside a call of the broker. A violation fails the seed, so the broker cannot catch it. */
  readonly check: (run: () => void) => void
}

export function keyOf({ topicId, index }: PartitionName): string {
  return `${topicId}/${index}`
}

/** By the metadata that this broker has. */
export function isLive({ local }: WatchedBroker, id: number): boolean {
  const { isFenced = true, isStopping } = local.store.image.brokers.get(id) ?? {}
  return !isFenced && !isStopping
}

type Method = (...args: never[]) => unknown

/** Replaces a method of one object. `around` gets the original one first. */
export function intercept<Name extends string, Target extends Record<Name, Method>>(
  target: Target,
  name: Name,
  around: (original: Target[Name], ...args: Parameters<Target[Name]>) => ReturnType<Target[Name]>
): void {
  const original = target[name].bind(target) as Target[Name]
  Object.assign(target, { [name]: (...args: Parameters<Target[Name]>) => around(original, ...args) })
}
