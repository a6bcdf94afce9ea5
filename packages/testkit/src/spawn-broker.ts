// Runs a broker in a process of its own, which tests can kill and restart on the same data.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { AgentCommands } from './agent/agent.ts'
import { Controls } from './controls.ts'
import { freePort } from './free-port.ts'
import { openChannel } from './rig/channel.ts'
import { Rig } from './rig/rig.ts'
import { environmentOf, type SettingValues } from './setting-values.ts'
import { type TempDir, tempDir } from './temp-dir.ts'

const MAIN = fileURLToPath(new URL('./agent/child-main.ts', import.meta.url))
const READY_MS_MAX = 120_000
const STOP_MS_MAX = 20_000
const OUTPUT_CHARACTERS_MAX = 64 * 1024

export interface SpawnOptions {
  /** Settings by their Kafka names; they reach the broker as environment variables. */
  readonly config?: SettingValues
  /** A resource file, which every start applies. Its replication factors are lowered to 1. */
  readonly apply?: string
  /** Kept on `stop`. Default: a temporary directory, removed on `stop`. */
  readonly dataDir?: string
  /** Soft and hard limit of file descriptors, as `ulimit -n`. Default: inherited. */
  readonly descriptorsMax?: number
  /** Node options, such as --max-old-space-size=200. */
  readonly nodeArguments?: readonly string[]
  /** Additional environment variables, such as LD_PRELOAD. */
  readonly environment?: Readonly<Record<string, string>>
  /** Where it listens. Default: 127.0.0.1. */
  readonly host?: string
  /** A wrapper command that executes the broker, such as `nsenter`, with its arguments. */
  readonly launcher?: readonly string[]
  /** Receives all output as it arrives; `output` keeps only the tail. */
  readonly onOutput?: (text: string) => void
  /** @internal The cluster that this broker belongs to. */
  readonly rig?: Rig
}

/** The broker as users run it, in a process of its own that can be killed and started again on its data and ports. */
export class SpawnedBroker extends Controls {
  readonly bootstrap: string
  readonly adminUrl: string
  readonly dataDir: string
  readonly #options: SpawnOptions
  readonly #temporary: TempDir | null
  readonly #environment: Readonly<Record<string, string>>
  #child: ChildProcess | null = null
  #output = ''
  #agent: AgentCommands | null = null
  #isPaused = false

  private constructor(options: SpawnOptions, ports: { readonly kafka: number; readonly admin: number }) {
    super(options.rig ?? new Rig())
    if (options.rig === undefined) this.rig.nodes.push(this)
    this.#options = options
    this.#temporary = options.dataDir === undefined ? tempDir('broker') : null
    this.dataDir = options.dataDir ?? (this.#temporary as TempDir).path
    const { host = '127.0.0.1' } = options
    this.bootstrap = `${host}:${ports.kafka}`
    this.adminUrl = `http://${host}:${ports.admin}`
    this.#environment = {
      ...environmentOf({
        listeners: `PLAINTEXT://${this.bootstrap}`,
        'admin.listener': `${host}:${ports.admin}`,
        // The admin port serves it, too.
        'schema.registry.listener': 'none',
        // Clusters enable this explicitly.
        'cluster.listener': 'none',
        'log.dirs': this.dataDir,
        // Tests need fresh metrics on every scrape.
        'metrics.cache.ms': '0'
      }),
      ...environmentOf(options.config ?? {})
    }
  }

  /** Resolves when the broker is ready. Throws with its output if it exits first or takes over 2 min. */
  static async start(options: SpawnOptions = {}): Promise<SpawnedBroker> {
    const broker = new SpawnedBroker(options, { kafka: await freePort(), admin: await freePort() })
    await broker.start()
    return broker
  }

  /** @internal */
  get agent(): AgentCommands | null {
    return this.isRunning && !this.#isPaused ? this.#agent : null
  }

  get pid(): number {
    if (this.#child?.pid === undefined) throw new Error('the broker is not running')
    return this.#child.pid
  }

  get isRunning(): boolean {
    return this.#child !== null && this.#child.exitCode === null && this.#child.signalCode === null
  }

  /** The tail of stdout and stderr. */
  get output(): string {
    return this.#output
  }

  /** Resident memory, bytes; Linux only. */
  get residentBytes(): number {
    const status = fs.readFileSync(`/proc/${this.pid}/status`, 'latin1')
    return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1] ?? Number.NaN) * 1024
  }

  /** Starts it again on the same data and ports; it must not be running. */
  async start(): Promise<void> {
    if (this.isRunning) throw new Error('the broker is already running')
    const { launcher = [], nodeArguments = [], apply } = this.#options
    const node = [...launcher, process.execPath, ...nodeArguments, MAIN, ...(apply === undefined ? [] : [apply])]
    const limit = this.#options.descriptorsMax
    const [command, ...rest] = limit === undefined ? node : ['sh', '-c', `ulimit -n ${limit}; exec "$@"`, 'sh', ...node]
    const child = spawn(command as string, rest, {
      env: { ...foreignEnvironment(), ...this.#options.environment, ...this.#environment },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      serialization: 'advanced'
    })
    this.#child = child
    this.#agent = null
    this.#isPaused = false
    const agent = openChannel<AgentCommands>(child, this.rig.host)
    const note = (chunk: Buffer): void => {
      const text = chunk.toString()
      this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS_MAX)
      this.#options.onOutput?.(text)
    }
    child.stderr?.on('data', note)
    child.stdout?.on('data', note)
    await this.#ready(child)
    this.#agent = agent
  }

  /** Freezes the process and leaves its connections open, like a hung machine. `kill` still works. */
  pause(): void {
    process.kill(this.pid, 'SIGSTOP')
    this.#isPaused = true
  }

  /** After `pause`. */
  resume(): void {
    process.kill(this.pid, 'SIGCONT')
    this.#isPaused = false
  }

  /** kill −9: the page cache survives, nothing else does. Waits until the process is gone. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL')
  }

  /** Graceful shutdown. Returns the exit code; null if the process had to be killed. */
  async terminate(): Promise<number | null> {
    return this.#end('SIGTERM')
  }

  /** `terminate`, and removes the data unless the directory was given. Throws when the exit code is not 0. */
  async stop(): Promise<void> {
    const code = this.isRunning ? await this.terminate() : 0
    this.#temporary?.remove()
    if (code !== 0)
      throw new Error(`the broker exited with ${code ?? 'a signal'} after SIGTERM; its output:\n${this.#output}`)
  }

  async #ready(child: ChildProcess): Promise<void> {
    const failed = new AbortController()
    const late = setTimeout(() => failed.abort(new Error('was not ready in time')), READY_MS_MAX)
    child.once('exit', code => failed.abort(new Error(`exited with code ${code} before it was ready`)))
    child.once('error', error => failed.abort(error))
    try {
      // The one line on standard output says that it is ready; the log goes to standard error.
      await once(child.stdout as NodeJS.ReadableStream, 'data', { signal: failed.signal })
    } catch (error) {
      child.kill('SIGKILL')
      const reason = failed.signal.reason as Error | undefined
      throw new Error(`the broker ${reason?.message ?? ''}; its output:\n${this.#output}`, { cause: error })
    } finally {
      clearTimeout(late)
    }
  }

  async #end(signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#child
    if (child === null || !this.isRunning) throw new Error('the broker is not running')
    const exited = once(child, 'exit') as Promise<[number | null]>
    child.kill(signal)
    const killer = setTimeout(() => child.kill('SIGKILL'), STOP_MS_MAX)
    const [code] = await exited
    clearTimeout(killer)
    this.#child = null
    return code
  }
}

/** Without our own variables: settings of the test run must not reach the broker under test. */
function foreignEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('STREAMBUS_')))
}
