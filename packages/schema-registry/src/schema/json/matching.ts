// The size of a maximum bipartite matching; `fits[row][column]` is true where an edge exists.
export function matchingSize(fits: readonly (readonly boolean[])[]): number {
  const rowOf = new Map<number, number>()
  const assign = (row: number, tried: Set<number>): boolean => {
    for (const [column, isPair] of (fits[row] ?? []).entries()) {
      if (!isPair || tried.has(column)) continue
      tried.add(column)
      const taken = rowOf.get(column)
      if (taken !== undefined && !assign(taken, tried)) continue
      rowOf.set(column, row)
      return true
    }
    return false
  }
  return fits.filter((_row, index) => assign(index, new Set())).length
}
