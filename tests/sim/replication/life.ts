// One life of a simulated broker process: what it does dies with it, and waits while it is stopped.
import type { Clock, Timer } from '@streambus/base'
import type { Timeline } from '../timeline.ts'

export class Life implements Clock {
  readonly #timeline: Timeline
  /** Turns of a process that is stopped; null while it runs. */
  #waiting: (() => void)[] | null = null
  #isPaused = false
  #aheadMs = 0
  isOver = false
  /** CPU time that passes for this process between two readings of its clock, so that time-sliced work yields. */
  msPerReading = 0

  constructor(timeline: Timeline) {
    this.#timeline = timeline
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  monotonicMs(): number {
    this.#aheadMs += this.msPerReading
    return this.#timeline.nowMs + this.#aheadMs
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.#timeline.nowMs
  }

  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false
    const timer = this.#timeline.after(delayMs, () => this.turn(() => isCancelled || run()))
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      }
    }
  }

  /** One turn of the process's event loop. */
  turn(run: () => void): void {
    if (this.isOver) return
    if (this.#waiting === null) run()
    else this.#waiting.push(run)
  }

  pause(): void {
    this.#isPaused = true
    this.#waiting ??= []
  }

  resume(): void {
    this.#isPaused = false
    this.#catchUp()
  }

  /** Turn by turn, in their order; what comes meanwhile waits behind them. */
  #catchUp(): void {
    this.#timeline.after(0, () => {
      if (this.#isPaused || this.isOver) return
      const run = this.#waiting?.shift()
      if (run === undefined) {
        this.#waiting = null
        return
      }
      run()
      this.#catchUp()
    })
  }
}
