// Ends the transactions that no coordinator will end: those that were open when a topic was deleted or promoted.
import { DiskError, mark } from '@streambus/base'
import type { EndMarker } from '@streambus/protocol/records'
import { AppendError, type ProducerEntry } from '@streambus/storage-log'
import { isHidden } from '../metadata/hidden-topics.ts'
import { isReadOnly } from '../metadata/mirror-table.ts'
import type { TopicImage, Undeletion } from '../metadata/records.ts'
import type { Leadership } from './leadership.ts'
import { isImportedProducer } from './mirrored/imported-batches.ts'
import { acceptsProducer } from './mirrored/read-only.ts'
import type { Replica } from './replica.ts'

/** The markers that the log has missed while its topic was deleted. Call it before the new leader epoch begins. */
export function missedMarkers(replica: Replica, undeletions: readonly Undeletion[]): EndMarker[] {
  const { log, clock } = replica
  return [...log.openTransactions()].flatMap(entry => {
    const { producerId, epoch: producerEpoch } = entry
    const beganInEpoch = epochOfTransaction(replica, entry)
    const undeletion = undeletions.find(({ leaderEpoch }) => leaderEpoch > beganInEpoch)
    if (undeletion === undefined || !acceptsProducer(replica, producerId)) return []
    mark('a leader ends a transaction that a topic deletion has interrupted')
    const isCommit = undeletion.commits.some(
      each => each.producerId === producerId && each.producerEpoch === producerEpoch
    )
    const coordinatorEpoch = Math.max(0, entry.coordinatorEpoch)
    return [{ producerId, producerEpoch, coordinatorEpoch, isCommit, timestamp: clock.wallMs() }]
  })
}

/**
 * Aborts the source's open transactions in a topic that no longer imports records. Every leader does so, because its
 * predecessor's markers may be lost, even after the mirror was deleted. Throws DiskError.
 */
export function abortImportedTransactions(leadership: Leadership, topic: TopicImage): void {
  if (isReadOnly(topic) || isHidden(topic)) return
  const { log, clock, index } = leadership.replica
  // A rewind can remove the marker of a local producer's transaction, which then continues at the source.
  const rewindEpoch = topic.rewinds?.at(-1)?.[index]?.leaderEpoch
  const markers = [...log.openTransactions()].flatMap(entry => {
    const { producerId, epoch, coordinatorEpoch } = entry
    const isRewound = rewindEpoch !== undefined && epochOfTransaction(leadership.replica, entry) < rewindEpoch
    if (!isRewound && !isImportedProducer(producerId)) return []
    mark('a leader aborts a transaction that a promotion has interrupted')
    const epochs = { producerEpoch: epoch, coordinatorEpoch: Math.max(0, coordinatorEpoch) }
    return [{ producerId, ...epochs, isCommit: false, timestamp: clock.wallMs() }]
  })
  appendMissedMarkers(leadership, markers)
}

/**
 * The leader epoch of a transaction's first record or, if that is deleted, of its last record.
 * The deleted records may belong to the producer's previous transaction, if no leader knew it and wrote its marker.
 */
function epochOfTransaction({ log }: Replica, entry: ProducerEntry): number {
  const { txnFirstOffset, lastOffset } = entry
  if (txnFirstOffset < log.logStartOffset && log.epochOf(lastOffset) >= 0) return log.epochOf(lastOffset)
  const offset = Math.max(txnFirstOffset, log.logStartOffset)
  return offset < log.logEndOffset ? log.epochOf(offset) : log.latestEpoch
}

/** Must precede every produce request, whose records would join the interrupted transaction. Throws DiskError. */
export function appendMissedMarkers(leadership: Leadership, markers: readonly EndMarker[]): void {
  try {
    for (const marker of markers) {
      leadership.commitLater(leadership.appendMarker(marker))
      // The transaction is complete in its other topics, so a backup must not end before this marker.
      if (marker.isCommit) leadership.extendTakeover()
    }
  } catch (error) {
    throw error instanceof AppendError && error.cause instanceof DiskError ? error.cause : error
  }
}
