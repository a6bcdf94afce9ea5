// The state of an in-flight record (read from the log, but not yet acknowledged or archived), and its stored format.
import { ERROR_MESSAGE_BYTES_MAX, ERROR_STACK_BYTES_MAX } from '@streambus/protocol'
import { type ErrorText, truncateError } from './error-text.ts'

export type ArchiveCause = 'rejected' | 'exhausted' | 'invalid_delay'

/** Times are wall-clock times plus any time that a test has skipped. Except in `offset`, 0 means "none". */
export interface InFlightRecord {
  readonly offset: number
  /** The hash of the record's key (see `fingerprint`). */
  readonly key: number
  /** When the record first became due for delivery, or the last retry time that a member has set. */
  sinceMs: number
  /** When the record's delay or retry backoff ends. */
  dueMs: number
  /** The number of delivery attempts, including the current one. */
  deliveryCount: number
  /** The fingerprint of the member that has acquired the record. */
  memberHash: number
  /** Set while the record is archiving, that is, waiting for its dead letter to be written. */
  archiveCause: ArchiveCause | null
  /** The error of the last failed attempt. It is complete only for the dead letter of an archiving record. */
  error: ErrorText | null
  /** How many deliveries in a row were lost: their session closed or their lock expired without an acknowledgement. */
  lostCount: number
  /** The acquiring member isolates suspects, and has not acknowledged this delivery as `isolated`. */
  isProtected: boolean
  /** A member has lost its lock and may not know it, so it could still start the record. This is never reset. */
  mayBeHeld: boolean
}

/** A single crash makes no suspects, because running all of a member's records one at a time would be slow. */
const SUSPECT_LOST_COUNT = 2

/** A suspect may be what crashes its members. `isSuspect` in the ShareFetch response describes the rule. */
export function isSuspect({ lostCount }: InFlightRecord): boolean {
  return lostCount >= SUSPECT_LOST_COUNT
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
 * Format 2 requires JOB_CONTROL_VERSION. Its flags are a varint, which adds those from MAY_BE_HELD on, and an error is
 * two UTF-8 texts, each after its length.
 */
export interface PageEncoding {
  readonly format: 1 | 2
  /** Error texts are truncated so that they do not make the page larger than this. */
  readonly bytesMax: number
}

const HAS_KEY = 1
const HAS_BACKOFF = 2
const HAS_COUNT = 4
const HAS_MEMBER = 8
/** Set if `dueMs` equals `sinceMs`, so that `dueMs` need not be stored. */
const IS_DELAYED = 16
const ARCHIVE_CAUSE_SHIFT = 5
const ARCHIVE_CAUSES = [null, 'rejected', 'exhausted', 'invalid_delay'] as const
const MAY_BE_HELD = 128
const IS_PROTECTED = 256
const HAS_LOST_COUNT = 512
const HAS_ERROR = 1024
const NUMBER_FLAGS = HAS_KEY | HAS_BACKOFF | HAS_COUNT | HAS_MEMBER | HAS_LOST_COUNT
/** Without the error texts. */
const RECORD_BYTES_MAX = 2 + 7 * 8 + 2 * 2

export const PAGE_RECORDS_MAX = 64

const FIELD_BYTES_MAX = 1 + PAGE_RECORDS_MAX * RECORD_BYTES_MAX
const scratch = Buffer.alloc(FIELD_BYTES_MAX + PAGE_RECORDS_MAX * (ERROR_MESSAGE_BYTES_MAX + ERROR_STACK_BYTES_MAX))

export function encodePage(records: readonly InFlightRecord[], { format, bytesMax }: PageEncoding): Uint8Array {
  const errorCount = records.reduce((count, { error }) => count + (error === null ? 0 : 1), 0)
  const errorBytesMax = Math.floor(Math.max(0, bytesMax - FIELD_BYTES_MAX) / Math.max(1, errorCount))
  let length = 0
  const write = (value: number): void => {
    let rest = value
    for (; rest >= 128; rest = Math.floor(rest / 128)) scratch[length++] = (rest % 128) | 128
    scratch[length++] = rest
  }
  write(format)
  let previous = { offset: 0, sinceMs: 0 }
  for (const record of records) {
    const error = format === 1 ? null : truncateError(record.error, errorBytesMax)
    const flags = flagsOf(record) | (format === 1 ? 0 : format2FlagsOf(record, error))
    const deltaMs = record.sinceMs - previous.sinceMs
    write(flags)
    write(record.offset - previous.offset)
    write(deltaMs < 0 ? -2 * deltaMs - 1 : 2 * deltaMs)
    if (flags & HAS_KEY) write(record.key)
    if (flags & HAS_BACKOFF) write(record.dueMs)
    if (flags & HAS_COUNT) write(record.deliveryCount)
    if (flags & HAS_MEMBER) write(record.memberHash)
    if (flags & HAS_LOST_COUNT) write(record.lostCount)
    previous = record
    if (error === null) continue
    for (const text of [error.message, error.stack]) {
      write(Buffer.byteLength(text))
      length += scratch.write(text, length)
    }
  }
  return new Uint8Array(scratch.subarray(0, length))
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

function format2FlagsOf({ mayBeHeld, isProtected, lostCount }: InFlightRecord, error: ErrorText | null): number {
  return (
    (mayBeHeld ? MAY_BE_HELD : 0) |
    (isProtected ? IS_PROTECTED : 0) |
    (lostCount === 0 ? 0 : HAS_LOST_COUNT) |
    (error === null ? 0 : HAS_ERROR)
  )
}

/** Decodes the first `countMax` records. Throws RangeError for bytes that are not a page. */
export function decodePage(bytes: Uint8Array, countMax = Number.POSITIVE_INFINITY): InFlightRecord[] {
  let position = 0
  const read = (): number => {
    for (let value = 0, factor = 1; position < bytes.length && factor < 2 ** 56; factor *= 128) {
      const byte = bytes[position++] as number
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
    throw new RangeError('a page of the share state is truncated')
  }
  const readText = (): string => {
    const length = read()
    position += length
    if (position > bytes.length) throw new RangeError('a page of the share state is truncated')
    return Buffer.from(bytes.subarray(position - length, position)).toString()
  }
  const format = read()
  if ((format !== 1 && format !== 2) || position === bytes.length)
    throw new RangeError('a page of the share state has an unknown format')
  const records: InFlightRecord[] = []
  let offset = 0
  let sinceMs = 0
  while (position < bytes.length && records.length < countMax) {
    const flags = read()
    offset += read()
    const zigzag = read()
    sinceMs += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    const key = flags & HAS_KEY ? read() : 0
    const delayedUntilMs = flags & IS_DELAYED ? sinceMs : 0
    const dueMs = flags & HAS_BACKOFF ? read() : delayedUntilMs
    const deliveryCount = flags & HAS_COUNT ? read() : 0
    const memberHash = flags & HAS_MEMBER ? read() : 0
    const lostCount = flags & HAS_LOST_COUNT ? read() : 0
    records.push({
      offset,
      key,
      sinceMs,
      dueMs,
      deliveryCount,
      memberHash,
      archiveCause: ARCHIVE_CAUSES[(flags >> ARCHIVE_CAUSE_SHIFT) & 3] ?? null,
      error: flags & HAS_ERROR ? { message: readText(), stack: readText() } : null,
      lostCount,
      isProtected: (flags & IS_PROTECTED) !== 0,
      // Format 1 does not store this flag, so any of its records may be held.
      mayBeHeld: format === 1 || (flags & MAY_BE_HELD) !== 0
    })
  }
  return records
}

/** The offsets of the first `countMax` records of a valid page. It is many times faster than `decodePage`. */
export function decodeOffsets(bytes: Uint8Array, countMax = PAGE_RECORDS_MAX): number[] {
  const offsets: number[] = []
  let position = 1
  const read = (): number => {
    for (let value = 0, factor = 1; ; factor *= 128) {
      const byte = bytes[position++] ?? 0
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
  }
  for (let offset = 0; position < bytes.length && offsets.length < countMax;) {
    const flags = read()
    offset += read()
    offsets.push(offset)
    read()
    // Each of these flags stands for one more number.
    for (let rest = flags & NUMBER_FLAGS; rest !== 0; rest &= rest - 1) read()
    for (let texts = flags & HAS_ERROR ? 2 : 0; texts > 0; texts--) {
      const length = read()
      position += length
    }
  }
  return offsets
}
