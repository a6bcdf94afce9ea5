// Reads and updates feature levels, and detects an upgrade whose metadata.version has not been finalized.
import { check } from '@streambus/client'
import { apiVersionsApi, updateFeaturesApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { viaController } from '../requests/sender.ts'
import type { BrokerState } from './cluster-state.ts'

/** The client's name and version, which the ApiVersions request that reads the features must include. */
export type SoftwareIdentity = Readonly<Record<'clientSoftwareName' | 'clientSoftwareVersion', string>>

export interface Feature {
  readonly name: string
  /** The finalized level; 0 if disabled. */
  readonly level: number
  readonly minLevel: number
  readonly maxLevel: number
}

/** The features, sorted by name, as broker `nodeId` or any broker reports them. Throws BrokerError. */
export async function describeFeatures(
  cluster: ClusterClient,
  software: SoftwareIdentity,
  nodeId?: number
): Promise<Feature[]> {
  const response = await (nodeId === undefined
    ? cluster.sendToAny(apiVersionsApi, software)
    : (await cluster.node(nodeId)).send(apiVersionsApi, software))
  check('features', response)
  const levels = new Map(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]))
  return response.supportedFeatures
    .map(({ name, minVersion: minLevel, maxVersion: maxLevel }) => {
      return { name, level: levels.get(name) ?? 0, minLevel, maxLevel }
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
}

/** From this metadata.version on, the controller compares replica logs to elect a leader after a broker restart. */
export const LOG_COMPARISON_LEVEL = 26

export interface PendingUpgrade {
  readonly level: number
  readonly supportedLevel: number
}

/** Finds an unfinalized upgrade. Null if there is none, or if a broker is down and its release is unknown. */
export async function readPendingUpgrade(
  cluster: ClusterClient,
  software: SoftwareIdentity,
  brokers: readonly BrokerState[]
): Promise<PendingUpgrade | null> {
  if (!brokers.every(({ isThere }) => isThere)) return null
  const read = async ({ id }: BrokerState) =>
    (await describeFeatures(cluster, software, id)).find(({ name }) => name === 'metadata.version')
  const features = await Promise.all(brokers.map(broker => read(broker).catch(() => undefined)))
  const level = Math.max(0, ...features.map(feature => feature?.level ?? 0))
  const supportedLevel = Math.min(...features.map(feature => feature?.maxLevel ?? 0))
  return level > 0 && level < supportedLevel ? { level, supportedLevel } : null
}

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

const UPGRADE = 1
const SAFE_DOWNGRADE = 2

/** Upgrades or downgrades each feature, atomically. Resolves with the controller's warning, if any. */
export async function updateFeatures(
  cluster: ClusterClient,
  software: SoftwareIdentity,
  updates: readonly Pick<Feature, 'name' | 'level'>[],
  validateOnly: boolean
): Promise<string | null> {
  const currentLevels = new Map((await describeFeatures(cluster, software)).map(({ name, level }) => [name, level]))
  const featureUpdates = updates.map(({ name, level }) => {
    const upgradeType = level < (currentLevels.get(name) ?? 0) ? SAFE_DOWNGRADE : UPGRADE
    return { feature: name, maxVersionLevel: level, upgradeType }
  })
  const response = await viaController(cluster).send(updateFeaturesApi, { featureUpdates, validateOnly })
  check('features', response)
  return response.errorMessage
}
