// The messages of push replication and their wire format: a length, a kind, a stream id, and the kind's fields.
import { DecodeError, readInt64, writeInt64 } from '@streambus/protocol'

/** The most record bytes in one message. Larger batches are fetched, because they would delay other partitions. */
export const PUSH_BYTES_MAX = 256 * 1024
export const NO_RECORDS = Buffer.alloc(0)

/** The follower asks the leader to continue after the records that a Fetch response had for this partition. */
export interface SubscribeMessage {
  readonly kind: 'subscribe'
  /** The follower numbers its streams within a connection. */
  readonly streamId: number
  /** With `sessionEpoch`, identifies the Fetch request that last listed the partition. */
  readonly sessionId: number
  readonly sessionEpoch: number
  readonly index: number
  readonly logEndOffset: number
  readonly topicId: string
}

/** The leader's next batches, or only a new high watermark. The offsets are those of a Fetch response. */
export interface RecordsMessage {
  readonly kind: 'records'
  readonly streamId: number
  /** The follower's log end offset after it has appended `records`. */
  readonly endOffset: number
  readonly highWatermark: number
  readonly purgeLimit: number
  readonly purgedOffset: number
  readonly records: Buffer
}

export type PushMessage =
  | SubscribeMessage
  | RecordsMessage
  /** The follower has fsynced all records below `offset`. */
  | { readonly kind: 'ack'; readonly streamId: number; readonly offset: number }
  /** `end`: the leader has rejected or ended the stream, so the follower must fetch. */
  | { readonly kind: 'end' | 'keepalive'; readonly streamId: number }

const KINDS = ['keepalive', 'subscribe', 'records', 'ack', 'end'] as const
const LENGTH_BYTES = 4
/** The size of each kind without its length, topic id and records. Every number is an int64. */
const FIXED_BYTES = { keepalive: 9, subscribe: 41, records: 41, ack: 17, end: 9 }
export const MESSAGE_BYTES_MAX = FIXED_BYTES.records + PUSH_BYTES_MAX

export function encodedBytes(message: PushMessage): number {
  const { kind } = message
  const variableBytes = kind === 'records' ? message.records.length : kind === 'subscribe' ? message.topicId.length : 0
  return LENGTH_BYTES + FIXED_BYTES[kind] + variableBytes
}

/** Writes the message with its length at `start`, and returns the position after it. */
export function encodeMessage(message: PushMessage, target: Buffer, start: number): number {
  let position = target.writeUInt8(KINDS.indexOf(message.kind), start + LENGTH_BYTES)
  position = put(target, position, message.streamId)
  if (message.kind === 'ack') position = put(target, position, message.offset)
  else if (message.kind === 'records') {
    position = put(target, position, message.endOffset)
    position = put(target, position, message.highWatermark)
    position = put(target, position, message.purgeLimit)
    position = put(target, position, message.purgedOffset)
    target.set(message.records, position)
    position += message.records.length
  } else if (message.kind === 'subscribe') {
    for (const value of [message.sessionId, message.sessionEpoch, message.index, message.logEndOffset])
      position = put(target, position, value)
    position += target.write(message.topicId, position, 'latin1')
  }
  target.writeInt32BE(position - start - LENGTH_BYTES, start)
  return position
}

function put(target: Buffer, position: number, value: number): number {
  writeInt64(target, position, value)
  return position + 8
}

/** Decodes the bytes after the length, or returns null if they are invalid. Records remain a view of `body`. */
export function decodeMessage(body: Buffer): PushMessage | null {
  const kind = KINDS[body[0] ?? -1]
  try {
    return kind === undefined || body.length < FIXED_BYTES[kind] ? null : decodeFields(kind, body)
  } catch (error) {
    if (error instanceof DecodeError) return null
    throw error
  }
}

function decodeFields(kind: PushMessage['kind'], body: Buffer): PushMessage {
  const streamId = readInt64(body, 1)
  if (kind === 'ack') return { kind, streamId, offset: readInt64(body, 9) }
  if (kind === 'records')
    return {
      kind,
      streamId,
      endOffset: readInt64(body, 9),
      highWatermark: readInt64(body, 17),
      purgeLimit: readInt64(body, 25),
      purgedOffset: readInt64(body, 33),
      records: body.length === FIXED_BYTES.records ? NO_RECORDS : body.subarray(FIXED_BYTES.records)
    }
  if (kind !== 'subscribe') return { kind, streamId }
  return {
    kind,
    streamId,
    sessionId: readInt64(body, 9),
    sessionEpoch: readInt64(body, 17),
    index: readInt64(body, 25),
    logEndOffset: readInt64(body, 33),
    topicId: body.toString('latin1', FIXED_BYTES.subscribe)
  }
}
