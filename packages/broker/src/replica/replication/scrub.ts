// Continuously verifies all replicas, so that corruption is found while another replica can repair it.
import type { Clock, Timer } from '@streambus/base'
import type { Replica } from '../replica.ts'
import type { ScrubReporter } from '../replication-reporter.ts'

/** The bytes that one step verifies, unless a single batch is larger. Each step runs in its own event loop turn. */
const STEP_BYTES = 256 * 1024
/** The maximum fraction of event loop time for verifying replicas. On a slow disk, a pass finishes late instead. */
const BUSY_FRACTION_MAX = 0.1
/** How often the remaining work is measured again, because logs grow and shrink. */
const ESTIMATE_INTERVAL_MS = 60_000
/** A pass over all replicas is paced to take this fraction of `passMs`, because the work is only estimated. */
const PLANNED_FRACTION = 0.95
/** If no partition is replicated, the next search for one waits this long for each partition. */
const SEARCH_PAUSE_MS_PER_PARTITION = 2

export type ScrubbedReplica = Pick<Replica, 'isClosed' | 'isSoleReplica'> & {
  readonly log: Pick<Replica['log'], 'sizeBytes' | 'segmentCount' | 'checkAll'>
  readonly directory: Pick<Replica['directory'], 'isStalled'>
}

export interface ScrubOptions {
  readonly clock: Clock
  readonly partitions: { all(): Iterable<ScrubbedReplica> }
  /** The interval at which `tick` is called. */
  readonly tickMs: number
  /** The time in which a pass should verify every replica [log.scrub.interval.ms]. Default: one step per tick. */
  readonly passMs: () => number | undefined
  readonly reporter: ScrubReporter
}

/** Verifies replicas in small steps: at least one per tick, and more if needed to cover all within `passMs`. */
export class Scrub {
  readonly #options: ScrubOptions
  #pass: ScrubPass | null = null
  #timer: Timer | null = null
  /** The event loop time that steps may still take. A slow step makes it negative, and later ticks repay that. */
  #timeBudgetMs = 0
  #nextSearchMs = Number.NEGATIVE_INFINITY

  constructor(options: ScrubOptions) {
    this.#options = options
  }

  tick(): void {
    const { clock, tickMs, passMs, reporter } = this.#options
    this.stop()
    const nowMs = clock.monotonicMs()
    if (nowMs < this.#nextSearchMs) return
    const pass = (this.#pass ??= new ScrubPass(this.#replicas(), nowMs))
    const intervalMs = passMs() ?? Number.POSITIVE_INFINITY
    const elapsedMs = nowMs - pass.startedMs
    const stepsLeft = pass.stepsLeft(nowMs)
    const ticksLeft = Math.max(1, (intervalMs * PLANNED_FRACTION - elapsedMs) / tickMs)
    reporter.progressed(pass.stepCount / (pass.stepCount + stepsLeft), Math.max(0, elapsedMs - intervalMs))
    this.#timeBudgetMs = Math.min(this.#timeBudgetMs, 0) + tickMs * BUSY_FRACTION_MAX
    this.#run(pass, Math.ceil(stepsLeft / ticksLeft))
  }

  /** Cancels the remaining steps of the current tick. */
  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #run(pass: ScrubPass, stepCount: number): void {
    const { clock, reporter } = this.#options
    if (this.#timeBudgetMs <= 0) return
    const startedMs = clock.monotonicMs()
    const byteCount = pass.step()
    this.#timeBudgetMs -= clock.monotonicMs() - startedMs
    if (byteCount === null) this.#pass = null
    else {
      reporter.verified(byteCount)
      if (stepCount > 1) this.#timer = clock.after(0, () => this.#run(pass, stepCount - 1))
    }
  }

  /**
   * The replicas to verify. Unreplicated partitions are skipped, because they could not be repaired. Progress is not
   * stored, so the first replica depends on the time of day: otherwise a broker that restarts often would never reach
   * the last ones.
   */
  #replicas(): ScrubbedReplica[] {
    const { clock, partitions, passMs } = this.#options
    const all = Array.from(partitions.all())
    const replicas = all.filter(({ isSoleReplica }) => !isSoleReplica)
    if (replicas.length === 0) this.#nextSearchMs = clock.monotonicMs() + all.length * SEARCH_PAUSE_MS_PER_PARTITION
    const intervalMs = passMs() ?? Number.POSITIVE_INFINITY
    const firstIndex = Math.floor(((clock.wallMs() % intervalMs) / intervalMs) * replicas.length)
    return [...replicas.slice(firstIndex), ...replicas.slice(0, firstIndex)]
  }
}

/** One verification pass over the given replicas. Each replica reports the corruption found in its log. */
class ScrubPass {
  readonly startedMs: number
  stepCount = 0
  readonly #replicas: readonly ScrubbedReplica[]
  readonly #steps: Generator<number, void>
  /** The index of the current replica, and the value of `stepCount` when its verification began. */
  #cursor = { index: 0, stepCount: 0 }
  #estimate = { stepCount: 0, atMs: Number.NEGATIVE_INFINITY }

  constructor(replicas: readonly ScrubbedReplica[], nowMs: number) {
    this.#replicas = replicas
    this.startedMs = nowMs
    this.#steps = this.#verifyAll()
  }

  /** Runs one step. Returns the number of verified bytes, or null if the pass is complete. */
  step(): number | null {
    return this.#steps.next().value ?? null
  }

  /** Estimates the number of remaining steps; at least 1. */
  stepsLeft(nowMs: number): number {
    if (nowMs - this.#estimate.atMs >= ESTIMATE_INTERVAL_MS) {
      let { stepCount } = this.#cursor
      for (const { isClosed, log } of this.#replicas.slice(this.#cursor.index)) {
        if (!isClosed) stepCount += Math.floor(log.sizeBytes / STEP_BYTES) + log.segmentCount + 1
      }
      this.#estimate = { stepCount, atMs: nowMs }
    }
    return Math.max(1, this.#estimate.stepCount - this.stepCount)
  }

  *#verifyAll(): Generator<number, void> {
    for (const [index, replica] of this.#replicas.entries()) {
      this.#cursor = { index, stepCount: this.stepCount }
      const { log } = replica
      const checks = log.checkAll(STEP_BYTES)
      for (let isDone = false; !isDone && !replica.isClosed && !replica.isSoleReplica && replica.log === log;) {
        // A read from a stalled disk would block the event loop.
        if (replica.directory.isStalled) {
          yield 0
          continue
        }
        const result = checks.next()
        isDone = result.done === true
        this.stepCount++
        yield result.value ?? 0
      }
    }
  }
}
