// Encodes and decodes the records of `__consumer_offsets`.
import { ZERO_UUID } from '../primitives/uuid.ts'
import { WireReader } from '../primitives/wire-reader.ts'
import { WireWriter } from '../primitives/wire-writer.ts'
import type { MessageCodec } from '../schema/index.ts'
import * as tables from './tables.ts'

interface GroupKey {
  readonly groupId: string
}

interface MemberKey extends GroupKey {
  readonly memberId: string
}

interface SharePartitionKey extends GroupKey {
  readonly topicId: string
  readonly partition: number
}

/** A null value is a tombstone. */
type Record<Kind extends string, Key, Value> = Key & { readonly kind: Kind; readonly value: Value | null }

export type OffsetRecord = Record<
  'offset',
  GroupKey & { readonly topic: string; readonly partition: number },
  tables.OffsetValue
>
export type ClassicGroupRecord = Record<'classic-group', GroupKey, tables.ClassicGroupValue>
export type ConsumerGroupRecord = Record<'consumer-group', GroupKey, tables.ConsumerGroupValue>
export type ConsumerMemberRecord = Record<'consumer-member', MemberKey, tables.ConsumerMemberValue>
export type TargetAssignmentRecord = Record<'target-assignment', GroupKey, tables.TargetAssignmentValue>
export type TargetMemberRecord = Record<'target-member', MemberKey, tables.TargetMemberValue>
export type CurrentAssignmentRecord = Record<'current-assignment', MemberKey, tables.CurrentAssignmentValue>
export type RegexRecord = Record<'regex', GroupKey & { readonly regularExpression: string }, tables.RegexValue>
export type ScheduleRecord = Record<
  'schedule',
  GroupKey & { readonly topicId: string; readonly name: string },
  tables.ScheduleValue
>
export type ShareGroupRecord = Record<'share-group', GroupKey, tables.ShareGroupValue>
export type ShareMemberRecord = Record<'share-member', MemberKey, tables.ShareMemberValue>
export type ShareAssignmentRecord = Record<'share-assignment', MemberKey, tables.ShareAssignmentValue>
export type ShareProgressRecord = Record<'share-progress', SharePartitionKey, tables.ShareProgressValue>
export type SharePageRecord = Record<'share-page', SharePartitionKey & { readonly slot: number }, tables.SharePageValue>
export type FateRecord =
  | Record<'fate-ledger', SharePartitionKey, tables.FateLedgerValue>
  | Record<'fate-range', SharePartitionKey & { readonly slot: number }, tables.FateRangeValue>
export type ShareRecord =
  ShareGroupRecord | ShareMemberRecord | ShareAssignmentRecord | ShareProgressRecord | SharePageRecord

/** One record of `__consumer_offsets`. */
export type GroupRecord =
  | OffsetRecord
  | ClassicGroupRecord
  | ConsumerGroupRecord
  | ConsumerMemberRecord
  | TargetAssignmentRecord
  | TargetMemberRecord
  | CurrentAssignmentRecord
  | RegexRecord
  | ScheduleRecord
  | ShareRecord
  | FateRecord

interface Format {
  /** The int16 at the start of the key. */
  readonly type: number
  readonly key: MessageCodec<never>
  readonly value: MessageCodec<never>
  /** The version that is written. */
  readonly version: number
}

function format<K, V>(type: number, key: MessageCodec<K>, value: MessageCodec<V>, version = 0): Format {
  return { type, key: key as MessageCodec<never>, value: value as MessageCodec<never>, version }
}

const FORMATS: { readonly [Kind in GroupRecord['kind']]: Format } = {
  offset: format(1, tables.offsetKey, tables.offsetValue, 3),
  'classic-group': format(2, tables.groupKey, tables.classicGroupValue, 3),
  'consumer-group': format(3, tables.groupKey, tables.consumerGroupValue),
  'consumer-member': format(5, tables.memberKey, tables.consumerMemberValue),
  'target-assignment': format(6, tables.groupKey, tables.targetAssignmentValue),
  'target-member': format(7, tables.memberKey, tables.targetMemberValue),
  'current-assignment': format(8, tables.memberKey, tables.currentAssignmentValue),
  regex: format(16, tables.regexKey, tables.regexValue),
  'share-member': format(10, tables.memberKey, tables.shareMemberValue),
  'share-group': format(11, tables.groupKey, tables.shareGroupValue),
  'share-assignment': format(14, tables.memberKey, tables.shareAssignmentValue),
  // These type numbers are far above Kafka's, so that Kafka's tools skip the records.
  'share-progress': format(30_000, tables.shareProgressKey, tables.shareProgressValue),
  'share-page': format(30_001, tables.sharePageKey, tables.sharePageValue),
  schedule: format(30_002, tables.scheduleKey, tables.scheduleValue),
  'fate-ledger': format(30_003, tables.shareProgressKey, tables.fateLedgerValue),
  'fate-range': format(30_004, tables.sharePageKey, tables.fateRangeValue)
}

const OFFSET_TOPIC_ID_VERSION = 4

const KINDS = new Map<number, GroupRecord['kind']>([
  // Type 0 is the offset commit key of Kafka before 0.9, which has the same fields.
  [0, 'offset'],
  ...Object.entries(FORMATS).map(([kind, { type }]) => [type, kind as GroupRecord['kind']] as const)
])

/** Encodes a record's key and value. Throws EncodeError for a value that the format cannot hold. */
export function encodeGroupRecord(record: GroupRecord): { key: Buffer; value: Buffer | null } {
  return encodeAt(record, FORMATS[record.kind].version)
}

/** Like `encodeGroupRecord`, but keeps an offset's topic id. That takes a version which some tools cannot read. */
export function encodeWithTopicId(record: GroupRecord): { key: Buffer; value: Buffer | null } {
  const hasTopicId = record.kind === 'offset' && (record.value?.topicId ?? ZERO_UUID) !== ZERO_UUID
  return hasTopicId ? encodeAt(record, OFFSET_TOPIC_ID_VERSION) : encodeGroupRecord(record)
}

function encodeAt(record: GroupRecord, version: number): { key: Buffer; value: Buffer | null } {
  const { type, key, value } = FORMATS[record.kind]
  return {
    key: encode(key, type, 0, record),
    value: record.value === null ? null : encode(value, version, version, record.value)
  }
}

/**
 * Returns null for an unknown record type, which a newer release may have written. Throws DecodeError for a malformed
 * record, and RangeError for a newer version of a known value.
 */
export function decodeGroupRecord(key: Buffer, value: Buffer | null): GroupRecord | null {
  const keyReader = new WireReader(key)
  const kind = KINDS.get(keyReader.int16())
  if (kind === undefined) return null
  const recordFormat = FORMATS[kind]
  const fields: object = recordFormat.key.decode(keyReader, 0)
  keyReader.finish()
  return { kind, ...fields, value: value === null ? null : decodeValue(recordFormat.value, value) } as GroupRecord
}

function decodeValue(codec: MessageCodec<never>, bytes: Buffer): object {
  const reader = new WireReader(bytes)
  const value: object = codec.decode(reader, reader.int16())
  reader.finish()
  return value
}

function encode(codec: MessageCodec<never>, prefix: number, version: number, value: object): Buffer {
  const writer = new WireWriter()
  writer.int16(prefix)
  codec.encode(writer, value as never, version)
  return Buffer.concat(writer.chunks())
}
