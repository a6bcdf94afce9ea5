// Isolates suspects, which are jobs that may have crashed their earlier workers. A crash ends every worker of a
// process, so these workers share one instance. The package's README explains the time limits.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/wait'
import type { Delivery } from '../share/partition-locks.ts'

export interface PausableWorker {
  readonly isRunningJobs: boolean
  /** Gives back the jobs that have not started, except a suspect, and acquires none until the matching `resume`. */
  pause(): void
  resume(): void
  runningJobsFinished(): Promise<void>
}

export interface Suspect {
  readonly delivery: Delivery
  /** The caller keeps this worker paused until `run` resolves. */
  readonly worker: PausableWorker
  /** Ends all waiting. */
  readonly signal: AbortSignal
  /** Called once. Runs the job, or gives it back if the signal is aborted, and resolves when that is acknowledged. */
  readonly start: () => Promise<void>
}

export class SuspectIsolation {
  readonly workers = new Set<PausableWorker>()
  readonly #clock: Clock
  #earlierIsolations: Promise<unknown> = Promise.resolve()
  /** The running suspects, including those whose isolation has ended. */
  #runningCount = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Isolates one suspect at a time. Resolves when the isolation ends, which can be before the job does. */
  run(suspect: Suspect): Promise<void> {
    const { signal, start } = suspect
    if (signal.aborted) return start()
    const aborted = new Promise(resolve => signal.addEventListener('abort', resolve))
    const isolation = Promise.race([this.#earlierIsolations, aborted]).then(() =>
      signal.aborted ? start() : this.#isolate(suspect, aborted)
    )
    this.#earlierIsolations = this.#earlierIsolations.then(() => isolation)
    return isolation
  }

  async #isolate({ delivery, worker, signal, start }: Suspect, aborted: Promise<unknown>): Promise<void> {
    const { lockDurationMs, deliveryCountLimit } = delivery.group
    const isLastAttempt = delivery.deliveryCount >= (deliveryCountLimit ?? 0)
    const pausedWorkers = isLastAttempt ? [...this.workers] : [worker]
    for (const each of pausedWorkers) each.pause()
    await this.#waitForAny(
      [Promise.all(pausedWorkers.map(each => each.runningJobsFinished())), aborted],
      lockDurationMs
    )
    const isAlone = !worker.isRunningJobs && this.#runningCount === 0
    // After `isolate`, a crash uses an attempt. Only a suspect that runs alone may lose its last attempt that way.
    if (!signal.aborted && (isAlone || !isLastAttempt)) await Promise.race([delivery.isolate(), aborted])
    this.#runningCount++
    const finished = Promise.race([start(), aborted]).then(() => this.#runningCount--)
    if (isAlone) await this.#waitForAny([finished], lockDurationMs)
    for (const each of pausedWorkers) each.resume()
    if (isAlone && isLastAttempt) await finished
  }

  async #waitForAny(promises: readonly Promise<unknown>[], timeoutMs: number): Promise<void> {
    await waitAtMost(this.#clock, timeoutMs, Promise.race(promises))
  }
}
