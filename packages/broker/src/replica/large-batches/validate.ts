// Validates and recompresses a produced batch that is too large to decompress in one event loop turn.
import type { Clock } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import { type BatchRules, checkLargeBatch, recompressBatch, validateBatch } from '@streambus/protocol/records'

const SLICE_MS = 5
/** A batch that is recompressed for `compression.type` must fit in memory. */
export const RECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024

export interface ValidatedBatch {
  /** The value for `BatchRules.checkedMaxTimestamp`. */
  readonly checkedMaxTimestamp: number
  /** The batch with the topic's codec, or undefined if the producer's batch is stored. */
  readonly recompressed: Buffer | undefined
}

export type LargeBatchValidator = typeof validateLargeBatch

/** Validates in time slices, during which `batch` must not change. Rejects with InvalidRecordError. */
export async function validateLargeBatch(batch: Buffer, rules: BatchRules, clock: Clock): Promise<ValidatedBatch> {
  const checkedMaxTimestamp = await checkLargeBatch(batch, rules, timeSlicer(clock, SLICE_MS))
  const bytesMax = Math.min(rules.decompressedBytesMax, RECOMPRESSED_BYTES_MAX)
  const stored = rules.targetCodec === 'producer' ? batch : recompressBatch(batch, rules.targetCodec, bytesMax)
  // Throw MESSAGE_TOO_LARGE here, before the oversized result is copied to another thread.
  if (stored.length > rules.maxMessageBytes) validateBatch(stored, 0, stored.length, rules)
  return { checkedMaxTimestamp, recompressed: stored === batch ? undefined : stored }
}
