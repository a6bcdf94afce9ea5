// The state of an in-flight record (read from the log, but not yet acknowledged or archived), and its stored format.
import type { ArchiveCause } from './dead-letter.ts'

/** Times are wall-clock times plus any time that a test has skipped. Except in `offset`, 0 means "none". */
export interface InFlightRecord {
  readonly offset: number
  /** The hash of the record's key (see `fingerprint`). */
  readonly key: number
  /** When the record first became due for delivery. */
  readonly sinceMs: number
  /** When the record's delay or retry backoff ends. */
  dueMs: number
  /** The number of delivery attempts, including the current one. */
  deliveryCount: number
  /** The fingerprint of the member that has acquired the record. */
  memberHash: number
  /** Set while the record is archiving, that is, waiting for its dead letter to be written. */
  archiveCause: ArchiveCause | null
}

/** A 48-bit hash, never 0. It is stored, so it must not change. A key collision only delays a delivery. */
export function fingerprint(bytes: Uint8Array): number {
  let low = 0x811c_9dc5
  let high = bytes.length
  for (let position = 0; position < bytes.length; position++) {
    low = Math.imul(low ^ (bytes[position] as number), 0x0100_0193)
    high = Math.imul(high ^ (high >>> 15) ^ low, 0x2c1b_3c6d)
  }
  return (high >>> 16) * 2 ** 32 + (low >>> 0) || 1
}

/**
 * A page is a format byte and its records by ascending offset. A record is a byte of flags, then unsigned varints: the
 * distance from the previous offset, the zigzag difference from the previous `sinceMs`, and the fields that are not 0.
 */
const PAGE_FORMAT = 1
const HAS_KEY = 1
const HAS_BACKOFF = 2
const HAS_COUNT = 4
const HAS_MEMBER = 8
/** Set if `dueMs` equals `sinceMs`, so that `dueMs` need not be stored. */
const IS_DELAYED = 16
const ARCHIVE_CAUSE_SHIFT = 5
const ARCHIVE_CAUSES = [null, 'rejected', 'exhausted', 'invalid_delay'] as const
const RECORD_BYTES_MAX = 1 + 6 * 8

export const PAGE_RECORDS_MAX = 64

const scratch = new Uint8Array(1 + PAGE_RECORDS_MAX * RECORD_BYTES_MAX)

export function encodePage(records: readonly InFlightRecord[]): Uint8Array {
  let length = 0
  const write = (value: number): void => {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) scratch[length++] = (rest % 128) | 128
    scratch[length++] = rest
  }
  write(PAGE_FORMAT)
  let previous = { offset: 0, sinceMs: 0 }
  for (const record of records) {
    const flags = flagsOf(record)
    const deltaMs = record.sinceMs - previous.sinceMs
    write(flags)
    write(record.offset - previous.offset)
    write(deltaMs < 0 ? -2 * deltaMs - 1 : 2 * deltaMs)
    if (flags & HAS_KEY) write(record.key)
    if (flags & HAS_BACKOFF) write(record.dueMs)
    if (flags & HAS_COUNT) write(record.deliveryCount)
    if (flags & HAS_MEMBER) write(record.memberHash)
    previous = record
  }
  return scratch.slice(0, length)
}

function flagsOf({ key, sinceMs, dueMs, deliveryCount, memberHash, archiveCause }: InFlightRecord): number {
  const dueFlag = dueMs === sinceMs ? IS_DELAYED : HAS_BACKOFF
  return (
    (key === 0 ? 0 : HAS_KEY) |
    (dueMs === 0 ? 0 : dueFlag) |
    (deliveryCount === 0 ? 0 : HAS_COUNT) |
    (memberHash === 0 ? 0 : HAS_MEMBER) |
    (ARCHIVE_CAUSES.indexOf(archiveCause) << ARCHIVE_CAUSE_SHIFT)
  )
}

/** Throws RangeError for bytes that are not a page. */
export function decodePage(bytes: Uint8Array): InFlightRecord[] {
  let position = 0
  const read = (): number => {
    for (let value = 0, factor = 1; position < bytes.length && factor < 2 ** 56; factor *= 128) {
      const byte = bytes[position++] as number
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw new RangeError('a page of the share state is truncated')
  }
  if (read() !== PAGE_FORMAT || position === bytes.length)
    throw new RangeError('a page of the share state has an unknown format')
  const records: InFlightRecord[] = []
  let offset = 0
  let sinceMs = 0
  while (position < bytes.length) {
    const flags = read()
    offset += read()
    const zigzag = read()
    sinceMs += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    const key = flags & HAS_KEY ? read() : 0
    const delayedUntilMs = flags & IS_DELAYED ? sinceMs : 0
    const dueMs = flags & HAS_BACKOFF ? read() : delayedUntilMs
    const deliveryCount = flags & HAS_COUNT ? read() : 0
    const memberHash = flags & HAS_MEMBER ? read() : 0
    records.push({
      offset,
      key,
      sinceMs,
      dueMs,
      deliveryCount,
      memberHash,
      archiveCause: ARCHIVE_CAUSES[flags >> ARCHIVE_CAUSE_SHIFT] ?? null
    })
  }
  return records
}
