// Runs compaction rounds in a worker thread.
import { assert, DiskError } from '@streambus/base'
import { WorkerThread } from '@streambus/base/node'
import type { CleanedGroup, CompactionResult } from '@streambus/storage-log'
import { CompactionFailed, type CompactionJob, type CompactionRunner, type CompactionTasks } from './runner.ts'

export class WorkerRunner implements CompactionRunner {
  readonly #stopFlag = new Int32Array(new SharedArrayBuffer(4))
  readonly #thread = new WorkerThread<CompactionTasks, CleanedGroup>({
    name: 'compaction',
    url: new URL('./worker-main.ts', import.meta.url),
    errorOf: data =>
      data.name === 'DiskError' ? new DiskError(data as unknown as DiskError) : new CompactionFailed(data.message),
    onEvent: group => this.#onGroup?.(group)
  })
  /** The callback of the active round, or null between rounds. */
  #onGroup: CompactionJob['onGroup'] | null = null

  run({ input, bytesPerSecond, onGroup }: CompactionJob): Promise<CompactionResult> {
    assert(this.#onGroup === null, 'compaction rounds run one at a time')
    this.#onGroup = onGroup
    return this.#thread.call('compact', { input, bytesPerSecond, stopFlag: this.#stopFlag }).finally(() => {
      this.#onGroup = null
    })
  }

  /** Cancels the active round, and lets the thread exit once that round has stopped. */
  stop(): void {
    Atomics.store(this.#stopFlag, 0, 1)
    Atomics.notify(this.#stopFlag, 0)
    this.#thread.stop()
  }
}
