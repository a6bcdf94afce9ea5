// Starts, kills and pauses the worker processes of the queue campaign, and reads the events that they have recorded.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { holds } from '../../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import type { Group } from './groups.ts'

export interface WorkerProcessOptions {
  readonly directory: string
  readonly bootstrap: string
  readonly seed: number
  /** Each process has a worker for each group. */
  readonly groups: readonly Group[]
}

export class WorkerProcesses {
  readonly #options: WorkerProcessOptions
  readonly #running = new Map<number, ChildProcess>()
  readonly #eventFiles: string[] = []

  constructor(options: WorkerProcessOptions) {
    this.#options = options
  }

  start(slot: number): void {
    const { directory, bootstrap, seed, groups } = this.#options
    const number = this.#eventFiles.length
    const file = path.join(directory, `worker-${number}.jsonl`)
    fs.writeFileSync(file, '')
    this.#eventFiles.push(file)
    const log = fs.openSync(path.join(directory, `worker-${number}.log`), 'a')
    const args = [bootstrap, file, String((seed + number) >>> 0), JSON.stringify(groups)]
    this.#running.set(
      slot,
      fork(path.join(import.meta.dirname, 'worker-main.ts'), args, { stdio: [0, log, log, 'ipc'] })
    )
    fs.closeSync(log)
  }

  async kill(slot: number): Promise<void> {
    const child = this.#running.get(slot)
    this.#running.delete(slot)
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }

  async killAll(): Promise<void> {
    await Promise.all([...this.#running.keys()].map(slot => this.kill(slot)))
  }

  async pause(slot: number, durationMs: number): Promise<void> {
    const child = this.#running.get(slot)
    child?.kill('SIGSTOP')
    await sleep(durationMs)
    child?.kill('SIGCONT')
  }

  /** Throws Violation if a worker has exited by itself. */
  checkRunning(): void {
    for (const { exitCode, signalCode, spawnargs } of this.#running.values()) {
      const file = spawnargs.find(each => each.endsWith('.jsonl'))
      holds(exitCode === null && signalCode === null, 'WORKER_EXIT', () => `the worker of ${file} has exited`)
    }
  }

  /** Drops a last line that a kill has truncated, because the worker had not yet acted on that event. */
  events(): QueueEvent[] {
    const lines = this.#eventFiles.flatMap(file => fs.readFileSync(file, 'utf8').split('\n').slice(0, -1))
    return lines.map(line => JSON.parse(line) as QueueEvent)
  }
}
