// The share groups of a campaign: their settings, their creation, and what the cluster holds for them at the end.
import { check, coordinatorOf, readPartition } from '@streambus/client'
import {
  ADDED_HEADER,
  DELAY_HEADER,
  describeShareGroupOffsetsApi,
  incrementalAlterConfigsApi,
  JOB_ID_HEADER,
  JOB_ID_WINDOW_SETTING
} from '@streambus/protocol'
import type { BatchRecord } from '@streambus/protocol/records'
import { holds } from '../../sim/kit/violation.ts'
import { Admin } from '../safety/admin.ts'
import { finalError, retrying, type Session, type TopicRef } from '../safety/session.ts'
import type { Position } from './events.ts'

const GROUP_RESOURCE = 32

export const BROKER_SETTINGS = {
  'auto.create.topics.enable': 'false',
  'group.share.min.record.lock.duration.ms': '1000',
  'group.share.max.delivery.count.limit': '25',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '1'
}

export const DEAD_LETTER_OPT_IN = 'errors.deadletterqueue.group.enable'
/** The batch size limit of the job and dead-letter topics, independent of the broker's default. */
export const BATCH_LIMIT = { 'max.message.bytes': '1000000' }

export interface JobTopic extends TopicRef {
  readonly partitionCount: number
  /** The deduplication window. */
  readonly windowMs: number
}

/** At most `max` jobs start in any period of `per` milliseconds. */
export interface RateLimit {
  readonly max: number
  readonly per: number
}

export interface GroupSettings {
  readonly lockMs: number
  /** The longest time that a worker takes for an ordinary job. */
  readonly jobMsMax: number
  readonly isKeyOrdered: boolean
  readonly isDelayEnabled: boolean
  readonly isReadCommitted: boolean
  readonly hasDeadLetters: boolean
  readonly backoffMs: number
  readonly keepsLocks: boolean
  readonly usesRetryError: boolean
  readonly rateLimit: RateLimit | null
  /** In a group with a rate limit, some workers pass this one instead, as in a rolling deploy. */
  readonly otherRateLimit?: RateLimit | undefined
}

export interface Group extends GroupSettings {
  readonly id: string
  readonly topic: JobTopic
  /** The broker's message.max.bytes is so low that the share state may have no space for a dead job's error. */
  readonly mayDropErrorTexts?: boolean
}

export interface LoggedJob extends Position {
  readonly id: string | null
  readonly timestamp: number
  readonly key: string | null
  readonly value: string
  readonly isAborted: boolean
  /** When the job's delay ends: 0 without a delay, or null if the delay header is invalid. */
  readonly dueMs: number | null
}

export interface DeadLetter extends Position {
  readonly key: string | null
  readonly value: string
  readonly deliveryCount: number
  readonly appendedMs: number
  readonly errorMessage: string | null
  readonly errorStack: string | null
}

export const DEFAULT_WINDOW_MS = 86_400_000
export const BACKOFF_MS_MAX = 1_000

/** Without dead letters, only a worker's reject may discard a job, so the limit is out of reach. */
export function deliveryLimitOf({ hasDeadLetters }: GroupSettings): number {
  return hasDeadLetters ? 4 : 25
}

/** Leaves the default window unset, because an earlier release does not know the setting. */
export function windowConfigOf(windowMs: number): Record<string, string> {
  return windowMs === DEFAULT_WINDOW_MS ? {} : { [JOB_ID_WINDOW_SETTING]: String(windowMs) }
}

export function deadLetterTopicOf({ id }: Group): string {
  return `dlq.${id}`
}

/** `replicas` are those of the dead-letter topic, which is returned. */
export async function createGroup(
  session: Session,
  group: Group,
  replicas: readonly number[]
): Promise<TopicRef | null> {
  const name = deadLetterTopicOf(group)
  const topicConfigs = { ...BATCH_LIMIT, [DEAD_LETTER_OPT_IN]: 'true', 'message.timestamp.type': 'LogAppendTime' }
  const newTopic = { name, assignment: [replicas], configs: topicConfigs }
  const topic = group.hasDeadLetters ? await new Admin(session).createTopic(newTopic) : null
  const settings = {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': group.lockMs,
    'share.delivery.count.limit': deliveryLimitOf(group),
    'share.isolation.level': group.isReadCommitted ? 'read_committed' : 'read_uncommitted',
    'share.key.ordering.enable': group.isKeyOrdered,
    'share.delay.enable': group.isDelayEnabled,
    'share.retry.backoff.ms': group.backoffMs,
    'share.retry.backoff.max.ms': BACKOFF_MS_MAX,
    ...(group.keepsLocks && { 'share.lock.retention.enable': true }),
    // An empty name prevents the default dead-letter topic of a new queue.
    'errors.deadletterqueue.topic.name': topic?.name ?? '',
    ...(topic && { 'errors.deadletterqueue.copy.record.enable': true })
  }
  const configs = Object.entries(settings).map(([key, value]) => ({
    name: key,
    configOperation: 0,
    value: String(value)
  }))
  const request = {
    resources: [{ resourceType: GROUP_RESOURCE, resourceName: group.id, configs }],
    validateOnly: false
  }
  await retrying(session, async () => {
    const [result] = (await (await session.client.any()).send(incrementalAlterConfigsApi, request)).responses
    holds(finalError(result?.errorCode) === 'NONE', 'REJECTED', () => `group ${group.id}: ${result?.errorMessage}`)
  })
  return topic
}

/** Null if the group reports a lag of 0 for every partition. */
export async function backlogProblem({ client }: Session, { id, topic }: Group): Promise<string | null> {
  const partitions = Array.from({ length: topic.partitionCount }, (_, index) => index)
  const groups = [{ groupId: id, topics: [{ topicName: topic.name, partitions }] }]
  try {
    const [group] = (await (await coordinatorOf(client, id)).send(describeShareGroupOffsetsApi, { groups })).groups
    check(`group ${id}`, group)
    const described = group.topics.flatMap(each => each.partitions)
    if (described.filter(({ errorCode, lag }) => errorCode === 0 && lag === 0).length === partitions.length) return null
    return `group ${id} has a backlog: ${JSON.stringify(described)}`
  } catch (error) {
    client.forget()
    return `the backlog of group ${id} is unknown: ${(error as Error).message}`
  }
}

/** The jobs of open transactions count as aborted. `fromOffsets` are by partition. */
export async function readJobs(
  session: Session,
  topic: JobTopic,
  fromOffsets: readonly number[] = []
): Promise<LoggedJob[]> {
  const jobs: LoggedJob[] = []
  for (let partition = 0; partition < topic.partitionCount; partition++) {
    const from = { topic: topic.name, partition, offset: fromOffsets[partition] ?? 0 }
    const committed = new Set((await readAll(session, { ...from, isCommitted: true })).map(({ offset }) => offset))
    for (const record of await readAll(session, { ...from, isCommitted: false })) {
      const { offset, timestamp } = record
      const id = headerOf(record, JOB_ID_HEADER) ?? null
      const delay = headerOf(record, ADDED_HEADER) === undefined ? headerOf(record, DELAY_HEADER) : '0'
      const dueMs = delay === undefined ? 0 : /^\d+$/.test(delay) ? timestamp + Number(delay) : null
      jobs.push({ partition, offset, id, timestamp, ...textOf(record), isAborted: !committed.has(offset), dueMs })
    }
  }
  return jobs
}

export async function readDeadLetters(session: Session, group: Group): Promise<DeadLetter[]> {
  const records = group.hasDeadLetters
    ? await readAll(session, { topic: deadLetterTopicOf(group), partition: 0, offset: 0, isCommitted: false })
    : []
  return records.map(record => ({
    partition: Number(headerOf(record, '__dlq.errors.partition')),
    offset: Number(headerOf(record, '__dlq.errors.offset')),
    deliveryCount: Number(headerOf(record, '__dlq.errors.delivery.count')),
    appendedMs: record.timestamp,
    errorMessage: headerOf(record, '__dlq.errors.exception.message') ?? null,
    errorStack: headerOf(record, '__dlq.errors.exception.stacktrace') ?? null,
    ...textOf(record)
  }))
}

function readAll(session: Session, from: Parameters<typeof readPartition>[1]): Promise<BatchRecord[]> {
  return retrying(session, () => readPartition(session.client, from))
}

function textOf({ key, value }: BatchRecord): { readonly key: string | null; readonly value: string } {
  return { key: key?.toString() ?? null, value: String(value) }
}

function headerOf({ headers }: BatchRecord, name: string): string | undefined {
  return headers.find(({ key }) => key === name)?.value?.toString()
}
