// Prepares the batches of another log, such as a backup, for a leader that appends them with their own offsets.
import { shiftCrc32c } from '@streambus/base'
import {
  CRC_AT,
  computeCrc,
  FIRST_IMPORTED_PRODUCER_ID,
  HEADER_BYTES,
  LEADER_EPOCH_AT,
  PRODUCER_ID_AT,
  readCrc,
  readLastOffset,
  readProducerId,
  walkBatches,
  writeInt64
} from '@streambus/protocol/records'
import { AppendError } from '@streambus/storage-log'

/** Bounds the work of one append, because a gap takes a new segment for every 2^31 offsets. */
export const OFFSETS_PER_APPEND_MAX = 2 ** 34

/**
 * Moves a producer id into a range of its own, so that imported sequences, epochs and markers never apply to a live
 * producer. If a restored topic is restored again, two producers can get the same id. That is harmless, because all
 * transactions of the first ended before the second could write.
 */
export function importedProducerId(producerId: number): number {
  return isImportedProducer(producerId) ? producerId : producerId + FIRST_IMPORTED_PRODUCER_ID
}

export function isImportedProducer(producerId: number): boolean {
  return producerId >= FIRST_IMPORTED_PRODUCER_ID
}

/**
 * Returns the batches that end beyond `logEndOffset`, with the leader epoch and the producer ids changed in place.
 * Throws AppendError.
 */
export function prepareImport(batches: Buffer, logEndOffset: number, leaderEpoch: number): Buffer {
  let start = 0
  const end = walkBatches(batches, (position, sizeBytes) => {
    const lastOffset = readLastOffset(batches, position)
    if (lastOffset - logEndOffset > OFFSETS_PER_APPEND_MAX)
      throw new AppendError('CORRUPT_MESSAGE', `offset ${lastOffset} is too far beyond the log end, ${logEndOffset}`)
    if (position === start && lastOffset < logEndOffset) start += sizeBytes
    else {
      batches.writeInt32BE(leaderEpoch, position + LEADER_EPOCH_AT)
      mapProducerId(batches, position, position + sizeBytes)
    }
  })
  if (end < batches.length) throw new AppendError('CORRUPT_MESSAGE', 'the last batch is incomplete')
  return batches.subarray(start)
}

/** Adjusts the CRC without reading the records. A wrong CRC stays wrong, so the log still rejects a corrupt batch. */
function mapProducerId(batches: Buffer, start: number, end: number): void {
  const producerId = readProducerId(batches, start)
  if (producerId < 0 || isImportedProducer(producerId)) return
  const headerEnd = start + HEADER_BYTES
  const oldHeaderCrc = computeCrc(batches, start, headerEnd)
  writeInt64(batches, start + PRODUCER_ID_AT, importedProducerId(producerId))
  const difference = shiftCrc32c(oldHeaderCrc ^ computeCrc(batches, start, headerEnd), end - headerEnd)
  batches.writeInt32BE(readCrc(batches, start) ^ difference, start + CRC_AT)
}
