// The state of an in-flight record (read from the log, but not yet acknowledged or archived), and its stored format.
import type { DeathCause } from './dead-letter.ts'

/** Times are wall times that include a test's time skips. 0 means "none" in every number but the offset. */
export interface Job {
  readonly offset: number
  /** The fingerprint of the record's key. */
  readonly key: number
  /** When the record first became due for delivery. */
  readonly sinceMs: number
  /** When the record's delay or retry backoff ends. */
  dueMs: number
  /** Includes the current delivery attempt. */
  deliveryCount: number
  /** The fingerprint of the member that has acquired the record. */
  holder: number
  /** Set while the record is archiving, that is, waiting for its dead letter to be written. */
  death: DeathCause | null
}

/** A hash of 48 bits, never 0. It is stored, so it must not change. Keys that collide only wait for each other. */
export function fingerprint(bytes: Uint8Array): number {
  let low = 0x811c_9dc5
  let high = bytes.length
  for (let at = 0; at < bytes.length; at++) {
    low = Math.imul(low ^ (bytes[at] as number), 0x0100_0193)
    high = Math.imul(high ^ (high >>> 15) ^ low, 0x2c1b_3c6d)
  }
  return (high >>> 16) * 2 ** 32 + (low >>> 0) || 1
}

/**
 * A page is a format byte and its records by ascending offset. A record is a byte of flags, then unsigned varints: the
 * distance from the previous offset, the zigzag difference from the previous `sinceMs`, and the fields that are not 0.
 */
const FORMAT = 1
const HAS_KEY = 1
const HAS_BACKOFF = 2
const HAS_COUNT = 4
const HAS_HOLDER = 8
/** `dueMs` equals `sinceMs`. */
const IS_DELAYED = 16
const DEATH_SHIFT = 5
const DEATHS = [null, 'rejected', 'exhausted', 'invalid_delay'] as const
const JOB_BYTES_MAX = 1 + 6 * 8

export const PAGE_JOBS_MAX = 64

const scratch = new Uint8Array(1 + PAGE_JOBS_MAX * JOB_BYTES_MAX)

export function encodePage(jobs: readonly Job[]): Uint8Array {
  let length = 0
  const write = (value: number): void => {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) scratch[length++] = (rest % 128) | 128
    scratch[length++] = rest
  }
  write(FORMAT)
  let previous = { offset: 0, sinceMs: 0 }
  for (const job of jobs) {
    const flags = flagsOf(job)
    const laterMs = job.sinceMs - previous.sinceMs
    write(flags)
    write(job.offset - previous.offset)
    write(laterMs < 0 ? -2 * laterMs - 1 : 2 * laterMs)
    if (flags & HAS_KEY) write(job.key)
    if (flags & HAS_BACKOFF) write(job.dueMs)
    if (flags & HAS_COUNT) write(job.deliveryCount)
    if (flags & HAS_HOLDER) write(job.holder)
    previous = job
  }
  return scratch.slice(0, length)
}

function flagsOf({ key, sinceMs, dueMs, deliveryCount, holder, death }: Job): number {
  const due = dueMs === sinceMs ? IS_DELAYED : HAS_BACKOFF
  return (
    (key === 0 ? 0 : HAS_KEY) |
    (dueMs === 0 ? 0 : due) |
    (deliveryCount === 0 ? 0 : HAS_COUNT) |
    (holder === 0 ? 0 : HAS_HOLDER) |
    (DEATHS.indexOf(death) << DEATH_SHIFT)
  )
}

/** Throws RangeError for bytes that are not a page. */
export function decodePage(bytes: Uint8Array): Job[] {
  let at = 0
  const read = (): number => {
    for (let value = 0, factor = 1; at < bytes.length && factor < 2 ** 56; factor *= 128) {
      const byte = bytes[at++] as number
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw new RangeError('a page of the share state is truncated')
  }
  if (read() !== FORMAT || at === bytes.length) throw new RangeError('a page of the share state has an unknown format')
  const jobs: Job[] = []
  let offset = 0
  let sinceMs = 0
  while (at < bytes.length) {
    const flags = read()
    offset += read()
    const zigzag = read()
    sinceMs += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    const key = flags & HAS_KEY ? read() : 0
    const delayedUntilMs = flags & IS_DELAYED ? sinceMs : 0
    const dueMs = flags & HAS_BACKOFF ? read() : delayedUntilMs
    const deliveryCount = flags & HAS_COUNT ? read() : 0
    const holder = flags & HAS_HOLDER ? read() : 0
    jobs.push({ offset, key, sinceMs, dueMs, deliveryCount, holder, death: DEATHS[flags >> DEATH_SHIFT] ?? null })
  }
  return jobs
}
