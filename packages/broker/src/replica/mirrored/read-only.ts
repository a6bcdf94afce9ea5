// Decides which writes a partition of a mirrored topic accepts.
import { mark } from '@streambus/base'
import { readBaseSequence, readProducerId } from '@streambus/protocol/records'
import type { Replica } from '../replica.ts'
import { isImportedProducer } from './imported-batches.ts'

/** For this long after a promotion, a producer may still have to retry a batch that was rejected before it. */
const RETRY_WINDOW_MS = 10_000

/** Whether the producer's batches and markers may be appended. A demoted topic lets its open transactions end. */
export function acceptsProducer({ readOnlyMirror, log }: Replica, producerId: number): boolean {
  if (readOnlyMirror === null) return true
  if (readOnlyMirror.state !== 'demoted' || isImportedProducer(producerId)) return false
  return log.transactionOf(producerId).firstOffset >= 0
}

/** Why a client must retry this batch later, or null if a mirror does not prevent the append. */
export function mirrorRejection(replica: Replica, batch: Buffer): string | null {
  const { readOnlyMirror, promotedAtMs, topic, log, clock } = replica
  if (readOnlyMirror !== null) {
    if (acceptsProducer(replica, readProducerId(batch, 0))) return null
    return `topic ${topic} is a read-only copy until it is promoted; see streambus mirror status ${readOnlyMirror.link}`
  }
  if (promotedAtMs === null || clock.monotonicMs() - promotedAtMs > RETRY_WINDOW_MS) return null
  // The log accepts any first sequence number, so a pipelined batch could overtake the rejected batch before it.
  const producerId = readProducerId(batch, 0)
  if (producerId < 0 || readBaseSequence(batch, 0) <= 0 || log.transactionOf(producerId).producerEpoch >= 0) return null
  mark('a batch waits for an earlier one that was rejected before the promotion')
  return `topic ${topic} was just promoted, and the producer must retry its earlier batches first`
}
