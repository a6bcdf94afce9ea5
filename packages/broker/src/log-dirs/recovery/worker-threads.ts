// Starts worker threads that check logs after an unclean stop, so that the event loop stays free.
import { Worker } from 'node:worker_threads'
import type { LogProbe } from '@streambus/storage-log'
import {
  type CheckMessage,
  type CheckOutcome,
  type CheckThreadData,
  LOWERED,
  type LogToCheck,
  NOT_LOWERED
} from './check-protocol.ts'

/** Syncs wait for the disk most of the time: two hold up each other less than one after the other would. */
const THREADS = 2

export interface CheckHost {
  readonly probe: LogProbe
  /** Throws when it cannot. */
  readonly lowerRecoveryPoint: (log: LogToCheck, offset: number) => void
  /** `bytes` more of the last segment are checked. */
  readonly onChecked: (log: LogToCheck, bytes: number) => void
  readonly onOutcome: (log: LogToCheck, outcome: CheckOutcome) => void
}

/** Where logs are checked. */
export interface LogChecker {
  /**
   * Resolves when the check of each log has ended or been given up, and nothing touches a log any more. Whoever opens a
   * log without an outcome checks it himself.
   */
  check(logs: readonly LogToCheck[], host: CheckHost): Promise<void>
  /** Gives up what has not ended. A sync under way must end first. */
  stop(): void
}

export class CheckThreads implements LogChecker {
  readonly #workers = new Set<Worker>()

  async check(logs: readonly LogToCheck[], host: CheckHost): Promise<void> {
    const waiting = logs.values()
    const count = Math.min(THREADS, logs.length)
    await Promise.all(Array.from({ length: count }, () => this.#run(waiting, host)))
  }

  stop(): void {
    for (const worker of this.#workers) void worker.terminate()
  }

  /** One thread, which takes the next log when it has done one. */
  #run(waiting: Iterator<LogToCheck>, host: CheckHost): Promise<void> {
    const lowered = new Int32Array(new SharedArrayBuffer(4))
    const workerData: CheckThreadData = { lowered: lowered.buffer }
    const worker = new Worker(new URL('./worker-main.ts', import.meta.url), { workerData, name: 'recovery' })
    this.#workers.add(worker)
    let log: LogToCheck | undefined
    const next = (): void => {
      log = waiting.next().value as LogToCheck | undefined
      if (log === undefined) void worker.terminate()
      else worker.postMessage(log)
    }
    worker.on('message', (message: CheckMessage) => {
      if (log === undefined) return
      if (message.kind === 'probe') tell(host.probe, message)
      else if (message.kind === 'checked') host.onChecked(log, message.bytes)
      else if (message.kind === 'lower')
        answer(lowered, () => host.lowerRecoveryPoint(log as LogToCheck, message.offset))
      else {
        host.onOutcome(log, message.outcome)
        next()
      }
    })
    next()
    return new Promise(resolve => {
      // What has failed there fails again, with its stack, when the log is opened.
      worker.on('error', () => {})
      worker.on('exit', () => {
        this.#workers.delete(worker)
        resolve()
      })
    })
  }
}

function tell(probe: LogProbe, { call }: Extract<CheckMessage, { kind: 'probe' }>): void {
  const method = probe[call.name] as (...args: readonly unknown[]) => void
  method.apply(probe, call.args)
}

function answer(lowered: Int32Array, lower: () => void): void {
  let result = NOT_LOWERED
  try {
    lower()
    result = LOWERED
  } catch {
    // The thread gives up the log with an error of its own, and leaves its files as they are.
  }
  Atomics.store(lowered, 0, result)
  Atomics.notify(lowered, 0)
}
