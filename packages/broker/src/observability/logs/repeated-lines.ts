// Rate-limits log lines that clients or lasting failures can repeat, and reports how many were suppressed.
import type { Clock, Timer } from '@streambus/base'
import type { Log, LogFields, LogLevel } from './log.ts'

/** The limit for each call site, so that no client can fill the disk with log lines. */
const LINES_PER_SECOND = 10
const SECOND_MS = 1_000
const REMIND_MS = 60_000
const REMINDERS_MAX = 1_000

export interface RepeatedLine {
  readonly log: Log
  readonly level: LogLevel
  readonly message: string
  readonly fields?: LogFields
}

/**
 * The first word of a key identifies the call site. Each call site writes at most ten lines a second, followed by one
 * line with the number of suppressed lines.
 */
export class RepeatedLines {
  readonly #clock: Clock
  readonly #onSuppressed: () => void
  readonly #remindersMax: number
  /** This map stays small, because the first word of a key never comes from a client. */
  readonly #callSites = new Map<string, CallSite>()
  readonly #reminders = new Map<string, Reminder>()

  constructor(clock: Clock, onSuppressed: () => void = () => {}, remindersMax = REMINDERS_MAX) {
    this.#clock = clock
    this.#onSuppressed = onSuppressed
    this.#remindersMax = remindersMax
  }

  /** Logs a single event, such as a failed request or a closed connection. */
  write(key: string, line: RepeatedLine): void {
    if (!line.log.isEnabled(line.level)) return
    this.#callSiteOf(key).write(line)
  }

  /**
   * Logs a lasting condition, such as a full disk, once a minute per key, with the number of suppressed lines. Keys may
   * contain client input, because only a limited number of keys is remembered. Returns false if the level is disabled
   * or the key was logged within the last minute.
   */
  remind(key: string, line: RepeatedLine): boolean {
    if (!line.log.isEnabled(line.level)) return false
    const nowMs = this.#clock.monotonicMs()
    const reminder = this.#reminders.get(key)
    if (reminder !== undefined && nowMs < reminder.untilMs) {
      reminder.suppressed++
      this.#onSuppressed()
      return false
    }
    const suppressed = reminder?.suppressed ?? 0
    this.#callSiteOf(key).write(suppressed > 0 ? { ...line, fields: { ...line.fields, suppressed } } : line)
    // Deleting the key first keeps the map ordered by age, so that the oldest key is evicted.
    this.#reminders.delete(key)
    if (this.#reminders.size >= this.#remindersMax) this.#dropOldest()
    this.#reminders.set(key, { line, untilMs: nowMs + REMIND_MS, suppressed: 0 })
    return true
  }

  /** Writes the pending counts of suppressed lines and cancels all timers. Called at shutdown. */
  flush(): void {
    while (this.#reminders.size > 0) this.#dropOldest()
    for (const site of this.#callSites.values()) site.flush()
  }

  #callSiteOf(key: string): CallSite {
    const name = key.split(' ', 1)[0] ?? key
    const existingSite = this.#callSites.get(name)
    if (existingSite !== undefined) return existingSite
    const site = new CallSite(this.#clock, this.#onSuppressed)
    this.#callSites.set(name, site)
    return site
  }

  #dropOldest(): void {
    const [oldestEntry] = this.#reminders
    if (oldestEntry === undefined) return
    const [key, { line, suppressed }] = oldestEntry
    this.#reminders.delete(key)
    if (suppressed > 0) writeSuppressed(line, suppressed)
  }
}

interface Reminder {
  readonly line: RepeatedLine
  readonly untilMs: number
  suppressed: number
}

class CallSite {
  readonly #clock: Clock
  readonly #onSuppressed: () => void
  #windowStartMs = Number.NEGATIVE_INFINITY
  #writtenCount = 0
  #suppressedCount = 0
  #lastSuppressedLine: RepeatedLine | null = null
  #timer: Timer | null = null

  constructor(clock: Clock, onSuppressed: () => void) {
    this.#clock = clock
    this.#onSuppressed = onSuppressed
  }

  write(line: RepeatedLine): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#windowStartMs >= SECOND_MS) {
      this.flush()
      this.#windowStartMs = nowMs
      this.#writtenCount = 0
    }
    if (this.#writtenCount < LINES_PER_SECOND) {
      this.#writtenCount++
      return line.log.write(line.level, line.message, line.fields)
    }
    this.#suppressedCount += 1 + Number(line.fields?.['suppressed'] ?? 0)
    this.#lastSuppressedLine = line
    this.#onSuppressed()
    this.#timer ??= this.#clock.after(this.#windowStartMs + SECOND_MS - nowMs, () => this.flush())
  }

  flush(): void {
    this.#timer?.cancel()
    this.#timer = null
    if (this.#lastSuppressedLine !== null) writeSuppressed(this.#lastSuppressedLine, this.#suppressedCount)
    this.#lastSuppressedLine = null
    this.#suppressedCount = 0
  }
}

/** Reuses the logger, message and event of the suppressed lines, so that a search for them also finds the count. */
function writeSuppressed({ log, level, message, fields }: RepeatedLine, suppressed: number): void {
  const event = fields?.['event']
  log.write(level, message, event === undefined ? { suppressed } : { event, suppressed })
}
