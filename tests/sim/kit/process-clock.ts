// The clock and event loop of one simulated process. Its timers stop when it exits, and wait while it is paused.
import type { Clock, Timer } from '@streambus/base'
import type { Timeline } from './timeline.ts'

export class ProcessClock implements Clock {
  readonly #timeline: Timeline
  /** The callbacks queued while the process is paused. Null while it runs. */
  #queuedTurns: (() => void)[] | null = null
  #isPaused = false
  #aheadMs: number
  isOver = false
  /** How far the wall clock is ahead of the true time. */
  skewMs = 0
  /** CPU time that passes for this process between two readings of its clock, so that time-sliced work yields. */
  msPerReading = 0
  /** Simulates overload: each clock reading delays the simulation by `lookMs`, and each turn is `turnMs` late. */
  slow: { readonly lookMs: number; readonly turnMs: number } | null = null

  /** Monotonic time counts from `originMs` of the timeline. */
  constructor(timeline: Timeline, originMs = 0) {
    this.#aheadMs = -originMs
    this.#timeline = timeline
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  monotonicMs(): number {
    if (this.slow !== null) this.#timeline.spend(this.slow.lookMs)
    this.#aheadMs += this.msPerReading
    return this.#timeline.nowMs + this.#aheadMs
  }

  wallMs(): number {
    return this.#timeline.wallStartMs + this.#timeline.nowMs + this.skewMs
  }

  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false
    const lateMs = delayMs === 0 ? (this.slow?.turnMs ?? 0) : 0
    const timer = this.#timeline.after(delayMs + lateMs, () => this.turn(() => isCancelled || run()))
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      }
    }
  }

  /** Schedules `run` at the current simulated time. A real immediate would run many events later, even after a kill. */
  nextTurn(run: () => void): void {
    this.#timeline.after(0, () => this.turn(run))
  }

  /** One turn of the process's event loop. */
  turn(run: () => void): void {
    if (this.isOver) return
    if (this.#queuedTurns === null) run()
    else this.#queuedTurns.push(run)
  }

  pause(): void {
    this.#isPaused = true
    this.#queuedTurns ??= []
  }

  resume(): void {
    this.#isPaused = false
    this.#catchUp()
  }

  /** Runs the queued turns in order, one per event. New turns queue behind them. */
  #catchUp(): void {
    this.#timeline.after(0, () => {
      if (this.#isPaused || this.isOver) return
      const run = this.#queuedTurns?.shift()
      if (run === undefined) {
        this.#queuedTurns = null
        return
      }
      run()
      this.#catchUp()
    })
  }
}
