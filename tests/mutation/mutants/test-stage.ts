// The second stage: runs each surviving mutant on the test files in which it changes a value, until one fails.
// A planted bug runs only on the test that it names.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { distribute } from '../../sim/kit/seed-process.ts'
import type { TestName } from './mutant.ts'
import type { Scoreboard } from './scoreboard.ts'
import type { LogEntry } from './test-preload.ts'

const ROOT = path.resolve(import.meta.dirname, '../../..')

/** The cheapest first. A group is not run at all once every mutant is killed. */
export const TEST_GROUPS: readonly string[] = [
  'packages/broker/test/controller/**/*.test.ts',
  'packages/broker/test/replica/**/*.test.ts',
  'packages/broker/test/cluster/*.test.ts',
  'tests/sim/cluster/*.test.ts'
]

/** A mutant hangs if its tests take this many times as long as without it, plus the time to start vitest. */
const SLOWDOWN_MAX = 5
const STARTUP_MS = 30_000
const BASELINE_MS_MAX = 3_600_000
/** A planted bug may cause an endless loop. */
const PLANTED_MS_MAX = 900_000

interface FileResult {
  readonly name: string
  readonly status: string
  readonly startTime: number
  readonly endTime: number
  readonly assertionResults: readonly { readonly title: string; readonly status: string }[]
}

interface TestRun {
  /** The file that failed, or that was running when vitest crashed or hung. Null if all passed. */
  readonly failed: string | null
  readonly results: readonly FileResult[]
  readonly log: readonly LogEntry[]
}

interface Baseline {
  readonly file: string
  readonly durationMs: number
  readonly infected: ReadonlySet<string | undefined>
}

export interface TestStageOptions {
  /** Glob patterns of test files, in the order in which they are tried. */
  readonly groups: readonly string[]
  readonly jobs: number
  readonly onProgress: (line: string) => void
}

/** Throws if a test fails without a mutant. */
export async function runTests(board: Scoreboard, { groups, jobs, onProgress }: TestStageOptions): Promise<void> {
  const workers = Array.from({ length: jobs }, (_, index) => index)
  for (const pattern of groups) {
    if (board.alive.length === 0) return
    onProgress(`running ${pattern} for ${board.alive.map(({ id }) => id).join()}`)
    const files = globSync(pattern, { cwd: ROOT }).map(relative).toSorted()
    if (files.length === 0) throw new Error(`no test file matches ${pattern}; paths are relative to the repository`)
    const shares = workers.map(worker => files.filter((_, index) => index % jobs === worker))
    const baselines = (await Promise.all(shares.filter(share => share.length > 0).map(runBaselines))).flat()
    baselines.sort((a, b) => a.durationMs - b.durationMs)
    await distribute(workers, board.alive, async mutant => {
      const infecting = baselines.filter(({ infected }) => infected.has(mutant.id))
      if (infecting.length === 0) return
      const timeoutMs = infecting.reduce((sum, { durationMs }) => sum + SLOWDOWN_MAX * durationMs, STARTUP_MS)
      const { failed } = await runVitest(
        infecting.map(({ file }) => file),
        mutant.id,
        timeoutMs
      )
      if (failed === null) board.passed(mutant).files += infecting.length
      else board.killedByTest(mutant, failed)
    })
  }
}

/** Throws unless the test of every planted bug passes without the bug. */
export async function runPlanted(board: Scoreboard, jobs: number): Promise<void> {
  const tests = board.planted.map(({ killedBy }) => killedBy)
  if (tests.length === 0) return
  const baseline = await runNamedTests(tests, '')
  // The run stops at the first failure, so the tests after it have no result.
  const broken = tests.find(test => baseline(test) === 'failed') ?? tests.find(test => baseline(test) !== 'passed')
  if (broken !== undefined) throw new Error(`"${broken.title}" in ${broken.file} does not pass without a mutant`)
  await distribute(Array.from({ length: jobs }), board.planted, async bug => {
    const statusOf = await runNamedTests([bug.killedBy], bug.id)
    board.testedPlanted(bug, statusOf(bug.killedBy))
  })
}

/** Returns a function that gives a test's status. It is undefined if the test's file did not load, or hung. */
async function runNamedTests(
  tests: readonly TestName[],
  mutantId: string
): Promise<(test: TestName) => string | undefined> {
  const files = [...new Set(tests.map(({ file }) => file))]
  const pattern = `(${tests.map(({ title }) => RegExp.escape(title)).join('|')})$`
  const { results } = await runVitest(files, mutantId, PLANTED_MS_MAX * files.length, pattern)
  return ({ file, title }) =>
    results.find(({ name }) => relative(name) === file)?.assertionResults.find(each => each.title === title)?.status
}

async function runBaselines(files: readonly string[]): Promise<Baseline[]> {
  const { failed, results, log } = await runVitest(files, '', BASELINE_MS_MAX)
  if (failed !== null) throw new Error(`${failed} fails without a mutant; fix that first: npx vitest run ${failed}`)
  return results.map(({ name, startTime, endTime }) => ({
    file: relative(name),
    durationMs: endTime - startTime,
    infected: new Set(log.filter(({ file }) => file === name).map(({ id }) => id))
  }))
}

/** `plantedTitles` is a regular expression that selects the tests of planted bugs. */
async function runVitest(
  files: readonly string[],
  mutantId: string,
  timeoutMs: number,
  plantedTitles?: string
): Promise<TestRun> {
  const directory = mkdtempSync(path.join(tmpdir(), 'streambus-mutant-'))
  const [logPath, reportPath] = [path.join(directory, 'log'), path.join(directory, 'report.json')]
  writeFileSync(logPath, '')
  const env = { ...process.env, MUTANT_ID: mutantId, MUTANT_LOG: logPath, MUTANT_TEST_FILES: JSON.stringify(files) }
  const flags = [
    '--config=tests/mutation/mutants/vitest.config.ts',
    '--bail=1',
    '--reporter=json',
    `--outputFile=${reportPath}`
  ]
  if (plantedTitles !== undefined) {
    flags.push(`--testNamePattern=${plantedTitles}`)
    Object.assign(env, { MUTANT_IS_PLANTED: '1', ALL_SEEDS: '1' })
  }
  // In its own process group, so that processes started by a hanging test are killed with it.
  const options = { cwd: ROOT, env, stdio: 'ignore', detached: true } as const
  const child = spawn(process.execPath, ['node_modules/vitest/vitest.mjs', 'run', ...flags], options)
  const kill = (): void => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return
    process.kill(process.platform === 'win32' ? child.pid : -child.pid, 'SIGKILL')
  }
  const cleanUp = (): void => {
    kill()
    rmSync(directory, { recursive: true, force: true })
  }
  const watchdog = setTimeout(kill, timeoutMs)
  process.on('exit', cleanUp)
  try {
    await once(child, 'exit')
    return readRun(child.exitCode === 0, logPath, reportPath)
  } finally {
    clearTimeout(watchdog)
    process.off('exit', cleanUp)
    cleanUp()
  }
}

function readRun(hasPassed: boolean, logPath: string, reportPath: string): TestRun {
  const lines = readFileSync(logPath, 'utf8').split('\n').slice(0, -1)
  const log = lines.map(line => JSON.parse(line) as LogEntry)
  const last = log.at(-1)
  if (last === undefined)
    throw new Error('vitest did not start a test file; check tests/mutation/mutants/vitest.config.ts')
  const report = existsSync(reportPath) ? readFileSync(reportPath, 'utf8') : '{}'
  const { testResults: results = [] } = JSON.parse(report) as { testResults?: FileResult[] }
  const failed = results.find(({ status }) => status === 'failed')?.name ?? last.file
  return { failed: hasPassed ? null : relative(failed), results, log }
}

function relative(file: string): string {
  return path.relative(ROOT, path.resolve(ROOT, file)).replaceAll(path.sep, '/')
}
