// Encodes and decodes the subscriptions and assignments that members of classic consumer groups exchange.
import { DecodeError } from './primitives/codec-error.ts'
import { WireReader } from './primitives/wire-reader.ts'
import { WireWriter } from './primitives/wire-writer.ts'
import {
  array,
  bytes,
  fields,
  type Input,
  int32,
  type Message,
  type MessageCodec,
  message,
  string
} from './schema/index.ts'

// Subscriptions travel in JoinGroup and assignments in SyncGroup. Both start with an int16 version.

/** New versions only append fields, so a higher version is read as this one, as in Kafka. */
const VERSION_MAX = 3

const TOPIC_PARTITIONS = fields(string('topic'), array('partitions', 'int32'))

export const consumerProtocolSubscription = message({
  name: 'ConsumerProtocolSubscription',
  versions: '0-3',
  flexible: 'never',
  fields: [
    array('topics', 'string'),
    bytes('userData', { nullable: '0+', fallback: null }),
    array('ownedPartitions', TOPIC_PARTITIONS, { since: 1, ignorable: true }),
    int32('generationId', { since: 2, fallback: -1, ignorable: true }),
    string('rackId', { since: 3, nullable: '3+', fallback: null, ignorable: true })
  ]
})

export const consumerProtocolAssignment = message({
  name: 'ConsumerProtocolAssignment',
  versions: '0-3',
  flexible: 'never',
  fields: [array('assignedPartitions', TOPIC_PARTITIONS), bytes('userData', { nullable: '0+', fallback: null })]
})

/** Partitions of one topic. */
export interface TopicPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

/** Fields that the version lacks have their defaults: no owned partitions, generation −1, no rack. */
export type ConsumerSubscription = Message<typeof consumerProtocolSubscription> & { readonly version: number }

export interface ConsumerAssignment {
  readonly version: number
  readonly partitions: readonly TopicPartitions[]
  readonly userData: Buffer | null
}

/** `version` defaults to the newest and is capped at it. Fields that the version lacks are dropped. */
type Versioned<T> = T & { readonly version?: number }

/**
 * Decodes a member's JoinGroup metadata in at most version `versionMax`, and returns the version used. Pass 0 to read
 * only the topics, as Kafka's coordinator does. Trailing bytes are ignored, because a newer version may have added
 * fields. Throws DecodeError.
 */
export function decodeSubscription(metadata: Buffer, versionMax: number = VERSION_MAX): ConsumerSubscription {
  return decode(consumerProtocolSubscription, metadata, versionMax)
}

/** Throws EncodeError for a value that the format cannot hold, RangeError for a version below 0. */
export function encodeSubscription(
  subscription: Versioned<Input<Message<typeof consumerProtocolSubscription>>>
): Buffer {
  return encode(consumerProtocolSubscription, subscription)
}

/**
 * Decodes a SyncGroup assignment, without sorting or deduplicating it. Throws DecodeError, also for the empty buffer
 * that a member has during a rebalance.
 */
export function decodeAssignment(assignment: Buffer): ConsumerAssignment {
  const { version, assignedPartitions, userData } = decode(consumerProtocolAssignment, assignment, VERSION_MAX)
  return { version, partitions: assignedPartitions, userData }
}

/** Throws like `encodeSubscription`. */
export function encodeAssignment(
  assignment: Versioned<{ readonly partitions: readonly TopicPartitions[]; readonly userData?: Buffer | null }>
): Buffer {
  const { version, partitions, userData } = assignment
  return encode(consumerProtocolAssignment, { version, assignedPartitions: partitions, userData })
}

function decode<T>(codec: MessageCodec<T>, data: Buffer, versionMax: number): T & { readonly version: number } {
  const reader = new WireReader(data)
  const declaredVersion = reader.int16()
  if (declaredVersion < 0)
    throw new DecodeError(`version ${declaredVersion} is negative, supported versions are 0 … ${VERSION_MAX}`, 0)
  const version = Math.min(declaredVersion, versionMax)
  return { version, ...codec.decode(reader, version) }
}

function encode<T>(codec: MessageCodec<T>, value: Input<T> & { readonly version?: number | undefined }): Buffer {
  const version = Math.min(value.version ?? VERSION_MAX, VERSION_MAX)
  const writer = new WireWriter()
  writer.int16(version)
  codec.encode(writer, value, version)
  return Buffer.concat(writer.chunks())
}
