// Reads from a request which topic, partition, group and records it is about, for its trace spans.
import type { ByteSource } from '@streambus/base'
import { countRecords, RECORDS_START, readRecordCount } from '@streambus/protocol/records'
import { producerContext } from './record-context.ts'
import type { RequestSubject } from './request-spans.ts'
import type { TraceContext } from './trace-context.ts'

/** Of a request that was not looked at. */
export const NOTHING: RequestSubject = {
  topic: null,
  partition: -1,
  offset: -1,
  messageCount: -1,
  groupId: null,
  link: null
}

/** The name of a topic by its id; undefined: there is none. */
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

/** The parts of decoded requests that are looked at. */
interface Shape {
  readonly groupId?: string
  readonly topicData?: readonly TopicShape[]
  readonly topics?: readonly TopicShape[] | null
}

/** What a request is about by its names and numbers; looks at no bytes, so it may be asked when they are gone. */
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
 * The same and what is in its records, read while its bytes are there: what is noticed of a request may be known only
 * after its answer. Costs well under a microsecond for a produce request of one batch.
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
 * With what only the answer knows, if it was about one partition: the offset that a batch got, and how many records a
 * consumer gets. The bytes of the answer must still be there.
 */
export function withAnswer(subject: RequestSubject, answer: object): RequestSubject {
  if (subject.partition < 0) return subject
  const [response] = (answer as AnswerShape).responses ?? []
  const [produced] = response?.partitionResponses ?? []
  if (produced !== undefined) return { ...subject, offset: produced.errorCode ? -1 : (produced.baseOffset ?? -1) }
  const [fetched] = response?.partitions ?? []
  if (fetched === undefined || fetched.records === undefined) return subject
  // What is read while the answer leaves is counted by nobody yet.
  if (fetched.records !== null && !Buffer.isBuffer(fetched.records)) return subject
  return { ...subject, messageCount: fetched.records === null ? 0 : countRecords(fetched.records) }
}
