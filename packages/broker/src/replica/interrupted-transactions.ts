// Ends the transactions that were open when a topic was deleted, once it is undeleted and has a leader again.
import { DiskError, mark } from '@streambus/base'
import type { EndMarker } from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'
import type { Undeletion } from '../metadata/records.ts'
import type { Leadership } from './leadership.ts'
import type { Replica } from './replica.ts'

/** The markers that the log has missed while its topic was deleted. Call it before the new leader epoch begins. */
export function missedMarkers({ log, clock }: Replica, undeletions: readonly Undeletion[]): EndMarker[] {
  return [...log.openTransactions()].flatMap(({ producerId, epoch: producerEpoch, ...entry }) => {
    const offset = Math.max(entry.txnFirstOffset, log.logStartOffset)
    const beganInEpoch = offset < log.logEndOffset ? log.epochOf(offset) : log.latestEpoch
    const undeletion = undeletions.find(({ leaderEpoch }) => leaderEpoch > beganInEpoch)
    if (undeletion === undefined) return []
    const isCommit = undeletion.commits.some(
      each => each.producerId === producerId && each.producerEpoch === producerEpoch
    )
    const coordinatorEpoch = Math.max(0, entry.coordinatorEpoch)
    return [{ producerId, producerEpoch, coordinatorEpoch, isCommit, timestamp: clock.wallMs() }]
  })
}

/** Must precede every produce request, whose records would join the interrupted transaction. Throws DiskError. */
export function appendMissedMarkers(leadership: Leadership, markers: readonly EndMarker[]): void {
  try {
    for (const marker of markers) {
      mark('a leader ends a transaction that a topic deletion has interrupted')
      leadership.commitLater(leadership.appendMarker(marker))
      // The transaction is complete in its other topics, so a backup must not end before this marker.
      if (marker.isCommit) leadership.extendTakeover()
    }
  } catch (error) {
    throw error instanceof AppendError && error.cause instanceof DiskError ? error.cause : error
  }
}
