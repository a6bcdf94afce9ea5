// Decides whether a clean shutdown proves that this broker's logs have every record that it has confirmed (KIP-966).
import { mark } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'
import { markerOf } from '../../controller/quorum/meta-properties.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { isVerified } from '../../replica/log-report.ts'
import type { ReplicaManager } from '../../replica/replica-manager.ts'

/**
 * The shutdown must have ended the broker's latest registration: a disk that was restored from an earlier copy has a
 * clean shutdown marker, too. `image` must be up to date. A broker without peers has no other record of its past.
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
 * The broker epoch for the clean shutdown marker. −1: an eligible replica's log may be shorter than it was. The
 * shutdown checkpoints that log, so the next start could not tell any more.
 */
export function provenEpoch(partitions: Pick<ReplicaManager, 'all'>, image: MetadataImage, nodeId: number): number {
  for (const replica of partitions.all()) {
    const { eligible = [], unverified = [] } = image.topicById(replica.topicId)?.partitions[replica.index] ?? {}
    if (!isVerified(replica) && eligible.includes(nodeId) && !unverified.includes(nodeId)) return -1
  }
  return image.brokers.get(nodeId)?.epoch ?? -1
}
