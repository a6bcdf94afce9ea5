// Checks after a power loss that the log still recognises duplicate and out-of-order batches.
import { AppendError, type AppendResult, type Log } from '../../src/index.ts'
import { type BatchSpec, makeBatch } from '../batches.ts'
import { must } from './contents.ts'
import { replay, type WrittenBatch } from './ledger.ts'

/**
 * A repeated batch is a duplicate at its old offsets, unless its transaction has ended. A gap in the sequence is
 * rejected. Writes nothing.
 */
export function checkProducers(log: Log, batches: readonly WrittenBatch[]): void {
  for (const [producerId, producer] of replay(batches).producers) {
    for (const batch of producer.kept) {
      if (hasEnded(batch, batches)) {
        const error = errorOf(() => appendBytes(log, Buffer.from(batch.bytes), batch.summary))
        must(
          error === 'UNKNOWN_PRODUCER_ID',
          () => `producer ${producerId}: a batch of an ended transaction gets ${error}`
        )
        continue
      }
      const retried = appendBytes(log, Buffer.from(batch.bytes), batch.summary)
      must(
        retried.kind === 'duplicate' && retried.baseOffset === batch.baseOffset,
        () => `producer ${producerId}: the batch of offset ${batch.baseOffset} again is ${JSON.stringify(retried)}`
      )
    }
    const gap = nextOf(producerId, { ...producer, nextSequence: producer.nextSequence + 1 })
    must(isRejected(log, gap), () => `producer ${producerId}: sequence ${gap.baseSequence} leaves a gap and is taken`)
  }
}

/** Whether the batch's transaction has a marker. Its sequence numbers then no longer identify a retry. */
export function hasEnded({ summary, baseOffset }: WrittenBatch, batches: readonly WrittenBatch[]): boolean {
  const isLaterMarker = (each: WrittenBatch): boolean =>
    each.marker !== null && each.summary.producerId === summary.producerId && each.baseOffset > baseOffset
  return summary.isTransactional && batches.some(isLaterMarker)
}

/** A valid next batch for one of the log's producers, or null if there is none. */
export function nextBatch(batches: readonly WrittenBatch[], choice: number): BatchSpec | null {
  const producers = [...replay(batches).producers]
  const chosen = producers[choice % Math.max(1, producers.length)]
  return chosen === undefined ? null : nextOf(...chosen)
}

function nextOf(
  producerId: number,
  producer: { epoch: number; nextSequence: number; isTransactional: boolean }
): BatchSpec {
  const { epoch: producerEpoch, nextSequence: baseSequence, isTransactional } = producer
  return { timestamps: [7], producerId, producerEpoch, baseSequence, isTransactional }
}

function isRejected(log: Log, spec: BatchSpec): boolean {
  const { bytes, summary } = makeBatch(spec)
  return errorOf(() => appendBytes(log, bytes, summary)) === 'OUT_OF_ORDER_SEQUENCE_NUMBER'
}

function errorOf(append: () => unknown): string | null {
  try {
    append()
    return null
  } catch (error) {
    if (error instanceof AppendError) return error.errorName
    throw error
  }
}

function appendBytes(log: Log, bytes: Buffer, summary: WrittenBatch['summary']): AppendResult {
  return log.append(bytes, 0, bytes.length, summary, { leaderEpoch: Math.max(0, log.latestEpoch), origin: 'client' })
}
