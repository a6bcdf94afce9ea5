// The feature flags that clients and tools see, and the levels that this broker supports.
import { LATEST_VERSION, metadataLevelOf, SHARE_GROUP_VERSION } from '../rpc/table.ts'

/** A feature flag (KIP-584). All brokers of a cluster use the same level of the feature. */
export interface Feature {
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
}

/**
 * The inter-broker protocol version. Tools decide from its level which requests to send, so the lowest level is that of
 * Kafka 4.0, the first release with the consumer protocol (group.version 1) on by default.
 */
export const METADATA_FEATURE: Feature = {
  name: 'metadata.version',
  minVersion: metadataLevelOf(0),
  maxVersion: metadataLevelOf(LATEST_VERSION)
}
const GROUP_FEATURE: Feature = { name: 'group.version', minVersion: 0, maxVersion: 1 }
export const TRANSACTION_FEATURE: Feature = { name: 'transaction.version', minVersion: 0, maxVersion: 2 }
/**
 * Level 1 is share groups (KIP-932), and level 2 adds dead-letter topics (KIP-1191). One metadata.version enables both,
 * so the level is 0 or 2.
 */
export const SHARE_FEATURE: Feature = { name: 'share.version', minVersion: 0, maxVersion: 2 }

export const FEATURES: readonly Feature[] = [METADATA_FEATURE, GROUP_FEATURE, SHARE_FEATURE, TRANSACTION_FEATURE]

/** The current values of the versions that can change at run time. */
export interface Versions {
  readonly transactionVersion: number
  readonly protocolVersion: number
}

/** The finalized level of a feature. 0 means that it is disabled. */
export function levelOf(feature: Feature, { transactionVersion, protocolVersion }: Versions): number {
  if (feature === METADATA_FEATURE) return metadataLevelOf(protocolVersion)
  if (feature === SHARE_FEATURE) return protocolVersion >= SHARE_GROUP_VERSION ? SHARE_FEATURE.maxVersion : 0
  return feature === TRANSACTION_FEATURE ? transactionVersion : feature.maxVersion
}
