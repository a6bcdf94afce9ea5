// Finds out whether the cluster's metadata.version is lower than all of its brokers support.
import type { ClusterClient } from '@streambus/wire-client'
import { describeFeatures } from '../features.ts'
import type { BrokerState } from './cluster-state.ts'

/** From this level on, the controller compares the replicas' logs before it elects one after a restart. */
export const LOG_COMPARISON_LEVEL = 26

export interface PendingUpgrade {
  readonly level: number
  readonly supportedLevel: number
}

/** Null if there is nothing to finalize, or a broker is down and its release is unknown. */
export async function readPendingUpgrade(
  cluster: ClusterClient,
  brokers: readonly BrokerState[]
): Promise<PendingUpgrade | null> {
  if (!brokers.every(({ isThere }) => isThere)) return null
  const read = async ({ id }: BrokerState) =>
    (await describeFeatures(cluster, id)).find(({ name }) => name === 'metadata.version')
  const features = await Promise.all(brokers.map(broker => read(broker).catch(() => undefined)))
  const level = Math.max(0, ...features.map(feature => feature?.level ?? 0))
  const supportedLevel = Math.min(...features.map(feature => feature?.maxLevel ?? 0))
  return level > 0 && level < supportedLevel ? { level, supportedLevel } : null
}

/** What is pending, and what to do about it. */
export function describePendingUpgrade(
  { level, supportedLevel }: PendingUpgrade,
  brokerCount: number
): { readonly summary: string; readonly remedy: string } {
  const isUnsafe = level < LOG_COMPARISON_LEVEL && brokerCount > 1
  const risk = isUnsafe ? ': until it is raised, an election after a crash can lose acknowledged records' : ''
  const command = `streambus feature set metadata.version=${supportedLevel}`
  return {
    summary: `metadata.version is ${level}, and all brokers support ${supportedLevel}${risk}`,
    remedy: `\`${command}\` finalizes the upgrade; after that, brokers cannot be rolled back`
  }
}
