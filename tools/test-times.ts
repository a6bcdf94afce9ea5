// The durations of the slow test files. They decide which files `npm test` leaves to `npm run test:full`, and the order
// of those. `npm run test:times` runs this file, which records them from the last run of each test file.
import fs from 'node:fs'
import path from 'node:path'
import { median } from './quantile.ts'
import { parseOptions } from './script-options.ts'

const ROOT = path.join(import.meta.dirname, '..')
const RECORDED = path.join(ROOT, 'tools/test-times.json')
/** The limit for the sum of the recorded durations. Do not raise it: a new slow test replaces or shortens another. */
export const BUDGET_SECONDS = 8_586
/** The measured sum may exceed the budget by this factor, because it varies between runs. */
const MEASURED_MARGIN = 1.2
/** A duration that differs from the recorded one by less than this factor is noise, and is not recorded. */
const NOISE_FACTOR = 1.5
/** With fewer slow files, a slow machine cannot be told from a slower test. */
const COMPARED_FILES_MIN = 20
/** Keeps `npm test` within three minutes and 2 GB on two cores. */
const QUICK_SECONDS_MAX = 1.5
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

/**
 * The seconds of each file's last run, scaled to the machine of the recorded durations. If the median slow file took
 * half of its recorded time, all durations are doubled.
 */
function measuredTimes(recorded: typeof SLOW_TESTS, { projects }: VitestResults): [file: string, seconds: number][] {
  const runs = Object.entries(projects).flatMap(([name, { files }]) =>
    /^(quick|slow)/.test(name) ? Object.entries(files) : []
  )
  const latest = [...new Map(runs.toSorted(([, a], [, b]) => a.lastRun - b.lastRun))]
  const ratios = latest.flatMap(([file, { duration }]) => {
    const seconds = recorded[file] ?? 0
    return seconds >= SKIPPED_FROM_SECONDS && duration > 0 ? [duration / seconds] : []
  })
  const msPerSecond = ratios.length < COMPARED_FILES_MIN ? 1_000 : median(ratios)
  return latest.map(([file, { duration }]) => [file, duration / msPerSecond])
}

/** A file that has not run, or has skipped its tests, keeps its recorded duration. */
export function updatedTimes(recorded: typeof SLOW_TESTS, results: VitestResults): Record<string, number> {
  const times = new Map(Object.entries(recorded))
  for (const [file, seconds] of measuredTimes(recorded, results)) {
    const before = recorded[file] ?? QUICK_SECONDS_MAX
    if (seconds < before * NOISE_FACTOR && seconds > before / NOISE_FACTOR) continue
    if (seconds > QUICK_SECONDS_MAX && !ALWAYS_QUICK.test(file)) times.set(file, Math.round(seconds))
    else if (before < SKIPPED_FROM_SECONDS) times.delete(file)
  }
  return Object.fromEntries([...times].toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

/** The files that evade the budget. The margin is wide, so that noise does not fail a run. */
export function unrecordedFiles(recorded: typeof SLOW_TESTS, results: VitestResults): string[] {
  return measuredTimes(recorded, results)
    .filter(([file, seconds]) => seconds > 4 * (recorded[file] ?? 0) + 30 && !ALWAYS_QUICK.test(file))
    .map(([file, seconds]) => `${file} takes ${Math.round(seconds)} s, and ${recorded[file] ?? 0} s are recorded`)
}

export function totalSeconds(times: typeof SLOW_TESTS): number {
  return Object.values(times).reduce((sum, seconds) => sum + seconds, 0)
}

const USAGE = `usage: npm run test:times -- [--check]

Records the duration of each test file that has run in this clone.

  --check  records nothing, and fails if a file or the sum is far slower than recorded`

if (import.meta.main) {
  const { values } = parseOptions(USAGE, { options: { check: { type: 'boolean' } } })
  const [cache] = fs.globSync('node_modules/.vite/vitest/*/results.json', { cwd: ROOT })
  if (cache === undefined) throw new Error('no test has run in this clone: run `npm run test:unit` first')
  const results = JSON.parse(fs.readFileSync(path.join(ROOT, cache), 'utf8')) as VitestResults
  const updated = Object.entries(updatedTimes(SLOW_TESTS, results))
  const existing = Object.fromEntries(updated.filter(([file]) => fs.existsSync(path.join(ROOT, file))))
  const times = values.check ? SLOW_TESTS : existing
  if (!values.check) fs.writeFileSync(RECORDED, `${JSON.stringify(times, null, 2)}\n`)
  const unrecorded = values.check ? unrecordedFiles(SLOW_TESTS, results) : []
  for (const line of unrecorded) console.log(`${line}: shorten it, or run \`npm run test:times\``)
  console.log(
    `${Object.keys(times).length} slow test files take ${totalSeconds(times)} of ${BUDGET_SECONDS} s; this run measured ${totalSeconds(existing)} s`
  )
  const isOverBudget = totalSeconds(times) > BUDGET_SECONDS || totalSeconds(existing) > BUDGET_SECONDS * MEASURED_MARGIN
  if (unrecorded.length > 0 || isOverBudget) process.exitCode = 1
}
