// The clock of every expiry: it ignores a forward jump of the wall clock until it has lasted for `confirmMs`.
import type { Clock } from '@streambus/base'

/** A jump is accepted at most `confirmMs / TIME_BUCKETS` late. */
const TIME_BUCKETS = 64
/** How many accepted jumps are remembered. Each restart is one. */
const ACCEPTED_JUMPS_MAX = 64

export interface RetentionClockLimits {
  /** A larger forward jump is accepted only after it has lasted for `confirmMs`. */
  readonly jumpMs: number
  /** How long a forward jump must last to be accepted. With 0, the wall clock is always trusted. */
  readonly confirmMs: number
}

/** The kind of wall-clock jump. `off`: a forward jump across a broker restart, caused by downtime or a wrong clock. */
export type ClockStep = 'forward' | 'backward' | 'off'

export interface RetentionClockReporter {
  /** Called once per jump of more than `jumpMs`, with the actual and the expected wall time. */
  stepped(direction: ClockStep, wallMs: number, expectedMs: number): void
  /** A forward jump has lasted for `confirmMs` or was reverted, so the wall clock is trusted again. */
  trusted(wallMs: number): void
  /** How far this clock is behind the wall clock, at every reading. */
  behind(behindMs: number): void
}

export interface RetentionClockOptions {
  readonly clock: Clock
  /** Maps the local wall time to the cluster's. Default: the identity. */
  readonly agreedMs?: ((wallMs: number) => number) | undefined
  /** For how long at least one broker has been up. Default: unknown. */
  readonly clusterUptimeMs?: (() => number) | undefined
  readonly limits: () => RetentionClockLimits
  /** The clock's state in the broker's previous run; null if unknown. */
  readonly checkpoint: ClockCheckpoint | null
  readonly reporter: RetentionClockReporter
}

/** From the running time `sinceMs` until now, the clock offset was never below `offsetMs`. */
export interface MinimumOffset {
  readonly sinceMs: number
  readonly offsetMs: number
}

export interface ClockCheckpoint {
  /** The last value of `nowMs`. */
  readonly trustedMs: number
  readonly runningMs: number
  /** Not empty, and sorted by both fields. */
  readonly minimumOffsets: readonly MinimumOffset[]
}

/**
 * The clock for computing ages. A wall clock that jumps ahead (a wrong RTC, a mistyped date, a frozen VM) would make
 * everything look old, and correcting the clock does not restore what has expired. So a forward jump is accepted only
 * after it has lasted for `confirmMs` of *running time*: the monotonic time of all of this broker's runs together.
 * Downtime cannot be told from a jump, and is treated as one. A backward jump only keeps data longer, and is accepted
 * at once. Many small jumps count as one large one, because the *clock offset* (wall time minus running time) is
 * compared with its minimum over the last `confirmMs`.
 */
export class RetentionClock {
  readonly #options: RetentionClockOptions
  /** The monotonic time at which the running time was 0. */
  readonly #originMs: number
  /** Sorted by both fields. */
  readonly #minimumOffsets: MinimumOffset[] = []
  #isAhead = false
  /** The trusted difference between wall and running time at the last reading. Null until it is initialized. */
  #acceptedOffsetMs: number | null = null
  /** The actual difference between wall and running time at the last reading. Null before the first reading. */
  #lastOffsetMs: number | null = null
  /** Whether the wall clock is ahead of this clock only by the time for which the broker was down. */
  #isAheadAfterDowntime = false

  constructor(options: RetentionClockOptions) {
    this.#options = options
    const { clock, agreedMs, checkpoint } = options
    this.#originMs = clock.monotonicMs() - (checkpoint?.runningMs ?? 0)
    if (checkpoint !== null) {
      this.#minimumOffsets.push(...checkpoint.minimumOffsets)
      this.#acceptedOffsetMs = checkpoint.trustedMs - checkpoint.runningMs
    }
    // In a cluster, the first reading initializes the clock, because the cluster's time is not known yet.
    else if (agreedMs === undefined) this.#initializeOffset(clock.wallMs())
  }

  /**
   * Whole milliseconds since the Unix epoch. Must be read at least every few minutes, because a jump's duration counts
   * from its first reading.
   */
  nowMs(): number {
    const { clock, limits, reporter, agreedMs = ms => ms } = this.#options
    const { jumpMs, confirmMs } = limits()
    const runningMs = this.#runningMs()
    const localWallMs = clock.wallMs()
    const wallMs = agreedMs(localWallMs)
    const offsetMs = wallMs - runningMs
    const expectedMs = Math.floor((this.#acceptedOffsetMs ?? this.#initializeOffset(offsetMs)) + runningMs)
    this.#recordOffset(offsetMs, runningMs, confirmMs)
    const trustedOffsetMs = this.#trustedOffset(runningMs, confirmMs)
    const wasAhead = this.#isAhead
    this.#isAhead = offsetMs - trustedOffsetMs > jumpMs
    this.#acceptedOffsetMs = this.#isAhead ? trustedOffsetMs : offsetMs
    const nowMs = this.#isAhead ? Math.floor(trustedOffsetMs + runningMs) : wallMs
    const lastOffsetMs = this.#lastOffsetMs
    this.#lastOffsetMs = offsetMs
    const hasJumped = lastOffsetMs !== null && offsetMs - lastOffsetMs > jumpMs
    if (this.#isAhead && !wasAhead) {
      this.#isAheadAfterDowntime = lastOffsetMs === null && this.#options.checkpoint !== null
      reporter.stepped(this.#isAheadAfterDowntime ? 'off' : 'forward', wallMs, expectedMs)
    } else if (this.#isAheadAfterDowntime && hasJumped) {
      this.#isAheadAfterDowntime = false
      reporter.stepped('forward', wallMs, Math.floor(lastOffsetMs + runningMs))
    }
    if (expectedMs - wallMs > jumpMs) reporter.stepped('backward', wallMs, expectedMs)
    else if (wasAhead && !this.#isAhead) reporter.trusted(wallMs)
    reporter.behind(localWallMs - nowMs)
    return nowMs
  }

  /**
   * The age of the wall time `sinceMs` without the cluster's downtime, as far as this broker knows it: from its own
   * running time, and from the cluster's uptime. It may be too low, but never too high. Call `nowMs` shortly before.
   */
  runningMsSince(sinceMs: number): number {
    const minimums = this.#minimumOffsets
    const runningMs = this.#runningMs()
    const period = minimums.find(({ offsetMs }, i) => sinceMs - offsetMs < (minimums[i + 1]?.sinceMs ?? Infinity))
    if (period === undefined || this.#acceptedOffsetMs === null) return 0
    const ownMs = runningMs - Math.max(period.sinceMs, sinceMs - period.offsetMs)
    const trustedAgeMs = this.#acceptedOffsetMs + runningMs - sinceMs
    return Math.max(ownMs, Math.min(trustedAgeMs, this.#options.clusterUptimeMs?.() ?? ownMs))
  }

  /** The delay until a task is due that runs once per `intervalMs` of running time, however short the runs are. */
  msUntilNext(intervalMs: number): number {
    return intervalMs - (Math.floor(this.#runningMs()) % intervalMs)
  }

  checkpoint(): ClockCheckpoint {
    return { trustedMs: this.nowMs(), runningMs: this.#runningMs(), minimumOffsets: [...this.#minimumOffsets] }
  }

  #runningMs(): number {
    return this.#options.clock.monotonicMs() - this.#originMs
  }

  #initializeOffset(offsetMs: number): number {
    this.#minimumOffsets.push({ sinceMs: 0, offsetMs })
    this.#acceptedOffsetMs = offsetMs
    return offsetMs
  }

  #recordOffset(offsetMs: number, runningMs: number, confirmMs: number): void {
    const minimums = this.#minimumOffsets
    let sinceMs = runningMs
    for (let last = minimums.at(-1); last !== undefined && last.offsetMs >= offsetMs; last = minimums.at(-1)) {
      sinceMs = last.sinceMs
      minimums.pop()
    }
    const last = minimums.at(-1)
    // To save memory, a higher minimum soon after the previous entry is skipped. That entry then applies longer.
    if (last === undefined || sinceMs < runningMs || runningMs - last.sinceMs >= confirmMs / TIME_BUCKETS) {
      minimums.push({ sinceMs, offsetMs })
    }
  }

  /** The minimum offset over the last `confirmMs`. Also limits the number of older entries. */
  #trustedOffset(runningMs: number, confirmMs: number): number {
    const minimums = this.#minimumOffsets
    const index = Math.max(
      0,
      minimums.findLastIndex(({ sinceMs }) => sinceMs <= runningMs - confirmMs)
    )
    const { offsetMs } = minimums[index] as MinimumOffset
    if (index > ACCEPTED_JUMPS_MAX) minimums.splice(leastSignificant(minimums.slice(0, index + 1), runningMs), 1)
    return offsetMs
  }
}

/** The index of the inner entry without which `runningMsSince` loses the smallest fraction of an age. */
function leastSignificant(minimums: readonly MinimumOffset[], runningMs: number): number {
  const losses = minimums.map(({ sinceMs, offsetMs }, i) => {
    const before = minimums[i - 1]
    const after = minimums[i + 1]
    if (before === undefined || after === undefined) return Number.POSITIVE_INFINITY
    return Math.min(offsetMs - before.offsetMs, after.sinceMs - before.sinceMs) / (runningMs - sinceMs + 1)
  })
  return losses.indexOf(Math.min(...losses))
}
