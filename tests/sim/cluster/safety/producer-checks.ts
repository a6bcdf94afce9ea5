// Checks a replica's producer state and last stable offset against the records that it should have seen.
import { holds } from '../../kit/violation.ts'
import type { Replica } from '../parts.ts'
import type { Records, StoredRecord } from './replica-state.ts'

const DAY_MS = 86_400_000

/** `records`: the partition's records up to the replica's log end, including those that it has deleted or never had. */
export function checkProducers(replica: Replica, records: Records, committedEnd: number, name: string): void {
  const { log, highWatermark, lastStableOffset, settings } = replica
  const { logStartOffset } = log
  const open = openTransactions(records)
  for (const { producerId, txnFirstOffset } of log.openTransactions()) {
    const what = `${name} has the transaction of producer ${producerId} open since offset ${txnFirstOffset}`
    // The winner of an unclean election may have lacked both the transaction's first record and its marker.
    holds(
      open.has(producerId) || records[txnFirstOffset] === undefined,
      'PRODUCER_STATE',
      () => `${what}, and it has ended`
    )
  }
  // A restart lowers the high watermark, but compaction may already have removed completed transactions above it.
  const decidedEnd = settings.isCompacted ? Math.max(highWatermark, committedEnd) : highWatermark
  // The metadata of a tiered partition has a deletion before the local log does.
  const startOffset = Math.max(logStartOffset, replica.clientLogStart)
  for (const written of openTransactions(records.slice(0, decidedEnd)).values()) {
    const undecided = written.find(({ offset }) => offset >= startOffset)?.offset ?? highWatermark
    const what = `${name} has the last stable offset ${lastStableOffset}, and offset ${undecided} is undecided`
    holds(lastStableOffset <= undecided, 'LAST_STABLE_OFFSET', () => what)
    const readEnd = replica.readableEndOffset('committed')
    holds(readEnd <= undecided, 'LAST_STABLE_OFFSET', () => `${what}, but read_committed ends at ${readEnd}`)
  }
  // A replica of a compacted log lacks some batches, so the remaining checks do not apply.
  if (settings.isCompacted) return
  const latest = new Map<number, StoredRecord>()
  for (const record of records.slice(logStartOffset)) if (record !== undefined) latest.set(record.producerId, record)
  const entries = new Map(Array.from(log.activeProducers(), entry => [entry.producerId, entry]))
  // An unclean election can leave a log whose earlier records the oracle does not know.
  const writers = new Set(Array.from(records, record => record?.producerId))
  const phantom = writers.has(undefined) ? undefined : [...entries.keys()].find(id => !writers.has(id))
  holds(phantom === undefined, 'PRODUCER_STATE', () => `${name} knows producer ${phantom}, which has written nothing`)
  // `expiry.ts` shortens the lifetime of producers, and checks when they expire.
  const mayHaveExpired = log.config.producerIdExpirationMs < DAY_MS
  for (const { producerId, producerEpoch, lastSequence, kind, offset } of latest.values()) {
    const entry = entries.get(producerId)
    const isKnown = entry?.epoch === producerEpoch && (kind === 'marker' || entry.lastSequence === lastSequence)
    const what = (): string => `${name} does not know that producer ${producerId} wrote offset ${offset} last`
    holds(isKnown || producerId < 0 || (mayHaveExpired && entry === undefined), 'PRODUCER_STATE', what)
  }
}

/** By producer id, the records of each transaction without a marker. */
function openTransactions(records: Records): Map<number, StoredRecord[]> {
  const open = new Map<number, StoredRecord[]>()
  for (const record of records) {
    if (record?.kind === 'marker') open.delete(record.producerId)
    if (record?.kind === 'transactional') open.set(record.producerId, [...(open.get(record.producerId) ?? []), record])
  }
  return open
}
