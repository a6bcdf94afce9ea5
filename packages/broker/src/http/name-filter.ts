// Matches names against a list of exact names and of prefixes that end with `*`.
/** Matches exact names, and prefixes that end with `*`. An empty list matches every name. */
export function nameFilter(wanted: readonly string[]): (name: string) => boolean {
  if (wanted.length === 0) return () => true
  const exact = new Set(wanted)
  const prefixes = wanted.filter(each => each.endsWith('*')).map(each => each.slice(0, -1))
  return name => exact.has(name) || prefixes.some(prefix => name.startsWith(prefix))
}
