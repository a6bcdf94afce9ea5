// The messages of push replication and their wire format: a length, a kind, a stream id, and the kind's fields.

/** The most record bytes in one message. Larger batches are fetched, because they would delay other partitions. */
export const PUSH_BYTES_MAX = 256 * 1024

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
/** The size of each kind without its length, topic id and records. Every number is a big-endian float64. */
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
  position = target.writeDoubleBE(message.streamId, position)
  if (message.kind === 'ack') position = target.writeDoubleBE(message.offset, position)
  else if (message.kind === 'records') {
    position = target.writeDoubleBE(message.endOffset, position)
    position = target.writeDoubleBE(message.highWatermark, position)
    position = target.writeDoubleBE(message.purgeLimit, position)
    position = target.writeDoubleBE(message.purgedOffset, position)
    target.set(message.records, position)
    position += message.records.length
  } else if (message.kind === 'subscribe') {
    for (const value of [message.sessionId, message.sessionEpoch, message.index, message.logEndOffset])
      position = target.writeDoubleBE(value, position)
    position += target.write(message.topicId, position, 'latin1')
  }
  target.writeInt32BE(position - start - LENGTH_BYTES, start)
  return position
}

/** Decodes the bytes after the length, or returns null if they are invalid. Records remain a view of `body`. */
export function decodeMessage(body: Buffer): PushMessage | null {
  const kind = KINDS[body[0] ?? -1]
  if (kind === undefined || body.length < FIXED_BYTES[kind]) return null
  const fixedBytes = FIXED_BYTES[kind]
  const numbers: number[] = []
  for (let position = 1; position < fixedBytes; position += 8) numbers.push(body.readDoubleBE(position))
  if (!numbers.every(Number.isSafeInteger)) return null
  if (kind === 'records') {
    const [streamId = 0, endOffset = 0, highWatermark = 0, purgeLimit = 0, purgedOffset = 0] = numbers
    return { kind, streamId, endOffset, highWatermark, purgeLimit, purgedOffset, records: body.subarray(fixedBytes) }
  }
  if (kind === 'subscribe') {
    const [streamId = 0, sessionId = 0, sessionEpoch = 0, index = 0, logEndOffset = 0] = numbers
    const topicId = body.toString('latin1', fixedBytes)
    return { kind, streamId, sessionId, sessionEpoch, index, logEndOffset, topicId }
  }
  const [streamId = 0, offset = 0] = numbers
  return kind === 'ack' ? { kind, streamId, offset } : { kind, streamId }
}
