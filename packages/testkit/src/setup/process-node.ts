// A test broker that runs in a child process.

import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { nodeClock } from '@streambus/base/node'
import { waitAtMost } from '@streambus/base/scheduling'
import type { Addresses } from '@streambus/broker'
import type { AgentCommands } from '../agent/agent.ts'
import type { ChildCommands, ChildHost } from '../agent/child.ts'
import { openChannel } from '../rig/channel.ts'
import { environmentOf, type SettingValues } from '../setting-values.ts'
import type { BrokerNode, NodeOptions } from './broker-node.ts'
import { forwardLine } from './logger.ts'
import type { ProcessOptions } from './options.ts'
import { reapOnExit } from './reaper.ts'
import { configuredAddresses, type Settings, withBoundPorts } from './settings.ts'

const CHILD_SCRIPT = fileURLToPath(new URL('../agent/child-main.js', import.meta.url))
const READY_MS_MAX = 120_000
const STOP_MS_MAX = 20_000
/** How long to wait for output after an exit. A child of the launcher command may keep the pipes open. */
const OUTPUT_MS_MAX = 1_000
const OUTPUT_CHARACTERS_MAX = 64 * 1024
const READY_LINE = 'streambus ready'

/**
 * Selects the `streambus` executable for one start, such as that of an earlier release, and the settings to give it.
 * Such a broker has no agent, so the test can only start, stop, pause and kill it.
 */
export type SelectExecutable = (defaults: Settings) => { readonly executable: string; readonly settings: SettingValues }

type ProcessNodeOptions = NodeOptions & ProcessOptions & { readonly selectExecutable?: SelectExecutable | undefined }

interface BrokerProcess {
  readonly child: ChildProcess
  readonly commands: ChildCommands
  /** Resolves with the exit code after all output is read, or with null if a signal killed the process. */
  readonly exited: Promise<number | null>
  state: 'starting' | 'ready' | 'stopping'
  isPaused: boolean
}

export class ProcessNode implements BrokerNode {
  addresses: Addresses | null = null
  fatal: Error | null = null
  /** The tail of stdout and stderr. */
  output = ''
  readonly #options: ProcessNodeOptions
  #settings: Settings
  #run: BrokerProcess | null = null

  constructor(options: ProcessNodeOptions) {
    this.#options = options
    this.#settings = options.settings
  }

  get isRunning(): boolean {
    const child = this.#run?.child
    return child?.pid !== undefined && child.exitCode === null && child.signalCode === null
  }

  get isPaused(): boolean {
    return this.isRunning && this.#currentRun.isPaused
  }

  get agent(): AgentCommands | null {
    if (this.#options.selectExecutable !== undefined) return null
    return this.isRunning && !this.isPaused && this.#currentRun.state === 'ready' ? this.#currentRun.commands : null
  }

  get pid(): number {
    return this.#currentRun.child.pid as number
  }

  get #currentRun(): BrokerProcess {
    if (this.#run === null || !this.isRunning) throw new Error('the broker is not running')
    return this.#run
  }

  async start(): Promise<void> {
    if (this.isRunning) throw new Error('the broker is already running')
    if (this.#options.memory && this.addresses !== null) {
      throw new Error('the data was in the memory of the process that exited: start the broker without `memory`')
    }
    const child = this.#spawn()
    const started = async (addresses: Addresses): Promise<void> => {
      this.addresses = addresses
      this.#settings = withBoundPorts(this.#settings, addresses)
    }
    const host: ChildHost = Object.assign(Object.create(this.#options.rig.host) as ChildHost, { started })
    const run: BrokerProcess = {
      child,
      commands: openChannel(child, host),
      exited: exitOf(child),
      state: 'starting',
      isPaused: false
    }
    this.#run = run
    this.fatal = null
    const problem = await startProblem(run)
    if (problem !== null) {
      await this.kill()
      throw new Error(`the broker ${problem}; its output:\n${this.output}`)
    }
    run.state = 'ready'
    // Only an agent reports the bound addresses.
    this.addresses ??= configuredAddresses(this.#settings)
    void run.exited.then(code => this.#onExit(run, code))
  }

  pause(): void {
    if (process.platform === 'win32') throw new Error('a broker cannot be paused on Windows, which has no SIGSTOP')
    process.kill(this.pid, 'SIGSTOP')
    this.#currentRun.isPaused = true
  }

  resume(): void {
    if (process.platform !== 'win32') process.kill(this.pid, 'SIGCONT')
    this.#currentRun.isPaused = false
  }

  /** Throws with the exit status and the output if the process has exited. */
  throwIfExited(): void {
    if (this.isRunning) return
    const { exitCode, signalCode } = this.#run?.child ?? {}
    const remedy = 'call start() again to restart it'
    throw new Error(`the broker has exited with ${exitCode ?? signalCode}: ${remedy}; its output:\n${this.output}`)
  }

  async kill(): Promise<void> {
    if (this.isRunning) {
      this.#currentRun.state = 'stopping'
      this.#currentRun.child.kill('SIGKILL')
    }
    await this.#run?.exited
  }

  /** Throws if the exit code is not 0. */
  async stop(): Promise<void> {
    if (!this.isRunning) return this.kill()
    const code = await this.terminate()
    if (code !== 0)
      throw new Error(`the broker exited with ${code ?? 'a signal'} after SIGTERM; its output:\n${this.output}`)
  }

  /** Graceful shutdown. Resolves with the exit code; null if the process had to be killed. */
  async terminate(): Promise<number | null> {
    const run = this.#currentRun
    if (run.isPaused) this.resume()
    // Request the shutdown only once, because a second request would make the broker exit immediately.
    if (run.state !== 'stopping') {
      if (process.platform === 'win32') run.commands.shutDown().catch(() => {})
      else run.child.kill('SIGTERM')
    }
    run.state = 'stopping'
    const killTimer = nodeClock.after(STOP_MS_MAX, () => run.child.kill('SIGKILL'))
    return run.exited.finally(() => killTimer.cancel())
  }

  #spawn(): ChildProcess {
    const { launcher = [], nodeArguments = [], descriptorsMax: limit, memory, logger, onOutput } = this.#options
    const { executable, settings = this.#settings } = this.#options.selectExecutable?.(this.#settings) ?? {}
    const script = executable === undefined ? [CHILD_SCRIPT, ...(memory ? ['--memory'] : [])] : [executable, 'start']
    const node = [...launcher, process.execPath, ...nodeArguments, ...script]
    const [command, ...args] = limit === undefined ? node : ['sh', '-c', `ulimit -n ${limit}; exec "$@"`, 'sh', ...node]
    const child = spawn(command as string, args, {
      env: { ...inheritedEnvironment(), ...this.#options.environment, ...environmentOf(settings) },
      stdio: ['ignore', 'pipe', 'pipe', executable === undefined ? 'ipc' : 'ignore'],
      serialization: 'advanced',
      windowsHide: true
    })
    // Kill the child if this process dies. On Windows the job object already does that, and a second kill could hit
    // another process that has reused the pid.
    if (child.pid !== undefined && process.platform !== 'win32') child.once('exit', reapOnExit(child.pid))
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => {
        this.output = (this.output + text).slice(-OUTPUT_CHARACTERS_MAX)
        onOutput?.(text)
      })
    }
    if (logger !== undefined) createInterface(child.stderr as Readable).on('line', line => forwardLine(logger, line))
    return child
  }

  /** Calls `onFatal` after a crash, but not after an external signal or exit code 0 (the broker left its cluster). */
  #onExit({ state, child }: BrokerProcess, code: number | null): void {
    const hasCrashed = code === null ? /ABRT|SEGV|BUS|ILL|TRAP/.test(child.signalCode ?? '') : code !== 0
    if (state !== 'ready' || !hasCrashed) return
    const error = new Error(`the broker exited with ${code ?? child.signalCode}; its output:\n${this.output}`)
    if (this.#run?.child === child) this.fatal = error
    this.#options.onFatal(error)
  }
}

function exitOf(child: ChildProcess): Promise<number | null> {
  return new Promise(resolve => {
    child.once('close', resolve).once('exit', code => {
      const timer = nodeClock.after(OUTPUT_MS_MAX, () => resolve(code))
      child.once('close', () => timer.cancel())
    })
  })
}

/** Resolves with the reason why startup failed, or with null once the broker has printed its ready line. */
async function startProblem({ child, exited }: BrokerProcess): Promise<string | null> {
  const { promise, resolve } = Promise.withResolvers<string | null>()
  void exited.then(code => resolve(`exited with code ${code} before it was ready`))
  child.on('error', error => resolve(`could not be spawned: ${error.message}`))
  let tail = ''
  const onData = (text: string): void => {
    tail = tail.slice(-READY_LINE.length) + text
    if (tail.includes(READY_LINE)) resolve(null)
  }
  child.stdout?.on('data', onData)
  return waitAtMost(nodeClock, READY_MS_MAX, promise, () => 'was not ready in time').finally(() => {
    child.stdout?.off('data', onData)
  })
}

/** This process's environment without STREAMBUS_* variables, which must not reach the broker under test. */
function inheritedEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('STREAMBUS_')))
}
