// Reads from a request which topic, partition, group and records it is about, for its trace spans.
import type { ByteSource } from '@streambus/base'
import { countRecords, RECORDS_START, readRecordCount } from '@streambus/protocol/records'
import { producerContext } from './record-context.ts'
import type { RequestSubject } from './request-spans.ts'
import type { TraceContext } from './trace-context.ts'

/** The subject of a request that names no topic or group. */
export const NOTHING: RequestSubject = {
  topic: null,
  partition: -1,
  offset: -1,
  messageCount: -1,
  groupId: null,
  link: null
}

/** Looks up a topic name by topic id. */
export type TopicNames = (topicId: string) => string | undefined

interface PartitionShape {
  readonly index?: number
  readonly partition?: number
  readonly partitionIndex?: number
  readonly fetchOffset?: number
  readonly records?: Buffer | null
}

interface TopicShape {
  readonly topic?: string
  readonly name?: string | null
  readonly topicName?: string
  readonly topicId?: string
  readonly partitionData?: readonly PartitionShape[]
  readonly partitions?: readonly (PartitionShape | number)[]
}

/** The fields that are read from a decoded request of any API. */
interface Shape {
  readonly groupId?: string
  readonly topicData?: readonly TopicShape[]
  readonly topics?: readonly TopicShape[] | null
}

/** Extracts the topic, partition and group. Reads no record bytes, so it is safe after the buffer was released. */
export function namesOf(request: object, topicNames: TopicNames): RequestSubject {
  const { groupId = null, topicData, topics } = request as Shape
  const [first, second] = topicData ?? topics ?? []
  if (first === undefined) return groupId === null ? NOTHING : { ...NOTHING, groupId }
  const name = first.topic || first.name || first.topicName || topicNames(first.topicId ?? '') || null
  const [part, other] = first.partitionData ?? first.partitions ?? []
  const isOnly = second === undefined && other === undefined && typeof part === 'object'
  const partition = isOnly ? (part.index ?? part.partition ?? part.partitionIndex ?? -1) : -1
  return { ...NOTHING, topic: name, partition, offset: isOnly ? (part.fetchOffset ?? -1) : -1, groupId }
}

/**
 * Like `namesOf`, plus the record count and the trace context, which must be read while the request buffer is valid.
 * Takes well under a microsecond for a produce request with one batch.
 */
export function subjectOf(request: object, topicNames: TopicNames): RequestSubject {
  const names = namesOf(request, topicNames)
  const { topicData } = request as Shape
  if (topicData === undefined) return names
  let messageCount = 0
  let link: TraceContext | null = null
  for (const { partitionData = [] } of topicData) {
    for (const { records } of partitionData) {
      if (records === undefined || records === null || records.length <= RECORDS_START) continue
      messageCount += readRecordCount(records, 0)
      link ??= producerContext(records)
    }
  }
  return { ...names, messageCount, link }
}

interface AnswerShape {
  readonly responses?: readonly {
    readonly partitionResponses?: readonly { readonly errorCode?: number; readonly baseOffset?: number }[]
    readonly partitions?: readonly { readonly records?: Buffer | ByteSource | null }[]
  }[]
}

/**
 * For a request with one partition, adds the produced batch's offset or the number of fetched records. The response
 * buffers must still be valid.
 */
export function withAnswer(subject: RequestSubject, answer: object): RequestSubject {
  if (subject.partition < 0) return subject
  const [response] = (answer as AnswerShape).responses ?? []
  const [produced] = response?.partitionResponses ?? []
  if (produced !== undefined) return { ...subject, offset: produced.errorCode ? -1 : (produced.baseOffset ?? -1) }
  const [fetched] = response?.partitions ?? []
  if (fetched === undefined || fetched.records === undefined) return subject
  // Records that are read from the file while the response is sent cannot be counted yet.
  if (fetched.records !== null && !Buffer.isBuffer(fetched.records)) return subject
  return { ...subject, messageCount: fetched.records === null ? 0 : countRecords(fetched.records) }
}
