// The clock that retention uses: it ignores a forward jump of the wall clock until it has lasted for `confirmMs`.
import { type Clock, type Disk, type DiskWork, readWhole, replaceWhole } from '@streambus/base'
import type { BackgroundWriter } from '@streambus/storage-log'

/** A jump is accepted at most `confirmMs / TIME_BUCKETS` late. */
const TIME_BUCKETS = 64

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
  readonly limits: () => RetentionClockLimits
  /** This clock's last value in the broker's previous run; null if unknown. */
  readonly lastTrustedMs: number | null
  readonly reporter: RetentionClockReporter
}

/** From `sinceMs` (monotonic) until now, wall − monotonic was never below `offsetMs`. */
interface MinimumOffset {
  sinceMs: number
  offsetMs: number
}

/**
 * The clock for computing the age of records. A wall clock that jumps ahead (a wrong RTC, a mistyped date, a frozen VM)
 * would make every segment look old, and correcting the clock does not restore what retention deleted. So a forward
 * jump is accepted only after it has lasted for `confirmMs` of monotonic time. A backward jump only keeps records
 * longer and is accepted at once. Many small jumps count as one large one, because the clock offset (wall minus
 * monotonic time) is compared with its minimum over the last `confirmMs`.
 */
export class RetentionClock {
  readonly #options: RetentionClockOptions
  /**
   * The minimum clock offsets, sorted by both fields. The first is the trusted one. At most TIME_BUCKETS + 2 entries.
   */
  readonly #minimumOffsets: MinimumOffset[] = []
  #isAhead = false
  /** The trusted difference between wall and monotonic time at the last reading. Null until it is initialized. */
  #acceptedOffsetMs: number | null = null
  /** The actual difference between wall and monotonic time at the last reading. Null before the first reading. */
  #lastOffsetMs: number | null = null
  /** Whether the wall clock is ahead of this clock only by the time for which the broker was down. */
  #isAheadAfterDowntime = false

  constructor(options: RetentionClockOptions) {
    this.#options = options
    const { clock, agreedMs, lastTrustedMs } = options
    // Continue from the last trusted time, because downtime cannot be told from a clock jump while the broker was down.
    const initialMs = lastTrustedMs ?? (agreedMs === undefined ? clock.wallMs() : null)
    // `initialMs` is null while the cluster's time is not known.
    if (initialMs !== null) this.#initializeOffset(initialMs - clock.monotonicMs())
  }

  /**
   * Whole milliseconds since the Unix epoch. Must be read at least every few minutes, because a jump's duration counts
   * from its first reading.
   */
  nowMs(): number {
    const { clock, limits, reporter, agreedMs = ms => ms } = this.#options
    const { jumpMs, confirmMs } = limits()
    const monotonicMs = clock.monotonicMs()
    const localWallMs = clock.wallMs()
    const wallMs = agreedMs(localWallMs)
    const offsetMs = wallMs - monotonicMs
    const expectedMs = Math.floor((this.#acceptedOffsetMs ?? this.#initializeOffset(offsetMs)) + monotonicMs)
    this.#recordOffset(offsetMs, monotonicMs, confirmMs)
    const trustedOffsetMs = this.#minimumOffsets[0]?.offsetMs ?? offsetMs
    const wasAhead = this.#isAhead
    this.#isAhead = offsetMs - trustedOffsetMs > jumpMs
    this.#acceptedOffsetMs = this.#isAhead ? trustedOffsetMs : offsetMs
    const nowMs = this.#isAhead ? Math.floor(trustedOffsetMs + monotonicMs) : wallMs
    const lastOffsetMs = this.#lastOffsetMs
    this.#lastOffsetMs = offsetMs
    const hasJumped = lastOffsetMs !== null && offsetMs - lastOffsetMs > jumpMs
    if (this.#isAhead && !wasAhead) {
      this.#isAheadAfterDowntime = lastOffsetMs === null && this.#options.lastTrustedMs !== null
      reporter.stepped(this.#isAheadAfterDowntime ? 'off' : 'forward', wallMs, expectedMs)
    } else if (this.#isAheadAfterDowntime && hasJumped) {
      this.#isAheadAfterDowntime = false
      reporter.stepped('forward', wallMs, Math.floor(lastOffsetMs + monotonicMs))
    }
    if (expectedMs - wallMs > jumpMs) reporter.stepped('backward', wallMs, expectedMs)
    else if (wasAhead && !this.#isAhead) reporter.trusted(wallMs)
    reporter.behind(localWallMs - nowMs)
    return nowMs
  }

  #initializeOffset(offsetMs: number): number {
    this.#minimumOffsets.push({ sinceMs: Number.NEGATIVE_INFINITY, offsetMs })
    this.#acceptedOffsetMs = offsetMs
    return offsetMs
  }

  #recordOffset(offsetMs: number, monotonicMs: number, confirmMs: number): void {
    const minimums = this.#minimumOffsets
    let sinceMs = monotonicMs
    for (let last = minimums.at(-1); last !== undefined && last.offsetMs >= offsetMs; last = minimums.at(-1)) {
      sinceMs = last.sinceMs
      minimums.pop()
    }
    const last = minimums.at(-1)
    // To save memory, a higher minimum soon after the previous entry is skipped. That entry then applies longer.
    if (last === undefined || sinceMs < monotonicMs || monotonicMs - last.sinceMs >= confirmMs / TIME_BUCKETS) {
      minimums.push({ sinceMs, offsetMs })
    }
    for (let next = minimums[1]; next !== undefined && next.sinceMs <= monotonicMs - confirmMs; next = minimums[1])
      minimums.shift()
  }
}

const CHECKPOINT_FILE = 'retention-clock-checkpoint'
const CHECKPOINT_VERSION = '0'

/** The latest trusted time in any log directory; null if none has one. */
export function readTrustedTime(disk: Disk, logDirectories: readonly string[]): number | null {
  let latestMs: number | null = null
  for (const directory of logDirectories) {
    const path = `${directory}/${CHECKPOINT_FILE}`
    if (!disk.exists(path)) continue
    // A corrupt file is ignored: it only guards against a clock that is wrong at startup.
    const text = /^0\n(\d{1,15})\n$/.exec(readWhole(disk, path).toString('utf8'))?.[1]
    if (text !== undefined) latestMs = Math.max(latestMs ?? 0, Number(text))
  }
  return latestMs
}

/**
 * Saves the last time that the retention clock trusted, so that it survives a restart. The file is durable on return.
 * Throws DiskError.
 */
export function writeTrustedTime(disk: Disk, logDirectory: string, trustedMs: number): void {
  replaceWhole(disk, `${logDirectory}/${CHECKPOINT_FILE}`, encodeTrustedTime(trustedMs))
}

/** The asynchronous form of `writeTrustedTime`. */
export function storeTrustedTime(writer: BackgroundWriter, logDirectory: string, trustedMs: number): DiskWork {
  return writer.replace(`${logDirectory}/${CHECKPOINT_FILE}`, encodeTrustedTime(trustedMs))
}

function encodeTrustedTime(trustedMs: number): Buffer {
  return Buffer.from(`${CHECKPOINT_VERSION}\n${trustedMs}\n`)
}
