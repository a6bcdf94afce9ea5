// Runs compaction rounds in one long-lived worker thread.
import { Worker } from 'node:worker_threads'
import { assert, DiskError } from '@streambus/base'
import type { CompactionResult } from '@streambus/storage-log'
import {
  CompactionFailed,
  type CompactionJob,
  type CompactionRunner,
  type WorkerJob,
  type WorkerMessage
} from './runner.ts'

interface ActiveRound extends PromiseWithResolvers<CompactionResult> {
  readonly onGroup: CompactionJob['onGroup']
  readonly stop: Int32Array
}

/**
 * The first round starts the thread, so a broker that never compacts has none, and all later rounds reuse it. A thread
 * that loads TypeScript instantiates Node's WebAssembly type stripper, and starting and ending thousands of such
 * threads crashes V8 with SIGSEGV.
 */
export class WorkerRunner implements CompactionRunner {
  #worker: Worker | null = null
  #round: ActiveRound | null = null

  run({ input, bytesPerSecond, onGroup }: CompactionJob): Promise<CompactionResult> {
    assert(this.#round === null, 'compaction rounds run one at a time')
    const job: WorkerJob = { input, bytesPerSecond, stop: new SharedArrayBuffer(4) }
    const worker = (this.#worker ??= this.#startWorker())
    worker.postMessage(job)
    worker.ref()
    this.#round = { ...Promise.withResolvers<CompactionResult>(), onGroup, stop: new Int32Array(job.stop) }
    return this.#round.promise
  }

  /** Cancels the active round, and lets the thread exit once that round has stopped. */
  stop(): void {
    if (this.#round !== null) {
      Atomics.store(this.#round.stop, 0, 1)
      Atomics.notify(this.#round.stop, 0)
    }
    this.#worker?.postMessage(null)
  }

  #startWorker(): Worker {
    const worker = new Worker(new URL('./worker-main.ts', import.meta.url), { name: 'compaction' })
    const onWorkerLost = (reason: string): void => {
      if (this.#worker !== worker) return
      this.#finishRound()?.reject(new CompactionFailed(`the compaction thread ${reason}`))
      this.#worker = null
    }
    worker.on('message', (message: WorkerMessage) => this.#onMessage(message))
    worker.on('error', error => onWorkerLost(`failed: ${String(error)}`))
    worker.on('exit', code => onWorkerLost(`exited with code ${code}`))
    return worker
  }

  #onMessage(message: WorkerMessage): void {
    if (message.kind === 'group') this.#round?.onGroup(message.group)
    else if (message.kind === 'result') this.#finishRound()?.resolve(message.result)
    else if (message.kind === 'disk-error') this.#finishRound()?.reject(new DiskError(message.error))
    else this.#finishRound()?.reject(new CompactionFailed(message.message))
  }

  /** Clears and returns the active round, and unrefs the worker so that it does not keep the process alive. */
  #finishRound(): ActiveRound | null {
    const round = this.#round
    this.#round = null
    this.#worker?.unref()
    return round
  }
}
