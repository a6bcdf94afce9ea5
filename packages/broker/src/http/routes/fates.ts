// GET /api/v1/topics/:name/fates: what each group and queue has done with a record. Also the JSON of counts and ranges.

import type { Clock } from '@streambus/base'
import { TEXT } from '@streambus/base/route-input'
import {
  type ExceptionRange,
  FATES,
  type FateCounts,
  fateLabel,
  fateText,
  nextStep,
  type ReaderFate,
  sumFates,
  type TopicFates,
  type TracedRecord
} from '@streambus/diagnosis/fates'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { visibleCluster, visibleTo } from '../../cluster-view/visible-view.ts'
import type { PartitionReader } from '../../partition-access/partition-access.ts'
import { BEARER_CHALLENGE } from '../access.ts'
import type { FoundRecord, SearchResult } from '../record-search.ts'
import { type AdminRequest, type AdminResponse, failure, json, type Route } from '../route.ts'

const LIMIT_DEFAULT = 5
const LIMIT_MAX = 20
const SELECTORS = ['offset', 'key', 'job'] as const
/** The job id of a job that was added without one. */
const POSITION_ID = /^(\d{1,9}):(\d{1,15})$/

const STATE_NOTES: Readonly<Record<FoundRecord['state'], string | null>> = {
  present: null,
  open: 'Its transaction is still open, so read_committed consumers cannot fetch it yet.',
  aborted: "Its transaction was aborted, so it is no reader's work.",
  removed: "The log no longer has this offset. If it was a marker or an aborted record, it was no reader's work.",
  absent: 'This offset has no record: it is a transaction marker, was removed by compaction, or is not written yet.',
  unavailable: 'The partition cannot be read now.'
}

export interface FatesRouteOptions {
  readonly view: BrokerView
  readonly cluster: ClusterView
  readonly clock: Clock
  /** Null during startup and shutdown. Default: always null. */
  readonly reader?: () => PartitionReader | null
}

interface Selection {
  readonly partition: number | null
  readonly offset: number | null
  readonly search: { readonly field: 'key' | 'job'; readonly text: string } | null
  readonly beforeOffset: number
  readonly limit: number
}

export function fatesRoute(options: FatesRouteOptions): Route {
  return {
    method: 'GET',
    path: '/api/v1/topics/:name/fates',
    summary: 'what each group and queue has done with a record; ?partition=P&offset=N, ?key=KEY or ?job=ID',
    input: { query: { offset: TEXT, key: TEXT, job: TEXT, partition: TEXT, before: TEXT, limit: TEXT } },
    inputErrors: { query: invalidSelection },
    hasNoHead: true,
    async handle(request) {
      const topic = request.params.get('name') ?? ''
      const selection = selectionOf(request.query)
      if (typeof selection === 'string') return invalidSelection(selection)
      const topicView = visibleTo(options.view, request.access).topic(topic)
      const found = await findRecords(options, request, selection, topicView)
      if ('status' in found) return found
      // Markers and compaction gaps are no reader's work.
      const records = found.records.filter(({ state }) => state !== 'absent')
      const query = {
        topic,
        topicId: topicView?.id ?? null,
        records: records.map(({ partition, offset }) => ({ partition, offset }))
      }
      const { value: readers, missingBrokers } =
        records.length === 0
          ? { value: [], missingBrokers: [] }
          : await visibleCluster(options.cluster, request.access).fates(query)
      if (topicView === null && readers.length === 0 && missingBrokers.length === 0) return UNKNOWN_TOPIC
      const nowMs = options.clock.wallMs()
      const describeRecord = (record: FoundRecord): object => {
        const { partition, offset, state, timeMs } = record
        const fates = readers.flatMap(each => each.fates[records.indexOf(record)] ?? [])
        const own = state === 'aborted' ? fates.filter(isAbortedJob) : fates
        const described = own.map(each => describeReader(each, { topic, partition, offset, timeMs }, nowMs))
        const note = topicView === null ? 'The topic is deleted.' : STATE_NOTES[state]
        return { partition, offset, state, note, time: isoTime(timeMs), readers: described }
      }
      return json(200, {
        topic,
        topic_deleted: topicView === null,
        records: found.records.map(describeRecord),
        unsearched: found.unsearched.map(({ partition, beforeOffset: before }) => ({ partition, before })),
        missing_brokers: missingBrokers
      })
    }
  }
}

function invalidSelection(message: string): AdminResponse {
  return failure(400, 'invalid_selection', message)
}

const UNKNOWN_TOPIC = failure(404, 'unknown_topic', 'no topic has this name; GET /api/v1/topics lists them')

/** An aborted record is no reader's work, but a `read_uncommitted` queue may be known to have received it. */
function isAbortedJob({ isQueue, fate }: ReaderFate): boolean {
  return isQueue && (fate === 'inProgress' || fate === 'dead' || fate === 'cancelled')
}

/** Returns an error message if the parameters are invalid. */
function selectionOf(query: URLSearchParams): Selection | string {
  const [field, other] = SELECTORS.filter(name => query.has(name))
  if (field === undefined || other !== undefined) return 'pass exactly one of offset, key and job'
  const numbers = ['partition', 'offset', 'before', 'limit'].filter(name => query.has(name))
  const invalidName = numbers.find(name => !/^\d{1,15}$/.test(query.get(name) as string))
  if (invalidName !== undefined) return `${invalidName} must be a whole number`
  const numberOf = (name: string): number | null => (query.has(name) ? Number(query.get(name)) : null)
  const limit = numberOf('limit') ?? LIMIT_DEFAULT
  if (limit < 1 || limit > LIMIT_MAX) return `limit must be from 1 to ${LIMIT_MAX}`
  if (query.has('before') && (field === 'offset' || !query.has('partition')))
    return 'before continues the search for a key or a job in one partition'
  const selection = {
    partition: numberOf('partition'),
    beforeOffset: numberOf('before') ?? Number.POSITIVE_INFINITY,
    limit
  }
  if (field === 'offset') return { ...selection, offset: numberOf('offset'), search: null }
  const text = query.get(field) as string
  const [, partition, offset] = (field === 'job' && POSITION_ID.exec(text)) || []
  if (partition === undefined) return { ...selection, offset: null, search: { field, text } }
  if ((selection.partition ?? Number(partition)) !== Number(partition)) return `job ${text} is in another partition`
  return { ...selection, partition: Number(partition), offset: Number(offset), search: null }
}

async function findRecords(
  { reader: readerOf, clock }: FatesRouteOptions,
  request: AdminRequest,
  { partition, offset, search, beforeOffset, limit }: Selection,
  topic: ReturnType<BrokerView['topic']>
): Promise<SearchResult | AdminResponse> {
  if (topic === null) {
    if (offset === null || partition === null) return UNKNOWN_TOPIC
    return { records: [{ partition, offset, state: 'removed', timeMs: null }], unsearched: [] }
  }
  const { name, partitions } = topic
  if ((partition ?? 0) >= partitions.length)
    return failure(400, 'invalid_selection', `topic ${name} has the partitions 0 to ${partitions.length - 1}`)
  const reader = readerOf?.() ?? null
  if (reader === null) return failure(503, 'stopping', 'the broker is shutting down; ask another one')
  const { recordAt, searchRecords } = await import('../record-search.ts')
  if (search === null) {
    if (partition === null && partitions.length > 1)
      return failure(400, 'invalid_selection', `topic ${name} has ${partitions.length} partitions: name one`)
    const position = { partition: partition ?? 0, offset: offset as number }
    return { records: [await recordAt({ reader, clock }, name, position)], unsearched: [] }
  }
  const denial = searchDenial(request, topic)
  if (denial !== null) return denial
  const selected = partition === null ? [...partitions.keys()] : [partition]
  return searchRecords(
    { reader, clock },
    { ...search, topic: name, partitions: selected, beforeOffset, limit, signal: request.signal }
  )
}

/** A search reveals the contents of records, so it needs what reading them in the console needs. */
function searchDenial(
  { trust, access }: AdminRequest,
  topic: { name: string; isInternal: boolean }
): AdminResponse | null {
  if (topic.isInternal) return failure(400, 'invalid_selection', 'an internal topic can be searched only by offset')
  if (trust === 'token-needed') {
    const message = 'a search by key or job id needs an admin token, or the role operate or admin'
    return { ...failure(401, 'unauthorized', message), headers: BEARER_CHALLENGE }
  }
  if (trust !== 'trusted')
    return failure(
      403,
      'tokens_not_configured',
      'a search from another host needs an admin token, and none is configured'
    )
  if (access?.isAllowed('READ', 'TOPIC', topic.name) !== false) return null
  return failure(403, 'forbidden', `a search by key or job id needs the Read ACL on topic ${topic.name}`)
}

function describeReader(reader: ReaderFate, record: TracedRecord, nowMs: number): object {
  return {
    group: reader.group,
    type: reader.isQueue ? 'queue' : 'group',
    fate: fateLabel(reader.fate),
    reason: reader.reason,
    time: isoTime(reader.timeMs),
    earliest_time: isoTime(reader.earliestMs),
    client_id: reader.clientId,
    attempts: reader.attempts,
    dead_letter: reader.reason === 'dead-lettered' ? reader.link : null,
    retried_as: reader.reason === 'retried' ? reader.link : null,
    text: fateText(reader, record, nowMs),
    next: nextStep(reader, record)
  }
}

/** A reader's counts; null if the cluster does not record fates. */
export function describeFates(topics: readonly TopicFates[] | undefined): object | null {
  return topics === undefined ? null : describeCounts(sumFates(topics))
}

/** The fields that the details of a group and of a queue add to their counts. */
export function describeFateDetails(
  topics: readonly TopicFates[] = [],
  exceptions: readonly ExceptionRange[] = []
): object {
  return {
    topic_fates: topics.map(each => ({ topic: each.topic, ...describeCounts(each) })),
    exceptions: exceptions.map(({ topic, partition, fromOffset, toOffset, fate, reason, clientId, timeMs }) => {
      const offsets = { first_offset: fromOffset, last_offset: toOffset - 1 }
      return { topic, partition, ...offsets, fate, reason, client_id: clientId, time: isoTime(timeMs) }
    })
  }
}

function describeCounts(counts: FateCounts): object {
  const isKnown = counts.waiting !== null && counts.inProgress !== null
  return {
    arrived: isKnown ? FATES.reduce((sum, fate) => sum + (counts[fate] ?? 0), 0) : null,
    ...Object.fromEntries(FATES.map(fate => [fateLabel(fate), counts[fate]])),
    dead_jobs: counts.deadJobs,
    last_finished_at: isoTime(counts.finishedMs)
  }
}

/** Null also for a record's timestamp that is missing or beyond the range of a date. */
function isoTime(timeMs: number | null): string | null {
  return timeMs === null || timeMs < 0 || timeMs > 253_402_300_799_999 ? null : new Date(timeMs).toISOString()
}
