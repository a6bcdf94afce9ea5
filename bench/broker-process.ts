// Starts a broker in its own process, as users do, and stops it after the benchmark.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { freePort } from '@streambus/testkit'
import { temporaryDirectory } from './temporary-directory.ts'
import { isServing } from './topics.ts'
import type { Address } from './wire-socket.ts'

const READY_MS_MAX = 120_000
const STOP_MS_MAX = 20_000
/** Linux reports CPU time in clock ticks. */
const MS_PER_TICK = 10
const MAIN = fileURLToPath(new URL('../packages/cli/src/main.ts', import.meta.url))

export interface BrokerProcessOptions {
  /** A command that executes node in its own place, such as one that limits its memory. */
  readonly launcher?: readonly string[]
  /** Options of node itself, such as --cpu-prof. */
  readonly nodeArguments?: readonly string[]
  /** A value of undefined removes the variable. */
  readonly environment?: Readonly<NodeJS.ProcessEnv>
  /** The listener address, if `environment` sets it. Default: a free port. */
  readonly address?: Address
  /** The entry script. Default: the unbundled sources, whose file names appear in CPU profiles. */
  readonly main?: string
  /** An existing data directory, such as that of a killed broker. Default: a new, empty directory. */
  readonly directory?: string
  /** Receives the broker's stdout and stderr. */
  readonly onOutput?: (text: string) => void
}

/** The broker as users start it, in its own process, on free ports and a fresh data directory. */
export class BrokerProcess {
  readonly address: Address
  readonly adminAddress: Address
  readonly directory: string
  /** The `environment` option, kept for starting a replacement broker. */
  readonly environment: Readonly<NodeJS.ProcessEnv>
  /** The time from spawn to the first successful ApiVersions response. */
  readonly readyMs: number
  readonly #child: ChildProcess

  private constructor(
    child: ChildProcess,
    addresses: { kafka: Address; admin: Address },
    started: Pick<BrokerProcess, 'directory' | 'environment' | 'readyMs'>
  ) {
    this.#child = child
    this.address = addresses.kafka
    this.adminAddress = addresses.admin
    this.directory = started.directory
    this.environment = started.environment
    this.readyMs = started.readyMs
  }

  /** Inherits this process's environment, so that any STREAMBUS_* setting can be measured. */
  static async start(options: BrokerProcessOptions = {}): Promise<BrokerProcess> {
    const directory = options.directory ?? temporaryDirectory('broker')
    const address = options.address ?? { host: '127.0.0.1', port: await freePort() }
    const admin = { host: '127.0.0.1', port: await freePort() }
    const env = {
      // A pass deletes its topics to free the disk and the page cache.
      STREAMBUS_DELETE_TOPIC_RETENTION_MS: '0',
      ...process.env,
      STREAMBUS_LISTENERS: `PLAINTEXT://${address.host}:${address.port}`,
      STREAMBUS_ADMIN_LISTENER: `${admin.host}:${admin.port}`,
      STREAMBUS_LOG_DIRS: directory,
      ...options.environment
    }
    const startMs = performance.now()
    const { launcher = [], nodeArguments = [], main = MAIN } = options
    const [command, ...words] = [...launcher, process.execPath, ...nodeArguments, main, 'start']
    const child = spawn(command, words, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    let output = ''
    const note = (chunk: Buffer): void => {
      output = (output + chunk.toString()).slice(-4000)
      options.onOutput?.(chunk.toString())
    }
    child.stdout?.on('data', note)
    child.stderr?.on('data', note)
    try {
      await becomesReady(child, address)
    } catch (error) {
      child.kill('SIGKILL')
      throw new Error(`${(error as Error).message}; it printed:\n${output}`, { cause: error })
    }
    const started = { directory, environment: options.environment ?? {}, readyMs: performance.now() - startMs }
    return new BrokerProcess(child, { kafka: address, admin }, started)
  }

  get pid(): number {
    return this.#child.pid ?? 0
  }

  get isRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null
  }

  rssMib(): number {
    return rssMib(this.pid)
  }

  /** The CPU time that the process has used since it started. */
  cpuMs(): number {
    return cpuMsOf(this.pid)
  }

  /** Shuts the broker down gracefully and removes its data. Throws unless the exit code is 0. */
  async stop(): Promise<void> {
    const exited = once(this.#child, 'exit')
    this.#child.kill('SIGTERM')
    const killer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_MS_MAX)
    const [code] = (await exited) as [number | null]
    clearTimeout(killer)
    fs.rmSync(this.directory, { recursive: true, force: true })
    if (code !== 0) throw new Error(`the broker ended with code ${code} after SIGTERM`)
  }

  /** Kills the process if it is still running, and keeps its data. */
  async kill(): Promise<void> {
    if (!this.isRunning) return
    const exited = once(this.#child, 'exit')
    this.#child.kill('SIGKILL')
    await exited
  }

  /** Kills the process and removes its data. Faster than `stop`, which fsyncs every log. */
  async discard(): Promise<void> {
    await this.kill()
    fs.rmSync(this.directory, { recursive: true, force: true })
  }
}

export function rssMib(pid: number): number {
  const match = /^VmRSS:\s+(\d+) kB/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'latin1'))
  return Math.round(Number(match?.[1] ?? Number.NaN) / 1024)
}

async function becomesReady(child: ChildProcess, address: Address): Promise<void> {
  const deadlineMs = performance.now() + READY_MS_MAX
  while (performance.now() < deadlineMs) {
    if (child.exitCode !== null) throw new Error(`the broker ended with code ${child.exitCode} before it was ready`)
    if (await isServing(address)) return
    await sleep(2)
  }
  throw new Error(`the broker was not ready after ${READY_MS_MAX} ms`)
}

/** The CPU time of a process, or of its child processes that have exited. */
export function cpuMsOf(pid: number, scope: 'self' | 'children' = 'self'): number {
  const fields = fs.readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ').at(-1)?.split(' ') ?? []
  const [userTicks, systemTicks] = fields.slice(scope === 'self' ? 11 : 13)
  return (Number(userTicks) + Number(systemTicks)) * MS_PER_TICK
}
