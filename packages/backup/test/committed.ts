// What a read_committed consumer gets from a log.
import { forEachRecord, isControl, readBaseOffset, readProducerId, walkBatches } from '@streambus/protocol/records'
import type { Log } from '@streambus/storage-log'

export type Pair = readonly [key: string, value: string | null]

export function committedIn(log: Log): Pair[] {
  const records: Pair[] = []
  const untilOffset = log.firstUndecidedOffset < 0 ? log.logEndOffset : log.firstUndecidedOffset
  const aborted = log.abortedTransactions(log.logStartOffset, untilOffset)
  for (let fromOffset = log.logStartOffset; fromOffset < untilOffset;) {
    const read = log.read({ fromOffset, untilOffset, bytesMax: 1 << 20, minOneBatch: true })
    const buffer = read.buffer ?? Buffer.alloc(0)
    walkBatches(buffer, (at, sizeBytes) => {
      const [offset, producerId] = [readBaseOffset(buffer, at), readProducerId(buffer, at)]
      const isAborted = aborted.some(
        each => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset
      )
      if (isAborted || isControl(buffer, at)) return
      forEachRecord(buffer.subarray(at, at + sizeBytes), {}, ({ key, value }) => {
        records.push([key?.toString() ?? '', value?.toString() ?? null])
      })
    })
    fromOffset = read.nextOffset
    read.release()
  }
  return records
}
