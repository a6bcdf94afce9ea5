// Handles ListJobs v0 and ResolveDeadJobs v0. The partitions' leader lists unfinished jobs, and the group's coordinator
// does the rest.
import {
  JOB_OUTCOMES,
  type JobSpan,
  LISTED_JOBS_MAX,
  type ListJobsRequest,
  listJobsApi,
  resolveDeadJobsApi,
  UNFINISHED_JOB_STATES
} from '@streambus/protocol'
import { bytesOf, jobFilter, PAGE_BYTES_MAX, type PageQuery } from '../coordinator/group/finished-jobs/job-page.ts'
import { partitionIdOf, type QueueScope, REQUEST_MS } from '../coordinator/group/finished-jobs/job-reader.ts'
import { isFailed } from '../coordinator/group/finished-jobs/outcomes.ts'
import type { TopicImage } from '../metadata/image.ts'
import { progressRejection } from '../metadata/imported-queues.ts'
import { leaderError } from '../partition-access/local-access.ts'
import { DataAccessError } from '../partition-access/partition-access.ts'
import { FATES_VERSION } from '../rpc/table.ts'
import type { Access } from '../security/access.ts'
import { jobControlError } from '../share/acknowledge.ts'
import { accessErrorOf } from '../share/share-partition.ts'
import { errorFieldsOf, requestedPartitions } from './1021-job-control.ts'
import { NO_ERROR } from './errors.ts'
import { type HandlerOf, pipelinedHandler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { ShareSession } from './share/share-session.ts'

/** How many spans of a request are worked on at once. */
const CONCURRENCY = 8
const NO_RECORD = { hasRecord: false, timestamp: -1, key: null, value: null, headers: [] }

type JobServices = Services<'clock' | 'image' | 'mayBeFenced' | 'shares' | 'finishedJobs' | 'deadJobs'>
type ListedJob = ResponseOf<typeof listJobsApi>['jobs'][number]

/** The jobs of one step, and what remains of its span. */
interface Step {
  readonly jobs: readonly ListedJob[]
  readonly rest: JobSpan
}

export function listJobsHandler(services: JobServices): HandlerOf<typeof listJobsApi> {
  return pipelinedHandler(listJobsApi, async (request, { access }) => {
    try {
      const scope = scopeOf(services, request, access)
      const { states, limit } = request
      const areAll = (names: readonly string[]): boolean => states.every(state => names.includes(state))
      if (limit < 1 || limit > LISTED_JOBS_MAX) throw invalid(`the limit must be from 1 to ${LISTED_JOBS_MAX}`)
      if (areAll(UNFINISHED_JOB_STATES))
        return { ...NO_ERROR, ...(await list(services, scope, request, unfinishedStep)) }
      if (!areAll(JOB_OUTCOMES)) throw invalid('the states must be all unfinished states, or all outcomes')
      const { deadLetterTopic } = scope
      // Whether a search has a match would reveal the letters' contents.
      if (request.search !== '' && deadLetterTopic !== null && states.some(isFailed)) scope.authorizeLetters()
      const page = await list(services, scope, request, finishedStep)
      return { ...NO_ERROR, ...page, ...(await services.finishedJobs.deadCounts(scope)), deadLetterTopic }
    } catch (error) {
      return { ...errorFieldsOf(error), jobs: [], spans: [] }
    }
  })
}

export function resolveDeadJobsHandler(services: JobServices): HandlerOf<typeof resolveDeadJobsApi> {
  const { clock, image, deadJobs, finishedJobs } = services
  return pipelinedHandler(resolveDeadJobsApi, async (request, context) => {
    const { groupId, topic, action, isAll } = request
    const { clientId } = context
    const result = { count: 0, problem: null as string | null, spans: [] as JobSpan[] }
    try {
      if (action === 'retry' && !context.access.isAllowed('WRITE', 'TOPIC', topic))
        throw new DataAccessError('TOPIC_AUTHORIZATION_FAILED', `a retry requires the Write ACL on topic ${topic}`)
      const scope = scopeOf(services, request, context.access)
      if (action !== 'retry' && action !== 'discard' && action !== 'mark') throw invalid('the action is unknown')
      const rejection = progressRejection(image, image.topicByName(topic) as TopicImage, groupId)
      if (rejection !== null) throw new DataAccessError('POLICY_VIOLATION', rejection)
      await forEachSpan(request.spans, async span => {
        if (clock.monotonicMs() >= scope.deadlineMs) return void result.spans.push(span)
        const { count, problem, rest } = await deadJobs.resolve(scope, span, { action, isAll, clientId })
        result.count += count
        result.problem ??= problem
        if (rest !== null) result.spans.push(rest)
      })
      return { ...NO_ERROR, ...result, ...(await finishedJobs.deadCounts(scope)) }
    } catch (error) {
      return { ...errorFieldsOf(error), ...result, spans: [] }
    }
  })
}

/** Checks the ACLs, the partitions and the cluster's version. Throws DataAccessError. */
function scopeOf(
  services: JobServices,
  { groupId, topic, spans }: Pick<ListJobsRequest, 'groupId' | 'topic' | 'spans'>,
  access: Access
): QueueScope {
  const { image, clock, shares } = services
  requestedPartitions(services, { groupId, topic, partitions: spans.map(each => each.partition) }, access, 'READ')
  if (image.protocolVersion < FATES_VERSION)
    throw accessErrorOf(jobControlError('listing, retrying or discarding jobs', FATES_VERSION))
  if (spans.some(({ fromOffset }) => fromOffset < 0)) throw invalid('an offset is negative')
  const { deadLetterTopic } = shares.settingsOf(groupId)
  const authorizeLetters = (): void => {
    if (access.isAllowed('READ', 'TOPIC', deadLetterTopic ?? '')) return
    throw new DataAccessError('TOPIC_AUTHORIZATION_FAILED', `access to dead-letter topic ${deadLetterTopic} is denied`)
  }
  const topicId = (image.topicByName(topic) as TopicImage).id
  return { groupId, topic, topicId, deadLetterTopic, authorizeLetters, deadlineMs: clock.monotonicMs() + REQUEST_MS }
}

/** Takes steps in each span until it has enough jobs, or the response is at a limit. */
async function list(
  services: JobServices,
  scope: QueueScope,
  request: ListJobsRequest,
  step: typeof finishedStep
): Promise<{ jobs: ListedJob[]; spans: JobSpan[] }> {
  const page = { jobs: [] as ListedJob[], spans: [] as JobSpan[] }
  const selection = { states: new Set(request.states), filter: jobFilter(request) }
  const spanBytesMax = PAGE_BYTES_MAX / Math.min(request.spans.length, CONCURRENCY)
  let pageBytes = 0
  // Jobs with the same id are in the same partition, so a match ends the search of the others.
  const isOver = (): boolean =>
    pageBytes >= PAGE_BYTES_MAX ||
    services.clock.monotonicMs() >= scope.deadlineMs ||
    (request.jobId !== null && page.jobs.length > 0)
  await forEachSpan(request.spans, async span => {
    let rest = span
    let countMax = request.limit
    let bytesMax = spanBytesMax
    while (rest.fromOffset < rest.toOffset && countMax > 0 && bytesMax > 0 && !isOver()) {
      const result = await step(services, scope, rest, { ...selection, countMax, bytesMax })
      const bytes = result.jobs.reduce((sum, job) => sum + bytesOf(job) + (job.stack?.length ?? 0), 0)
      page.jobs.push(...result.jobs)
      rest = result.rest
      countMax -= result.jobs.length
      bytesMax -= bytes
      pageBytes += bytes
    }
    if (rest.fromOffset < rest.toOffset) page.spans.push(rest)
  })
  return page
}

async function unfinishedStep(
  { shares }: JobServices,
  scope: QueueScope,
  span: JobSpan,
  query: PageQuery
): Promise<Step> {
  const { partition, fromOffset, toOffset } = span
  const queue = shares.open(partitionIdOf(scope, partition))
  if (typeof queue === 'string') throw leaderError(queue)
  const { records, nextOffset } = await queue.list([fromOffset, toOffset], query)
  const sessions = [...queue.sessions].filter(each => each instanceof ShareSession)
  const jobs = records.map(({ record, state, deliveryCount, dueMs, memberHash, lockedMs, error }): ListedJob => {
    const session = sessions.find(each => each.memberHash === memberHash)
    const worker = { clientId: session?.clientId ?? null, clientHost: session?.connection.host ?? null }
    const failure = { error: error?.message || null, stack: error?.stack || null, cause: null }
    const times = { dueMs: dueMs ?? -1, sinceMs: lockedMs ?? -1 }
    return { ...record, hasRecord: true, partition, state, deliveryCount, ...times, ...worker, ...failure }
  })
  return { jobs, rest: { ...span, fromOffset: nextOffset } }
}

async function finishedStep(services: JobServices, scope: QueueScope, span: JobSpan, query: PageQuery): Promise<Step> {
  const page = await services.finishedJobs.list(scope, span, query)
  const jobs = page.jobs.map(({ record, letter, outcome: state, timeMs: sinceMs, ...job }): ListedJob => {
    const failure = { error: letter?.error ?? null, stack: letter?.stack ?? null, cause: letter?.message ?? null }
    const content = record === null ? NO_RECORD : { ...record, hasRecord: true }
    const status = { state, sinceMs, deliveryCount: letter?.deliveryCount ?? -1, clientHost: null }
    return { ...content, ...job, partition: span.partition, ...status, ...failure }
  })
  return { jobs, rest: { ...span, toOffset: page.lowOffset } }
}

/** Rejects with the first error, once no span is worked on any more. */
async function forEachSpan(spans: readonly JobSpan[], work: (span: JobSpan) => Promise<void>): Promise<void> {
  const pending = spans.values()
  const workers = Array.from({ length: CONCURRENCY }, async () => {
    for (const span of pending) await work(span)
  })
  await Promise.allSettled(workers)
  await Promise.all(workers)
}

function invalid(message: string): DataAccessError {
  return new DataAccessError('INVALID_REQUEST', message)
}
