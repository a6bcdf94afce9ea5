// When a reader's position passed each offset, in a fixed space: recent times are exact, and older ones approximate.
// A *mark* is three numbers: an offset, and the first and last time of the moves since the previous mark's offset.

const MARKS_MAX = 24
const MARK_SIZE = 3
/** Moves within this time share a mark. */
const RESOLUTION_MS = 1_000

type Mark = [offset: number, firstMs: number, lastMs: number]

/** Records a move to `offset`. Drops the marks beyond it, if the position has moved back. */
export function withMove(times: readonly number[], offset: number, timeMs: number): number[] {
  const result = [...times]
  const [lastOffset = -1, firstMs = Number.NEGATIVE_INFINITY] = result.slice(-MARK_SIZE)
  if (offset <= lastOffset) return cutAt(times, offset)
  if (timeMs >= firstMs && timeMs - firstMs < RESOLUTION_MS)
    result.splice(-MARK_SIZE, MARK_SIZE, offset, firstMs, timeMs)
  else result.push(offset, timeMs, timeMs)
  if (result.length > MARKS_MAX * MARK_SIZE) mergeClosest(result, timeMs)
  return result
}

/** The times between which the position passed `offset`; null if it has not. */
export function timeOf(times: readonly number[], offset: number): { earliestMs: number; latestMs: number } | null {
  const index = indexAfter(times, offset)
  if (index === times.length) return null
  const [, earliestMs, latestMs] = markAt(times, index)
  return { earliestMs, latestMs }
}

/** The last position that was certainly reached by `timeMs`; −1 if none is known. */
export function positionAt(times: readonly number[], timeMs: number): number {
  let position = -1
  for (let index = 0; index < times.length && (times[index + 2] as number) <= timeMs; index += MARK_SIZE)
    position = times[index] as number
  return position
}

function cutAt(times: readonly number[], offset: number): number[] {
  const result = times.slice(0, indexAfter(times, offset - 1) + MARK_SIZE)
  result[result.length - MARK_SIZE] = offset
  return result
}

/** Merges the two adjacent marks that cover the least time for their age, so old marks lose their precision first. */
function mergeClosest(times: number[], nowMs: number): void {
  let closestIndex = 0
  let lowestRatio = Number.POSITIVE_INFINITY
  for (let index = 0; index + MARK_SIZE < times.length; index += MARK_SIZE) {
    const firstMs = times[index + 1] as number
    const lastMs = times[index + MARK_SIZE + 2] as number
    const ratio = (lastMs - firstMs) / Math.max(1, nowMs - firstMs)
    if (ratio < lowestRatio) {
      closestIndex = index
      lowestRatio = ratio
    }
  }
  const [, ...first] = markAt(times, closestIndex)
  const [offset, ...second] = markAt(times, closestIndex + MARK_SIZE)
  times.splice(closestIndex, 2 * MARK_SIZE, offset, Math.min(...first, ...second), Math.max(...first, ...second))
}

function indexAfter(times: readonly number[], offset: number): number {
  let index = 0
  while (index < times.length && (times[index] as number) <= offset) index += MARK_SIZE
  return index
}

function markAt(times: readonly number[], index: number): Mark {
  return times.slice(index, index + MARK_SIZE) as Mark
}
