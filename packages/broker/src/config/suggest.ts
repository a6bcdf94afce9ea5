// Suggests the most similar known name when a setting is misspelt.
const DISTANCE_MAX_SHARE = 0.34

/** Returns a hint such as ' (did you mean log.retention.ms?)', or '' if no known name is similar. */
export function didYouMean(unknown: string, known: Iterable<string>): string {
  const plain = plainName(unknown)
  let nearest = ''
  let distanceMin = Math.floor(unknown.length * DISTANCE_MAX_SHARE) + 1
  for (const name of known) {
    const distance = editDistance(plain, plainName(name), distanceMin)
    if (distance < distanceMin) {
      distanceMin = distance
      nearest = name
    }
  }
  return nearest === '' ? '' : ` (did you mean ${nearest}?)`
}

/** Normalizes `LOG_DIRS`, `log-dirs` and `logDirs` to `log.dirs`. */
function plainName(name: string): string {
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
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      const replaced = (row[j - 1] as number) + (a[i - 1] === b[j - 1] ? 0 : 1)
      next.push(Math.min(replaced, (row[j] as number) + 1, (next[j - 1] as number) + 1))
    }
    row = next
  }
  return Math.min(row[b.length] as number, limit)
}
