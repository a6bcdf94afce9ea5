// The clock and event loop of one simulated process. Its timers stop when it exits, and wait while it is paused
// or blocked in a system call.
import type { Clock, Timer } from '@streambus/base'
import type { Timeline } from './timeline.ts'

export class ProcessClock implements Clock {
  readonly #timeline: Timeline
  /** The callbacks queued while the process is paused or blocked. Null while it runs. */
  #queuedTurns: (() => void)[] | null = null
  #isPaused = false
  readonly #immediates: (() => void)[] = []
  /** The time on the timeline at which the last blocking call returns. */
  #blockedUntilMs = 0
  #isCatchingUp = false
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

  /** How far the process is ahead of the timeline, because the current turn has made blocking calls. */
  get blockedMs(): number {
    return Math.max(0, this.#blockedUntilMs - this.#timeline.nowMs)
  }

  /** Simulates a blocking call: this process sees `ms` pass at once, and runs no other turn until they have passed. */
  block(ms: number): void {
    if (ms === 0) return
    this.#blockedUntilMs = this.#timeline.nowMs + this.blockedMs + ms
    this.#queuedTurns ??= []
    this.#catchUp()
  }

  /** Runs `run` when the blocking calls so far have returned, even if the process is paused by then. */
  afterBlocking(run: () => void): void {
    this.#timeline.after(this.blockedMs, () => this.isOver || run())
  }

  monotonicMs(): number {
    if (this.slow !== null) this.#timeline.spend(this.slow.lookMs)
    this.#aheadMs += this.msPerReading
    return this.#timeline.nowMs + this.blockedMs + this.#aheadMs
  }

  wallMs(): number {
    return this.#timeline.wallStartMs + this.#timeline.nowMs + this.skewMs
  }

  after(delayMs: number, run: () => void): Timer {
    let isCancelled = false
    const lateMs = delayMs === 0 ? (this.slow?.turnMs ?? 0) : 0
    const timer = this.#timeline.after(this.blockedMs + delayMs + lateMs, () => this.turn(() => isCancelled || run()))
    return {
      cancel() {
        isCancelled = true
        timer.cancel()
      }
    }
  }

  /**
   * Schedules `run` at the current simulated time. A real immediate would run many events later, even after a kill.
   * As in Node, immediates run in the order of their calls.
   */
  nextTurn(run: () => void): void {
    this.#immediates.push(run)
    this.#timeline.after(this.blockedMs, () => this.turn(this.#immediates.shift() as () => void))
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
    if (this.#isCatchingUp) return
    this.#isCatchingUp = true
    this.#timeline.after(this.blockedMs, () => {
      this.#isCatchingUp = false
      if (this.#isPaused || this.isOver) return
      if (this.blockedMs > 0) return this.#catchUp()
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
