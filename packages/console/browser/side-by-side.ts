// Computes a side-by-side diff of two texts.
export interface Row {
  /** The line on each side of the diff. Null if only the other side has a line in this row. */
  readonly oldLine: string | null
  readonly newLine: string | null
}

/** The maximum number of line pairs to compare. Longer texts are shown without alignment. */
const PAIRS_MAX = 4_000_000

export function sideBySide(oldLines: readonly string[], newLines: readonly string[]): Row[] {
  const rows: Row[] = []
  let left = 0
  let right = 0
  for (const [oldIndex, newIndex] of [
    ...sharedLines(oldLines, newLines),
    [oldLines.length, newLines.length] as const
  ]) {
    // The lines between two common lines were changed, deleted or added.
    while (left < oldIndex || right < newIndex) {
      rows.push({
        oldLine: left < oldIndex ? (oldLines[left++] ?? '') : null,
        newLine: right < newIndex ? (newLines[right++] ?? '') : null
      })
    }
    if (oldIndex < oldLines.length) rows.push({ oldLine: oldLines[left++] ?? '', newLine: newLines[right++] ?? '' })
  }
  return rows
}

/** The longest common subsequence, as pairs of line indexes. */
function sharedLines(
  oldLines: readonly string[],
  newLines: readonly string[]
): (readonly [inOld: number, inFresh: number])[] {
  if (oldLines.length * newLines.length > PAIRS_MAX) return []
  const width = newLines.length + 1
  const lengths = new Uint32Array((oldLines.length + 1) * width)
  const lengthAt = (left: number, right: number): number => lengths[left * width + right] ?? 0
  for (let left = oldLines.length - 1; left >= 0; left--) {
    for (let right = newLines.length - 1; right >= 0; right--) {
      const isSame = oldLines[left] === newLines[right]
      lengths[left * width + right] = isSame
        ? lengthAt(left + 1, right + 1) + 1
        : Math.max(lengthAt(left + 1, right), lengthAt(left, right + 1))
    }
  }
  const pairs: (readonly [number, number])[] = []
  for (let left = 0, right = 0; left < oldLines.length && right < newLines.length;) {
    if (oldLines[left] === newLines[right]) pairs.push([left++, right++])
    else if (lengthAt(left + 1, right) >= lengthAt(left, right + 1)) left++
    else right++
  }
  return pairs
}
