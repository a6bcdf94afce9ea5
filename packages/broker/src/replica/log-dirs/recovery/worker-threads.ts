// Starts worker threads that check logs after an unclean shutdown, so that the event loop stays responsive.
import { Worker } from 'node:worker_threads'
import type { LogReporter } from '@streambus/storage-log'
import {
  type CheckMessage,
  type CheckOutcome,
  type CheckThreadData,
  LOWERED,
  type LogToCheck,
  NOT_LOWERED
} from './check-protocol.ts'

/** Checks mostly wait for fsync, so two concurrent ones finish sooner than two sequential ones. */
const THREAD_COUNT = 2

export interface CheckHost {
  readonly reporter: LogReporter
  /** Throws if the checkpoint cannot be written. */
  readonly lowerRecoveryPoint: (log: LogToCheck, offset: number) => void
  /** Reports that a further `bytes` of the log's last segment have been checked. */
  readonly onChecked: (log: LogToCheck, bytes: number) => void
  readonly onOutcome: (log: LogToCheck, outcome: CheckOutcome) => void
}

export interface LogChecker {
  /**
   * Resolves when each check has finished or was aborted, and no worker uses a log. A log without an outcome is checked
   * when it is opened.
   */
  check(logs: readonly LogToCheck[], host: CheckHost): Promise<void>
  /** Aborts the unfinished checks. A pending fsync completes first. */
  stop(): void
}

export class CheckThreads implements LogChecker {
  readonly #workers = new Set<Worker>()

  async check(logs: readonly LogToCheck[], host: CheckHost): Promise<void> {
    const pendingLogs = logs.values()
    const count = Math.min(THREAD_COUNT, logs.length)
    await Promise.all(Array.from({ length: count }, () => this.#run(pendingLogs, host)))
  }

  stop(): void {
    for (const worker of this.#workers) void worker.terminate()
  }

  /** Runs one thread, which takes logs from `pendingLogs` until none is left. */
  #run(pendingLogs: Iterator<LogToCheck>, host: CheckHost): Promise<void> {
    const resultFlag = new Int32Array(new SharedArrayBuffer(4))
    const workerData: CheckThreadData = { lowered: resultFlag.buffer }
    const worker = new Worker(new URL('./worker-main.ts', import.meta.url), { workerData, name: 'recovery' })
    this.#workers.add(worker)
    let log: LogToCheck | undefined
    const sendNextLog = (): void => {
      log = pendingLogs.next().value as LogToCheck | undefined
      if (log === undefined) void worker.terminate()
      else worker.postMessage(log)
    }
    worker.on('message', (message: CheckMessage) => {
      if (log === undefined) return
      if (message.kind === 'reporter') forwardReporterCall(host.reporter, message)
      else if (message.kind === 'checked') host.onChecked(log, message.bytes)
      else if (message.kind === 'lower')
        respond(resultFlag, () => host.lowerRecoveryPoint(log as LogToCheck, message.offset))
      else {
        host.onOutcome(log, message.outcome)
        sendNextLog()
      }
    })
    sendNextLog()
    return new Promise(resolve => {
      // The error recurs, with its stack, when the log is opened.
      worker.on('error', () => {})
      worker.on('exit', () => {
        this.#workers.delete(worker)
        resolve()
      })
    })
  }
}

function forwardReporterCall(reporter: LogReporter, { call }: Extract<CheckMessage, { kind: 'reporter' }>): void {
  const method = reporter[call.name] as (...args: readonly unknown[]) => void
  method.apply(reporter, call.args)
}

function respond(resultFlag: Int32Array, lowerCheckpoint: () => void): void {
  let result = NOT_LOWERED
  try {
    lowerCheckpoint()
    result = LOWERED
  } catch {
    // On NOT_LOWERED, the worker fails the check of this log and leaves its files unchanged.
  }
  Atomics.store(resultFlag, 0, result)
  Atomics.notify(resultFlag, 0)
}
