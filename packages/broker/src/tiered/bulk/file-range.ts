// Reads batches directly from a segment file, and checks that they are the ones that the log expects there.
import { type Disk, DiskError, withFile } from '@streambus/base'
import {
  MAGIC,
  readBaseOffset,
  readLastOffset,
  readLeaderEpoch,
  readMagic,
  walkBatches
} from '@streambus/protocol/records'

const SLICE_BYTES = 512 * 1024

/** Whole batches in a segment file, with the expected values of the header fields that no CRC covers. */
export interface FileRange {
  readonly path: string
  readonly position: number
  readonly length: number
  readonly baseOffset: number
  readonly endOffset: number
  /** The leader epochs of the range, in ascending order. */
  readonly epochs: readonly { readonly epoch: number; readonly endOffset: number }[]
}

export interface RangeReader {
  readonly disk: Disk
  /** Lets other work run between two reads. */
  readonly pause: () => Promise<void> | null
}

/**
 * Reads `range` into `target` in slices, and passes each slice's whole batches to `accept`. Resolves with false if a
 * read fails, if the offsets have a gap, if a header is not as expected, or if `accept` returns false.
 */
export async function readRange(
  { disk, pause }: RangeReader,
  range: FileRange,
  target: Buffer,
  accept: (batches: Buffer) => boolean
): Promise<boolean> {
  let offset = range.baseOffset
  let checkedBytes = 0
  for (let start = 0; start < range.length; start += SLICE_BYTES) {
    await pause()
    const end = Math.min(start + SLICE_BYTES, range.length)
    if (!tryRead(disk, range.path, target.subarray(start, end), range.position + start)) return false
    const bytes = target.subarray(checkedBytes, end)
    let isExpected = true
    const wholeBytes = walkBatches(bytes, at => {
      const epoch = range.epochs.find(({ endOffset }) => offset < endOffset)?.epoch
      isExpected &&=
        readBaseOffset(bytes, at) === offset && readLeaderEpoch(bytes, at) === epoch && readMagic(bytes, at) === MAGIC
      offset = readLastOffset(bytes, at) + 1
    })
    if (!isExpected || (wholeBytes > 0 && !accept(bytes.subarray(0, wholeBytes)))) return false
    checkedBytes += wholeBytes
  }
  return checkedBytes === range.length && offset === range.endOffset
}

/** Opens the file for each read, because an open file would keep Windows from renaming its directory. */
function tryRead(disk: Disk, path: string, target: Buffer, position: number): boolean {
  try {
    return withFile(disk, path, { readOnly: true }, file => file.read(target, position)) === target.length
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    return false
  }
}
