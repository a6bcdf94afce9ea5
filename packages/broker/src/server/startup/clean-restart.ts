// Decides whether a clean shutdown proves that this broker's logs have every record that it has confirmed (KIP-966).
import { mark } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'
import { markerOf } from '../../controller/quorum/meta-properties.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isVerified } from '../../replica/log-report.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'

/**
 * Whether every log directory has a clean-shutdown marker from the broker's latest registration. The epoch is checked,
 * except on a single broker, because a disk restored from an old copy has a marker too. `image` must be up to date.
 */
export function isCleanRestart(directories: readonly LogDirectory[], image: MetadataImage, nodeId: number): boolean {
  if (!directories.every(({ cleanStart }) => cleanStart)) return false
  if ([...image.brokers.keys()].every(brokerId => brokerId === nodeId)) return true
  const { epoch = -1, hasEpochMarker = false } = image.brokers.get(nodeId) ?? {}
  // An older release's marker has no broker epoch. It is valid only if such a release made the latest registration.
  const isLatest = directories.every(
    ({ previousBrokerEpoch: marker }) => marker === markerOf(epoch) || (!hasEpochMarker && marker < markerOf(-1))
  )
  if (!isLatest) mark('a clean shutdown proves nothing')
  return isLatest
}

/**
 * The broker epoch to store in the clean-shutdown marker, or −1 if an eligible leader replica may have lost records.
 * The shutdown checkpoints that replica's log, so the restarted broker could no longer detect the loss.
 */
export function provenEpoch(partitions: Pick<ReplicaManager, 'all'>, image: MetadataImage, nodeId: number): number {
  for (const replica of partitions.all()) {
    const { eligible = [], unverified = [] } = image.topicById(replica.topicId)?.partitions[replica.index] ?? {}
    if (!isVerified(replica) && eligible.includes(nodeId) && !unverified.includes(nodeId)) return -1
  }
  return image.brokers.get(nodeId)?.epoch ?? -1
}
