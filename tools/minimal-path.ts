// Runs the tests with a PATH that has only the programs that they may rely on, to catch hidden dependencies.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { npmRun } from './npm-run.ts'

/** The programs that tests may rely on, besides Node and npm. npm itself needs `sh`, and BusyBox has the others. */
export const REQUIRED_PROGRAMS = { quick: ['sh'], slow: ['sh', 'head', 'mkfifo', 'sleep', 'tar'] } as const

/** The status of each test, by test file, as vitest's JSON reporter names it. */
export type Statuses = ReadonlyMap<string, readonly string[]>

interface Run {
  readonly passed: boolean
  readonly statuses: Statuses
}

interface Report {
  readonly testResults: readonly { name: string; assertionResults: readonly { status: string }[] }[]
}

/** Fills `directory` with links to Node, npm and `programs`. */
export function linkPrograms(directory: string, programs: readonly string[], environment: NodeJS.ProcessEnv): void {
  const find = (name: string): string => {
    const candidates = (environment['PATH'] ?? '').split(path.delimiter).map(entry => path.resolve(entry, name))
    const found = candidates.find(file => fs.existsSync(file))
    if (found === undefined) throw new Error(`the tests need ${name}, which is not on PATH`)
    return found
  }
  fs.symlinkSync(process.execPath, path.join(directory, 'node'))
  // The npm on PATH may be a version manager's shim, which needs other programs.
  fs.symlinkSync(environment['npm_execpath'] ?? find('npm'), path.join(directory, 'npm'))
  for (const name of programs) fs.symlinkSync(find(name), path.join(directory, name))
}

const isSkipped = (status: string): boolean => status !== 'passed' && status !== 'failed'

export function filesWithSkips(statuses: Statuses): string[] {
  return [...statuses].filter(([, tests]) => tests.some(isSkipped)).map(([file]) => file)
}

/** A Vitest-style summary that counts each test once. A file's second run replaces its first, unless that failed. */
export function summaryLine(first: Statuses, second: Statuses): string {
  const all = [...first].flatMap(([file, tests]) => (tests.includes('failed') ? tests : (second.get(file) ?? tests)))
  const count = (wanted: string): number => all.filter(status => status === wanted).length
  const skipped = all.filter(isSkipped).length
  return `Tests  ${count('failed')} failed | ${count('passed')} passed | ${skipped} skipped (${all.length})`
}

async function runTests(report: string, PATH: string, args: readonly string[]): Promise<Run> {
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`]
  const { passed } = await npmRun('test:unit', { args: [...reporters, ...args], env: { ...process.env, PATH } })
  const files = fs.existsSync(report) ? (JSON.parse(fs.readFileSync(report, 'utf8')) as Report).testResults : []
  const statuses = new Map(files.map(file => [file.name, file.assertionResults.map(test => test.status)]))
  return { passed, statuses }
}

/** Tests of optional programs skip themselves in the first run, so their files run again with the full PATH. */
export async function testWithMinimalPath(programs: readonly string[], args: readonly string[]): Promise<boolean> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'streambus-path-'))
  try {
    linkPrograms(directory, programs, process.env)
    const first = await runTests(path.join(directory, 'first.json'), directory, args)
    const again = filesWithSkips(first.statuses)
    let second: Run = { passed: true, statuses: new Map() }
    if (again.length > 0) {
      console.log('\n── files with skipped tests, with the full PATH')
      second = await runTests(path.join(directory, 'second.json'), process.env['PATH'] ?? '', [...args, ...again])
    }
    console.log(`\n${summaryLine(first.statuses, second.statuses)}`)
    return first.passed && second.passed
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
