// Suggests the most similar known name when a setting is misspelt.
const DISTANCE_RATIO_MAX = 0.34

/** Returns a hint such as ' (did you mean log.retention.ms?)', or '' if no known name is similar. */
export function didYouMean(unknownName: string, knownNames: Iterable<string>): string {
  const normalizedName = normalizeName(unknownName)
  let nearestName = ''
  let distanceMin = Math.floor(unknownName.length * DISTANCE_RATIO_MAX) + 1
  for (const name of knownNames) {
    const distance = editDistance(normalizedName, normalizeName(name), distanceMin)
    if (distance < distanceMin) {
      distanceMin = distance
      nearestName = name
    }
  }
  return nearestName === '' ? '' : ` (did you mean ${nearestName}?)`
}

/** Normalizes `LOG_DIRS`, `log-dirs` and `logDirs` to `log.dirs`. */
function normalizeName(name: string): string {
  return name
    .replace(/([a-z])([A-Z])/g, '$1.$2')
    .replace(/[_-]/g, '.')
    .toLowerCase()
}

/** The Levenshtein distance between `a` and `b`, capped at `limit`. */
export function editDistance(a: string, b: string, limit: number): number {
  if (Math.abs(a.length - b.length) >= limit) return limit
  let row = Array.from({ length: b.length + 1 }, (_, column) => column)
  for (let i = 1; i <= a.length; i++) {
    const nextRow = [i]
    for (let j = 1; j <= b.length; j++) {
      const substitutionCost = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      nextRow.push(Math.min(substitutionCost, (row[j] as number) + 1, (nextRow[j - 1] as number) + 1))
    }
    row = nextRow
  }
  return Math.min(row[b.length] as number, limit)
}
