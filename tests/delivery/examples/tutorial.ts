// Follows docs/TUTORIAL.md in a fresh copy of the repository, and compares each output and finding with the page.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { isPortFree } from '@streambus/base/free-port'
import { committedFiles } from '../../../tools/tidy.ts'
import { eventually } from '../../../tools/wait.ts'
import type { Cleanup } from '../../faults/durability/cleanup.ts'
import { hasTerminals, TerminalCommand } from './terminal.ts'
import { patternOf, type Step, stepsOf } from './tutorial-page.ts'

const ROOT = fileURLToPath(new URL('../../..', import.meta.url))
/** The Kafka, inter-broker and admin ports of `npm run cluster`, which include those of `npm start`. */
const PORTS = [9092, 9093, 8080].flatMap(port => [port, port + 100, port + 200])
const ADMIN_URL = 'http://127.0.0.1:8080'
const WAIT_MS_MAX = 120_000
/** These commands run until Ctrl-C. */
const SERVICE = /^npm /
/** These commands change nothing, so they are repeated until the cluster has reached the state that the page shows. */
const QUERY = /streambus (topic describe|cluster status)/

interface Finding {
  readonly cause: string
  readonly title: string
  readonly evidence: readonly string[]
  readonly record: { readonly topic: string; readonly partition: number; readonly offset: number } | null
}

export interface TutorialOptions {
  /** A temporary directory. */
  readonly directory: string
  readonly cleanup: Cleanup
  /** The ports that must be free. Default: those that the tutorial uses. */
  readonly ports?: readonly number[]
}

/** Throws if the product differs from the page. Prints SKIPPED, and connects to nothing, if a port is in use. */
export async function tutorial({ directory, cleanup, ports = PORTS }: TutorialOptions): Promise<void> {
  const files = committedFiles(ROOT)
  const obstacle = files.length === 0 ? 'it needs git and a clone' : await findObstacle(ports)
  if (obstacle !== null) return console.log(`SKIPPED tutorial: ${obstacle}`)
  const clone = path.join(directory, 'tutorial')
  for (const file of files)
    fs.cpSync(path.join(ROOT, file), path.join(clone, file), { recursive: true, verbatimSymlinks: true })
  const reader = new Reader(clone, cleanup)
  for (const step of stepsOf(fs.readFileSync(path.join(clone, 'docs/TUTORIAL.md'), 'utf8'))) await reader.follow(step)
  assert.deepEqual(reader.causes, ['queue-no-workers', 'consumer-crash-loop', 'broker-down'])
  assert.ok(!fs.existsSync(path.join(clone, 'data')), 'the tutorial leaves its data behind')
  assert.equal(await findObstacle(ports), null)
}

async function findObstacle(ports: readonly number[]): Promise<string | null> {
  if (!(await hasTerminals())) return 'it needs Linux and the program "script"'
  for (const port of ports) if (!(await isPortFree(port))) return `port ${port} is in use`
  return null
}

/** The environment of a new terminal: without StreamBus settings, and without what `npm run` has added. */
function readerEnvironment(): NodeJS.ProcessEnv {
  const unwanted = /^(STREAMBUS_|KAFKA_|BOOTSTRAP$|npm_(?!config_)|npm_config_local_prefix$)/
  const variables = Object.entries(process.env).filter(([name]) => !unwanted.test(name))
  const folders = (process.env['PATH'] ?? '').split(path.delimiter).filter(each => !each.endsWith('node_modules/.bin'))
  return { ...Object.fromEntries(variables), PATH: folders.join(path.delimiter) }
}

async function findings(): Promise<readonly Finding[]> {
  const response = await fetch(`${ADMIN_URL}/api/v1/diagnosis`)
  assert.equal(response.status, 200)
  return ((await response.json()) as { findings: Finding[] }).findings
}

/** The positions, such as "partition 0, offset 3", in the lines that one part of the shop has printed. */
function positionsOf(part: string, { output }: TerminalCommand): string[] {
  return [...output.matchAll(new RegExp(`^${part}: .*\\((partition.*)\\)$`, 'gm'))].map(([, position = '']) => position)
}

class Reader {
  /** The causes of the findings that the page quotes. */
  readonly causes: string[] = []
  readonly #clone: string
  readonly #cleanup: Cleanup
  /** The latest command of each terminal. */
  readonly #terminals = new Map<number, TerminalCommand>()
  #lastCommandMs = 0

  constructor(clone: string, cleanup: Cleanup) {
    this.#clone = clone
    this.#cleanup = cleanup
  }

  follow(step: Step): Promise<void> {
    if (step.kind === 'run') return this.#run(step.terminal, step.command)
    if (step.kind === 'interrupt') return this.#in(step.terminal).interrupt()
    if (step.kind === 'output') return this.#expectOutput(step.terminal, step.lines)
    if (step.kind === 'finding') return this.#expectFinding(step.title, step.evidence)
    return this.#expectAllWell()
  }

  /** The broker logs each cause that it reports, so its terminal shows whether it has named any other. */
  async #expectAllWell(): Promise<void> {
    await eventually(async () => assert.deepEqual(await findings(), []), WAIT_MS_MAX)
    const logged = [...this.#in(1).output.matchAll(/incident (?:opened|updated): .* cause=([a-z-]+) severity/g)]
    assert.deepEqual([...new Set(logged.map(([, cause]) => cause))], this.causes)
  }

  #in(terminal: number): TerminalCommand {
    return this.#terminals.get(terminal) ?? assert.fail(`nothing has run in terminal ${terminal}`)
  }

  async #run(terminal: number, text: string): Promise<void> {
    assert.ok(!this.#terminals.get(terminal)?.isRunning, `terminal ${terminal} is busy, and cannot run "${text}"`)
    const line = text.replace('PID', () => /kill -9 (\d+)/.exec(this.#in(1).output)?.[1] ?? assert.fail('no pid'))
    const command = new TerminalCommand(line, { cwd: this.#clone, env: readerEnvironment() })
    this.#cleanup.add(line, () => command.close())
    this.#terminals.set(terminal, command)
    if (!SERVICE.test(line)) await command.completed()
    else if (terminal === 1) {
      await command.untilPrinted(/Stop +Ctrl-C/)
      assert.doesNotMatch(command.output, /WARN|listens on/)
    }
    if (!QUERY.test(line)) this.#lastCommandMs = performance.now()
  }

  async #expectOutput(terminal: number, lines: readonly string[]): Promise<void> {
    const { command } = this.#in(terminal)
    const check = async (): Promise<void> => {
      for (const line of lines) await this.#in(terminal).untilPrinted(patternOf(line), WAIT_MS_MAX)
    }
    if (!QUERY.test(command)) return check()
    await check().catch(() => eventually(() => this.#run(terminal, command).then(check), WAIT_MS_MAX))
    if (command.endsWith('cluster status')) await this.#expectLeaderReturn(terminal)
  }

  async #expectFinding(title: string, evidence: string): Promise<void> {
    const find = async (): Promise<Finding> => {
      const all = await findings()
      return all.find(each => each.title === title) ?? assert.fail(`no finding "${title}" in ${JSON.stringify(all)}`)
    }
    await eventually(async () => void (await find()), WAIT_MS_MAX)
    const { cause, record, evidence: actual } = await find()
    console.log(
      `tutorial: ${cause}, ${Math.round((performance.now() - this.#lastCommandMs) / 1000)} s after the command`
    )
    assert.match(actual.join(' '), patternOf(evidence))
    this.causes.push(cause)
    if (cause === 'consumer-crash-loop') await this.#expectInvalidRecord(record)
    if (cause === 'broker-down') await this.#expectOrdersBilled()
  }

  /** "Show the record" must open the record that the reader has sent. */
  async #expectInvalidRecord(record: Finding['record']): Promise<void> {
    const { topic, partition, offset } = record ?? assert.fail('the finding names no record')
    await this.#run(
      4,
      `npx --no-install streambus consume ${topic} --partition ${partition} --offset ${offset} --count 1`
    )
    assert.match(this.#in(4).output, /not an order/)
  }

  /** The restarted broker gets its partition back. This second change of leader must not stop billing either. */
  async #expectLeaderReturn(terminal: number): Promise<void> {
    await eventually(async () => {
      await this.#run(terminal, 'npx --no-install streambus topic describe shop-orders')
      assert.match(this.#in(terminal).output, /^ +\d +2 /m)
    }, WAIT_MS_MAX)
    await this.#expectOrdersBilled()
    assert.doesNotMatch(this.#in(2).output, /failed, restarting/)
    const warnings = this.#in(1).output.match(/WARN.*[Bb]roker 2 .*/g)
    assert.equal(
      warnings?.length,
      2,
      `expected one warning each for the fencing and the incident: ${warnings?.join('\n')}`
    )
  }

  /** The shop must accept new orders, and bill every order so far. */
  async #expectOrdersBilled(): Promise<void> {
    const shop = this.#in(2)
    const count = positionsOf('orders', shop).length
    // Six orders in a row reach all partitions.
    await eventually(() => assert.ok(positionsOf('orders', shop).length >= count + 6, shop.output), WAIT_MS_MAX)
    const orders = positionsOf('orders', shop)
    const unbilled = (): string[] => orders.filter(order => !positionsOf('billing', shop).includes(order))
    await eventually(() => assert.deepEqual(unbilled(), []), WAIT_MS_MAX)
  }
}
