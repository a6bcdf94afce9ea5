// Reads all records of a coordinator's log in order, in small steps.
import {
  computeCrc,
  forEachRecord,
  HEADER_BYTES,
  isControl,
  isTransactional,
  readBaseOffset,
  readCrc,
  readProducerId,
  walkBatches
} from '@streambus/protocol/records'
import type { Replica } from '../../replica/replica.ts'
import type { RecordFormat } from './shard.ts'

const READ_BYTES = 256 * 1024

export interface ReplayOptions<R> {
  readonly replica: Replica
  readonly format: RecordFormat<R>
  /** Called for each record. `producerId` is −1 if the record is not transactional. */
  readonly onRecord: (record: R, writtenMs: number, producerId: number) => void
  readonly onTransactionEnd: (producerId: number, isCommit: boolean, writtenMs: number) => void
  /** Called for a record of an unknown type, or for a corrupt batch of a partition that has no other replica. */
  readonly onSkipped: (offset: number, error: Error | null) => void
}

/**
 * Replays the log up to its current end, and yields after each read. Throws LogCorrupt, DiskError, or the error of
 * `onRecord`.
 */
export function* replayLog<R>(options: ReplayOptions<R>): Generator<void, void> {
  const { replica } = options
  const untilOffset = replica.log.logEndOffset
  let fromOffset = replica.sharedLogStart
  const limits = { untilOffset, bytesMax: READ_BYTES, minOneBatch: true }
  while (fromOffset < untilOffset) {
    const readResult = replica.read({ fromOffset, ...limits, isUnverified: replica.isSoleReplica })
    if (readResult.buffer !== null) replayBatches(readResult.buffer, options)
    fromOffset = readResult.nextOffset
    readResult.release()
    yield
  }
}

function replayBatches<R>(buffer: Buffer, options: ReplayOptions<R>): void {
  const { format, onRecord, onSkipped } = options
  walkBatches(buffer, (position, sizeBytes) => {
    if (sizeBytes <= HEADER_BYTES) return
    const batch = buffer.subarray(position, position + sizeBytes)
    // Verify the CRC, because a record with a flipped bit can still decode as a valid offset or transaction state.
    if (readCrc(batch, 0) !== computeCrc(batch, 0, sizeBytes)) {
      const error = new Error('the batch fails its CRC check')
      if (options.replica.isSoleReplica) return onSkipped(readBaseOffset(batch, 0), error)
      options.replica.markCorrupt(error, options.replica.log.logEndOffset)
      throw error
    }
    const producerId = isTransactional(batch, 0) ? readProducerId(batch, 0) : -1
    if (isControl(batch, 0)) return replayMarker(batch, producerId, options)
    forEachRecord(batch, {}, ({ key, value, offset, timestamp }) => {
      if (key === null) return onSkipped(offset, null)
      let record: R | null
      try {
        record = format.decode(key, value)
      } catch (error) {
        return onSkipped(offset, error as Error)
      }
      if (record === null) onSkipped(offset, null)
      else onRecord(record, timestamp, producerId)
    })
  })
}

const ABORT_MARKER = 0
const COMMIT_MARKER = 1

/** Replays a transaction marker, whose key is an int16 version followed by an int16 type. */
function replayMarker<R>(batch: Buffer, producerId: number, { onTransactionEnd }: ReplayOptions<R>): void {
  forEachRecord(batch, {}, ({ key, timestamp }) => {
    const type = key !== null && key.length >= 4 ? key.readInt16BE(2) : -1
    if (type === ABORT_MARKER || type === COMMIT_MARKER) onTransactionEnd(producerId, type === COMMIT_MARKER, timestamp)
  })
}
