// The durations of the slow test files. They decide which files `npm test` leaves to `npm run test:full`, and the order
// of those. `npm run test:times` runs this file, which records them from the last run of each test file.
import fs from 'node:fs'
import path from 'node:path'

const ROOT = path.join(import.meta.dirname, '..')
const RECORDED = path.join(ROOT, 'tools/test-times.json')
/** Keeps `npm test` within three minutes and 2 GB on two cores. */
const QUICK_MS_MAX = 1_500
/** A file that took this long and is now quick has probably skipped its tests, for lack of a program. */
const SKIPPED_FROM_SECONDS = 5
/** The checks of style, imports and generated pages belong in `npm test`, although they take a few seconds. */
const ALWAYS_QUICK = /^tools\/test\/(tidy|layers|docs)\b/

/** The part of vitest's cache that has the durations. */
interface VitestResults {
  readonly projects: Record<string, { readonly files: Record<string, { duration: number; lastRun: number }> }>
}

/** Seconds by file, relative to the repository's root. A file that is not listed is quick. */
export const SLOW_TESTS: Readonly<Record<string, number>> = JSON.parse(fs.readFileSync(RECORDED, 'utf8'))

/** A file that has not run, or has skipped its tests, keeps its recorded duration. */
export function updatedTimes(recorded: typeof SLOW_TESTS, { projects }: VitestResults): Record<string, number> {
  const times = new Map(Object.entries(recorded))
  const runs = Object.entries(projects).flatMap(([name, { files }]) =>
    /^(quick|slow)/.test(name) ? Object.entries(files) : []
  )
  for (const [file, { duration }] of runs.toSorted(([, a], [, b]) => a.lastRun - b.lastRun)) {
    if (duration > QUICK_MS_MAX && !ALWAYS_QUICK.test(file)) times.set(file, Math.round(duration / 1_000))
    else if ((recorded[file] ?? 0) < SKIPPED_FROM_SECONDS) times.delete(file)
  }
  return Object.fromEntries([...times].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

if (import.meta.main) {
  const [cache] = fs.globSync('node_modules/.vite/vitest/*/results.json', { cwd: ROOT })
  if (cache === undefined) throw new Error('no test has run in this clone: run `npm run test:unit` first')
  const times = updatedTimes(SLOW_TESTS, JSON.parse(fs.readFileSync(path.join(ROOT, cache), 'utf8')))
  const existing = Object.entries(times).filter(([file]) => fs.existsSync(path.join(ROOT, file)))
  fs.writeFileSync(RECORDED, `${JSON.stringify(Object.fromEntries(existing), null, 2)}\n`)
  console.log(`${existing.length} slow test files`)
}
