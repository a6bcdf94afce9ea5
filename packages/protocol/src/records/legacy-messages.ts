// Converts messages of format v0 and v1, which Kafka serves as it has stored them, into record batches.
import { type CodecName, codecName } from '../compression/codec.ts'
import { withLz4HeaderChecksum } from '../compression/lz4.ts'
import { zlib } from '../compression/zlib.ts'
import { Errors } from '../errors.ts'
import { RecordBatchBuilder } from './batch-builder.ts'
import * as header from './batch-header.ts'
import { decompressOrReject, InvalidRecordError } from './invalid-record-error.ts'

// A message has an offset, a length, a CRC-32 of the rest, a magic byte, attributes, a timestamp (only in v1), a key
// and a value. The offset, the length and the magic byte have the same positions as in a batch. A compressed message is
// a *wrapper*: its value is a series of uncompressed messages, and its offset is that of the last of them.
const CRC_AT = 12
const ATTRIBUTES_AT = 17
const TIMESTAMP_AT = 18
const V0_BYTES_MIN = 26
const WRAPPER_BYTES_MAX = 256 * 1024 * 1024
const OFFSET_DELTA_MAX = 2 ** 31 - 1

interface Message {
  readonly offset: number
  readonly magic: number
  readonly codec: CodecName
  readonly isAppendTime: boolean
  /** A producer may have sent any 64-bit value, such as nanoseconds. */
  readonly timestamp: bigint
  readonly key: Buffer | null
  readonly value: Buffer | null
}

/** Whether the records of a Fetch response include a whole message of format v0 or v1. */
export function hasLegacyMessages(records: Buffer): boolean {
  for (let at = 0, end = entryEnd(records, 0); end > at; at = end, end = entryEnd(records, at))
    if (header.readMagic(records, at) < header.MAGIC) return true
  return false
}

/** Like `toRecordBatches`, in one buffer. Returns `records` if they need no conversion. */
export function asRecordBatches(records: Buffer, fetchOffset: number): Buffer {
  return hasLegacyMessages(records) ? Buffer.concat([...toRecordBatches(records, fetchOffset)]) : records
}

/**
 * Yields the whole batches of a Fetch response, and converts each legacy message into a batch of its own, with the same
 * codec and without a leader epoch. A wrapper loses its records below `fetchOffset`. Stops before a corrupt message, or
 * throws InvalidRecordError if no batch precedes it.
 */
export function* toRecordBatches(records: Buffer, fetchOffset: number): Generator<Buffer, void> {
  const builder = new RecordBatchBuilder()
  let isFirst = true
  for (let at = 0, end = entryEnd(records, 0); end > at; at = end, end = entryEnd(records, at)) {
    const entry = records.subarray(at, end)
    let batches = [entry]
    try {
      if (header.readMagic(entry, 0) < header.MAGIC) batches = convert(entry, fetchOffset, builder)
    } catch (error) {
      if (!(error instanceof InvalidRecordError)) throw error
      if (!isFirst) return
      const subject = `the message of format v0 or v1 at offset ${header.readBaseOffset(entry, 0)}`
      throw new InvalidRecordError(error.error, `${subject} cannot be read: ${error.message}`)
    }
    isFirst &&= batches.length === 0
    yield* batches
  }
}

/** The end of the message or batch that begins at `at`, or −1 if it is incomplete. */
function entryEnd(bytes: Buffer, at: number): number {
  if (at + V0_BYTES_MIN > bytes.length) return -1
  const end = at + header.readSizeInBytes(bytes, at)
  return end >= at + V0_BYTES_MIN && end <= bytes.length ? end : -1
}

function convert(entry: Buffer, fetchOffset: number, builder: RecordBatchBuilder): Buffer[] {
  const outer = readMessage(entry)
  const messages = (outer.codec === 'none' ? [outer] : unwrap(outer)).filter(({ offset }) => offset >= fetchOffset)
  const batches: Buffer[] = []
  for (let start = 0; start < messages.length; start += builder.recordCount) {
    const first = messages[start] as Message
    let maxTimestamp = first.timestamp
    builder.reset()
    for (let index = start; index < messages.length; index++) {
      const { offset, timestamp, key, value } = messages[index] as Message
      const timestampDelta = Number(timestamp - first.timestamp)
      // A record whose deltas do not fit begins the next batch.
      if (offset - first.offset > OFFSET_DELTA_MAX || !Number.isSafeInteger(timestampDelta)) break
      builder.appendAt(offset - first.offset, { key, value, timestamp: timestampDelta })
      if (timestamp > maxTimestamp) maxTimestamp = timestamp
    }
    const batch = builder.build({ codec: outer.codec, baseOffset: first.offset })
    header.setMaxTimestampAndType(batch, 0, header.NONE, outer.isAppendTime ? 'LogAppendTime' : 'CreateTime')
    batch.writeBigInt64BE(first.timestamp, header.BASE_TIMESTAMP_AT)
    batch.writeBigInt64BE(maxTimestamp, header.MAX_TIMESTAMP_AT)
    header.recomputeCrc(batch, 0, batch.length)
    batches.push(batch)
  }
  return batches
}

/** The messages in a wrapper, with the offsets and timestamps that a consumer sees. */
function unwrap(wrapper: Message): Message[] {
  const { magic, codec, value } = wrapper
  if (value === null) throw corrupt('it is compressed, but has no value')
  // In v0, Kafka computed this checksum over the wrong bytes. The message's CRC covers the header anyway.
  const compressed = magic === 0 && codec === 'lz4' ? withLz4HeaderChecksum(value) : value
  const bytes = decompressOrReject(codec, compressed, WRAPPER_BYTES_MAX)
  const messages: Message[] = []
  for (let at = 0; at < bytes.length;) {
    const end = entryEnd(bytes, at)
    if (end < 0) throw corrupt('an inner message is incomplete')
    const message = readMessage(bytes.subarray(at, end))
    if (message.magic !== magic || message.codec !== 'none') throw corrupt('an inner message has another format')
    if (message.offset <= (messages.at(-1)?.offset ?? -1)) throw corrupt('its inner offsets do not increase')
    messages.push(message)
    at = end
  }
  // Inner offsets are absolute in v0, and relative in v1. Compaction leaves gaps in both.
  const baseOffset = wrapper.offset - (messages.at(-1)?.offset ?? Number.POSITIVE_INFINITY)
  if (baseOffset < 0 || (magic === 0 && baseOffset > 0)) throw corrupt('no inner message has its offset')
  return messages.map(message => ({
    ...message,
    offset: baseOffset + message.offset,
    timestamp: wrapper.isAppendTime ? wrapper.timestamp : message.timestamp
  }))
}

function readMessage(entry: Buffer): Message {
  if (zlib().crc32(entry.subarray(header.MAGIC_AT)) !== entry.readUInt32BE(CRC_AT)) throw corrupt('CRC mismatch')
  const offset = header.readBaseOffset(entry, 0)
  if (offset < 0 || !Number.isSafeInteger(offset)) throw corrupt('an offset is out of range')
  const magic = header.readMagic(entry, 0)
  const attributes = entry.readUInt8(ATTRIBUTES_AT)
  const codec = codecName(attributes & header.CODEC_BITS)
  if ((magic !== 0 && magic !== 1) || codec === undefined || codec === 'zstd') throw corrupt('unknown format or codec')
  let position = magic === 0 ? TIMESTAMP_AT : TIMESTAMP_AT + 8
  const readBytes = (): Buffer | null => {
    const start = position + 4
    const length = start <= entry.length ? entry.readInt32BE(position) : 0
    position = start + Math.max(0, length)
    return length < 0 ? null : entry.subarray(start, position)
  }
  const key = readBytes()
  const value = readBytes()
  if (position !== entry.length) throw corrupt('its key and value do not match its length')
  const timestamp = magic === 0 ? BigInt(header.NONE) : entry.readBigInt64BE(TIMESTAMP_AT)
  const isAppendTime = magic === 1 && (attributes & header.LOG_APPEND_TIME_BIT) !== 0
  return { offset, magic, codec, isAppendTime, timestamp, key, value }
}

function corrupt(reason: string): InvalidRecordError {
  return new InvalidRecordError(Errors.CORRUPT_MESSAGE, reason)
}
