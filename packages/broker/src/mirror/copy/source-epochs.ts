// Maps the offsets of a copy to the source's leader epochs, because the copied batches carry this cluster's epochs.
import type { SourceEpoch } from '../../rpc/mirror/copy-shapes.ts'
import { type EpochStart, UNKNOWN_EPOCH } from './source-batches.ts'

/** Only a log's last offset is looked up, so older entries matter only to a replica that is far behind. */
const EPOCHS_MAX = 32

/**
 * The source's epoch of the batch at `offset`, which was appended in `localEpoch`. Entries of later leaders do not
 * apply: those leaders may have lacked this batch, and fetched another one for its offset.
 */
export function sourceEpochAt(epochs: readonly SourceEpoch[], offset: number, localEpoch: number): number {
  return epochs.findLast(entry => entry.offset <= offset && entry.localEpoch <= localEpoch)?.epoch ?? UNKNOWN_EPOCH
}

/** The entries that the leader of `localEpoch` must store before it appends batches; `epochs` if they suffice. */
export function withEpochStarts(
  epochs: readonly SourceEpoch[],
  epochStarts: readonly EpochStart[],
  localEpoch: number
): readonly SourceEpoch[] {
  let result = epochs
  for (const { epoch, offset } of epochStarts) {
    const last = result.at(-1)
    if (last?.epoch !== epoch || last.offset > offset) result = [...result, { epoch, offset, localEpoch }]
  }
  return result.length > EPOCHS_MAX ? result.slice(-EPOCHS_MAX) : result
}
