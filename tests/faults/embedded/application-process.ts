// Runs application.js in a process group of its own, and collects its events.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { createInterface } from 'node:readline'
import type { BrokerOptions } from '@streambus/embedded'
import { until } from '../../../tools/wait.ts'

type EventName = 'spawned' | 'ready' | 'added' | 'started' | 'ran' | 'completed' | 'error' | 'stopped'

export interface ApplicationOptions {
  readonly options: BrokerOptions
  /** The application adds jobs with this prefix for as long as it runs. Default: it adds none. */
  readonly jobPrefix?: string
  /** How long each job takes. */
  readonly jobMs?: number
  /** Default: true. */
  readonly hasWorker?: boolean
  readonly nodeArgs?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
}

export class Application {
  readonly pid: number
  /** Resolves when the process has exited and its events are read. Its broker may still be shutting down. */
  readonly exited: Promise<unknown>
  /** What the application and its broker have written to stderr. */
  stderr = ''
  readonly #child: ChildProcess
  readonly #events: (readonly [name: string, detail: string])[] = []

  constructor({ nodeArgs = [], env = {}, ...input }: ApplicationOptions) {
    const args = [...nodeArgs, path.join(import.meta.dirname, 'application.js'), JSON.stringify(input)]
    const child = spawn(process.execPath, args, { detached: true, env: { ...process.env, ...env } })
    const lines = createInterface({ input: child.stdout }).on('line', line => {
      const [, name = '', detail = ''] = /^(\w+) (.*)$/.exec(line) ?? []
      this.#events.push([name, detail])
    })
    child.stderr.on('data', (bytes: Buffer) => void (this.stderr += bytes.toString()))
    this.#child = child
    this.pid = child.pid as number
    this.exited = Promise.all([once(child, 'exit'), once(lines, 'close')])
  }

  get hasExited(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  /** The details of all events with this name so far. */
  all(name: EventName): string[] {
    return this.#events.filter(([each]) => each === name).map(([, detail]) => detail)
  }

  /** Waits for the first event with this name, and returns its detail. */
  async first(name: EventName): Promise<string> {
    await until(() => this.all(name).length > 0 || this.hasExited, `the application prints "${name}"`)
    if (this.hasExited) await this.exited
    const [detail] = this.all(name)
    if (detail === undefined) throw new Error(`the application has exited before "${name}":\n${this.stderr}`)
    return detail
  }

  /** Signals the process group, as a terminal does. Resolves when the application has exited. */
  async signal(signal: NodeJS.Signals): Promise<void> {
    if (!this.hasExited) process.kill(-this.pid, signal)
    await this.exited
  }

  /** Waits until every broker that this application has spawned is gone. */
  brokersExited(): Promise<void> {
    return until(() => !this.all('spawned').some(pid => isRunning(Number(pid))), 'the broker exits')
  }
}

/** A zombie counts as exited, because the first process of a container may never reap it. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return process.platform !== 'linux' || !/\) Z /.test(fs.readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return false
  }
}
