// A temporary copy of examples/, in which the README's commands run against brokers on free ports.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { freePort } from '@streambus/testkit'
import { until } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { Program } from '../../support/program.ts'
import { type Example, ROOT } from './readme.ts'

const INSTALL_MS_MAX = 600_000
const RECORDS_MS_MAX = 120_000
const BUILD_OUTPUT = new Set(['node_modules', 'package-lock.json', '.venv', '__pycache__', 'target', 'bin', 'data'])
/** The caller's own settings for an example or a broker must not reach the programs under test. */
const OWN_VARIABLE = /^(BOOTSTRAP|TOPIC|COUNT|GROUP_ID|TLS_CA_FILE|SASL_\w+|STREAMBUS_\w+)$/

export interface Stage {
  /** Has the copy, `examples`, and each program's log. It stands for the root of a clone. */
  readonly directory: string
  /** The installed examples. */
  readonly examples: readonly Example[]
  readonly cleanup: Cleanup
}

export interface Variables {
  /** Required, so that no test reaches a developer's own broker on the default port. */
  readonly BOOTSTRAP: string
  readonly [name: string]: string
}

export function copyExamples(directory: string): void {
  const filter = (file: string): boolean => !BUILD_OUTPUT.has(path.basename(file))
  fs.cpSync(path.join(ROOT, 'examples'), path.join(directory, 'examples'), { recursive: true, filter })
}

let started = 0

/** Runs shell commands in the stage's directory, with this process's Node first on the PATH. */
function shell({ directory, cleanup }: Stage, name: string, commands: readonly string[], variables = {}): Program {
  const log = path.join(directory, `${++started}-${name.replaceAll(' ', '-')}.log`)
  const inherited = Object.fromEntries(Object.entries(process.env).filter(([key]) => !OWN_VARIABLE.test(key)))
  const PATH = [path.dirname(process.execPath), process.env['PATH']].join(path.delimiter)
  return new Program(['sh', '-ec', ['cd "$0"', ...commands].join('\n'), directory], {
    name: `${name} (${path.basename(log)})`,
    cleanup,
    env: { ...inherited, PATH, ...variables },
    onOutput: text => fs.appendFileSync(log, text)
  })
}

export async function install(stage: Stage, example: Example): Promise<void> {
  await shell(stage, `${example.language} install`, [example.enter, example.install]).completed(INSTALL_MS_MAX)
}

/** Starts an example's programs. `before` has shell commands, which run first. */
export function programsOf(stage: Stage, example: Example, variables: Variables, before = '') {
  const start = (role: 'producer' | 'consumer', more: object): Program => {
    // With `exec`, a signal reaches the program and not its shell.
    const commands = [before, example.enter, `exec ${example[role]}`]
    return shell(stage, `${example.language} ${role}`, commands, { ...variables, ...more })
  }
  return {
    producer: (more: Readonly<Record<string, string>> = {}) => start('producer', more),
    consumer: (more: Readonly<Record<string, string>> = {}) => start('consumer', more)
  }
}

/** Runs `body` against a broker as `npm start` runs it: with default settings, and with its data in a new `data`. */
export async function withFreshBroker(
  stage: Stage,
  options: string,
  body: (bootstrap: string) => Promise<void>
): Promise<void> {
  const bootstrap = `127.0.0.1:${await freePort()}`
  const ports = `--listeners ${bootstrap} --admin-listener none --set cluster.listener=127.0.0.1:${await freePort()}`
  fs.rmSync(path.join(stage.directory, 'data'), { recursive: true, force: true })
  const CLI = path.join(ROOT, 'packages/cli/bin/streambus.js')
  const broker = shell(stage, 'broker', [`exec node "$CLI" start ${ports} ${options}`], { CLI })
  await broker.untilPrinted(/streambus ready/)
  await body(bootstrap)
  await stop(broker)
}

/** The records that the programs have printed as sent or received, each as `partition=… offset=… key=… value=…`. */
export function recordsOf(...programs: readonly Program[]): string[] {
  return programs.flatMap(({ output }) => output.match(/(?<=^(?:sent|received) )partition=.*(?=\n)/gm) ?? [])
}

/** Waits for a condition, and fails early if one of the programs exits. */
export function whileRunning(programs: readonly Program[], what: string, isDone: () => boolean): Promise<void> {
  const check = (): boolean => {
    if (isDone()) return true
    for (const program of programs) program.checkRunning()
    return false
  }
  return until(check, what, RECORDS_MS_MAX)
}

/** Waits until the consumers together have printed each of the records. */
export function untilReceived(consumers: readonly Program[], records: readonly string[]): Promise<void> {
  assert.notEqual(records.length, 0, 'no record was sent')
  return whileRunning(consumers, `${records.length} records are received`, () => {
    const received = new Set(recordsOf(...consumers))
    return records.every(record => received.has(record))
  })
}

/** Requires a graceful shutdown, with exit code 0. */
export async function stop(program: Program, signal: NodeJS.Signals = 'SIGINT'): Promise<void> {
  program.checkRunning()
  program.signal(signal)
  await program.completed(30_000)
}

/** Requires exit code 1 within `timeoutMs`, and an explanation that matches `reason`. */
export async function fails(program: Program, reason: RegExp, timeoutMs = 25_000): Promise<void> {
  await assert.rejects(program.completed(timeoutMs), /has exited with 1;/)
  assert.match(program.output, reason)
  assert.deepEqual(recordsOf(program), [])
}
