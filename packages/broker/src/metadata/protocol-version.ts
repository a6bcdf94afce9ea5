// Decides when the cluster's inter-broker protocol version may be raised.
import { metadataLevelOf } from '../inter-broker/table.ts'
import type { MetadataImage } from './image.ts'

/** Why the cluster cannot move to `version`; null if it can. Brokers that are down count: they could not restart. */
export function raiseProblem(image: MetadataImage, version: number): string | null {
  const level = metadataLevelOf(version)
  if (version < image.protocolVersion) {
    return `metadata.version is ${metadataLevelOf(image.protocolVersion)} and cannot be lowered to ${level}`
  }
  const outdated = [...image.brokers.values()].filter(({ maxVersion = 0 }) => maxVersion < version)
  if (outdated.length === 0) return null
  const ids = outdated.map(({ nodeId }) => nodeId).join(', ')
  return `broker ${ids} does not support metadata.version ${level}: upgrade it, or remove it from the cluster`
}
