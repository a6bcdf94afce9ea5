// Binary search.

/** Binary search: the first index for which the monotonic predicate `isReached` holds, or `length`. */
export function firstWhere(length: number, isReached: (index: number) => boolean): number {
  let low = 0
  for (let high = length; low < high;) {
    const middle = (low + high) >>> 1
    if (isReached(middle)) high = middle
    else low = middle + 1
  }
  return low
}
