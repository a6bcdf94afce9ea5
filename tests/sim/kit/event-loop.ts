// Runs the events of a timeline one by one until a script has ended, and lets all promises settle between two events.
import { setImmediate } from 'node:timers'
import type { Timeline } from './timeline.ts'
import { holds, Violation } from './violation.ts'

/** Node drains microtasks after each immediate, so many simulated events can share one turn of its event loop. */
const EVENTS_PER_TURN = 256
/** More events than this in one millisecond indicate a busy loop. */
const EVENTS_PER_MS_MAX = 50_000

export class EventLoop {
  readonly #timeline: Timeline
  readonly #observers: (() => void)[] = []
  #failure: { readonly error: unknown } | null = null
  #isOver = false
  #suspensionCount = 0
  #latest = { atMs: 0, eventCount: 0 }
  eventCount = 0
  /** The limit on simulated time. A script that exceeds it is waiting for something that never happens. */
  runMsMax = 600_000

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  /** `observe` runs after each event, and may throw. */
  afterEach(observe: () => void): void {
    this.#observers.push(observe)
  }

  /** Fails the run. Only the first failure is reported. */
  fail(error: unknown): void {
    this.#failure ??= { error }
    this.#isOver = true
  }

  /** Stops simulated time until `work` settles, so that real I/O, such as loading a module, takes none of it. */
  suspendUntil(work: Promise<unknown>): void {
    const resume = (): void => void this.#suspensionCount--
    this.#suspensionCount++
    work.then(resume, resume)
  }

  /** An uncaught error would crash a broker, so it fails the run. */
  async run<T>(script: () => Promise<T>): Promise<T> {
    const fail = (error: unknown): void => this.fail(error)
    process.on('unhandledRejection', fail).on('uncaughtException', fail)
    const result = script()
    result.then(() => (this.#isOver = true), fail)
    while (!this.#isOver) {
      for (let count = 0; count < EVENTS_PER_TURN; count++) setImmediate(this.#step)
      await new Promise(resolve => setImmediate(resolve))
    }
    process.off('unhandledRejection', fail).off('uncaughtException', fail)
    if (this.#failure !== null) throw this.#failure.error
    return result
  }

  readonly #step = (): void => {
    if (this.#isOver || this.#suspensionCount > 0) return
    try {
      for (const observe of this.#observers) observe()
      const { nowMs: atMs } = this.#timeline
      if (atMs > this.#latest.atMs) this.#latest = { atMs, eventCount: this.eventCount }
      holds(++this.eventCount < this.#latest.eventCount + EVENTS_PER_MS_MAX, 'BUSY_LOOP', () => 'time stands still')
      if (!this.#timeline.step(this.runMsMax))
        throw new Violation('NOT_HEALED', `the script hangs for ${this.runMsMax} ms`)
    } catch (error) {
      this.fail(error)
    }
  }
}
