// Decides when the cluster's inter-broker protocol version may be raised, and when it should be.
import { LOG_COMPARISON_VERSION, metadataLevelOf } from '../rpc/table.ts'
import type { MetadataImage } from './image.ts'

/** Why `version` cannot be enabled, or null. Brokers that are down must support it too, or they could not restart. */
export function versionUpgradeProblem(image: MetadataImage, version: number): string | null {
  const level = metadataLevelOf(version)
  if (version < image.protocolVersion) {
    return `metadata.version is ${metadataLevelOf(image.protocolVersion)} and cannot be lowered to ${level}`
  }
  const outdatedBrokers = [...image.brokers.values()].filter(({ maxVersion = 0 }) => maxVersion < version)
  if (outdatedBrokers.length === 0) return null
  const ids = outdatedBrokers.map(({ nodeId }) => nodeId).join(', ')
  return `broker ${ids} does not support metadata.version ${level}: upgrade it, or remove it from the cluster`
}

/** Returns a warning if the current version can lose data and all brokers support a safe version; otherwise null. */
export function unsafeVersionWarning({ protocolVersion, brokers }: MetadataImage): string | null {
  if (protocolVersion >= LOG_COMPARISON_VERSION || brokers.size < 2) return null
  const supportedVersion = Math.min(...Array.from(brokers.values(), ({ maxVersion = 0 }) => maxVersion))
  if (supportedVersion < LOG_COMPARISON_VERSION) return null
  const risk = `metadata.version is ${metadataLevelOf(protocolVersion)}, so an election after a crash can lose acknowledged records`
  const command = `streambus feature set metadata.version=${metadataLevelOf(supportedVersion)}`
  return `${risk}. All brokers are upgraded: run \`${command}\`, after which they cannot be rolled back`
}
