// Computes a side-by-side diff of two texts.
export interface Row {
  /** Null: the other text has a line here that this one lacks. */
  readonly old: string | null
  readonly fresh: string | null
}

/** The maximum number of line pairs to compare. Longer texts are shown without alignment. */
const PAIRS_MAX = 4_000_000

export function sideBySide(old: readonly string[], fresh: readonly string[]): Row[] {
  const rows: Row[] = []
  let [left, right] = [0, 0]
  for (const [inOld, inFresh] of [...sharedLines(old, fresh), [old.length, fresh.length] as const]) {
    // The lines between two common lines were changed, deleted or added.
    while (left < inOld || right < inFresh) {
      rows.push({
        old: left < inOld ? (old[left++] ?? '') : null,
        fresh: right < inFresh ? (fresh[right++] ?? '') : null
      })
    }
    if (inOld < old.length) rows.push({ old: old[left++] ?? '', fresh: fresh[right++] ?? '' })
  }
  return rows
}

/** The longest common subsequence, as pairs of line indexes. */
function sharedLines(old: readonly string[], fresh: readonly string[]): (readonly [inOld: number, inFresh: number])[] {
  if (old.length * fresh.length > PAIRS_MAX) return []
  const width = fresh.length + 1
  const lengths = new Uint32Array((old.length + 1) * width)
  const at = (left: number, right: number): number => lengths[left * width + right] ?? 0
  for (let left = old.length - 1; left >= 0; left--) {
    for (let right = fresh.length - 1; right >= 0; right--) {
      const isSame = old[left] === fresh[right]
      lengths[left * width + right] = isSame
        ? at(left + 1, right + 1) + 1
        : Math.max(at(left + 1, right), at(left, right + 1))
    }
  }
  const shared: (readonly [number, number])[] = []
  for (let left = 0, right = 0; left < old.length && right < fresh.length; ) {
    if (old[left] === fresh[right]) shared.push([left++, right++])
    else if (at(left + 1, right) >= at(left, right + 1)) left++
    else right++
  }
  return shared
}
