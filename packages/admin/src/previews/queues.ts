// Looks up a queue's jobs and schedules for the console, and plans their changes. The requests are those of the CLI.
import { check, type JobCluster, JobLists, LISTABLE_STATES } from '@streambus/client'
import { alterScheduleApi, Errors, listSchedulesApi, PAUSED_SETTING } from '@streambus/protocol'
import { BrokerError, DEFAULT_RETRY, isRetriable, retry } from '@streambus/wire-client'
import {
  type ChangeOf,
  ChangeRejected,
  type JobList,
  type JobListQuery,
  type JobQuery,
  type JobSummary,
  type Plan,
  type QueueName,
  type ScheduleSummary
} from '../changes/changes.ts'
import { DEAD_LETTER_SETTING, type JobDetails, JobError, jobFields, stateText } from '../jobs/job-details.ts'
import { JobOperations } from '../jobs/job-operations.ts'
import { ConfigResourceType, incrementalAlterConfigs } from '../requests/configs.ts'
import {
  authorizationError,
  type QueueAccess,
  requireConfigAccess,
  requirePermission,
  requireSuccess,
  requireTopic,
  type TaskContext
} from './context.ts'

/** Outlasts a failover, and ends before a reverse proxy gives up. */
const RETRY_POLICY = { ...DEFAULT_RETRY, totalMs: 12_000 }
/** Retrying or discarding many jobs stops after this time, for the same reason. */
const BULK_MS = 20_000
const PAGE_JOBS = 25
const DATA_LENGTH_MAX = 200
const WAITING_STATES: readonly string[] = ['ready', 'delayed', 'backingOff', 'blocked']

export async function lookUpJobs(context: TaskContext, query: JobQuery): Promise<JobSummary[]> {
  const operations = await jobOperations(context, query)
  return (await operations.lookUp(query.job, { isAnyState: true }).catch(reject)).map(summaryOf)
}

export async function listJobs(context: TaskContext, query: JobListQuery): Promise<JobList> {
  const state = LISTABLE_STATES.find(each => each === query.state)
  if (state === undefined) throw new ChangeRejected(`The state is none of ${LISTABLE_STATES.join(', ')}.`, 400)
  requireForPolling(context, 'READ', query)
  const operations = await jobOperations(context, query)
  const page = await operations.list({ ...query, state, limit: PAGE_JOBS }).catch(reject)
  return { ...page, jobs: page.jobs.map(summaryOf), nowMs: queuesOf(context).clock.wallMs() }
}

function summaryOf(job: JobDetails): JobSummary {
  const { id, state, attempts, runAtMs, addedMs = null, sinceMs = null, worker = null, stack = null } = job
  const canCancel = WAITING_STATES.includes(state)
  return {
    id,
    position: `${job.partition}:${job.offset}`,
    state,
    attempts,
    addedMs,
    runAtMs,
    sinceMs,
    worker,
    stack,
    canCancel,
    canRetry: canCancel || state === 'dead' || state === 'discarded',
    // A dead job without `sinceMs` was found only by its letter. The queue does not list it, and cannot discard it.
    canDiscard: state === 'dead' && sinceMs !== null,
    data: job.value?.slice(0, DATA_LENGTH_MAX) ?? null,
    error: job.error ?? job.deadLetter?.error ?? null,
    retriedAs: job.redrivenTo ?? null,
    fields: jobFields(job)
  }
}

export async function planDeadJobs(context: TaskContext, change: ChangeOf<'resolve-dead-jobs'>): Promise<Plan> {
  const operations = await jobOperations(context, change)
  if (change.action === 'retry') requirePermission(context, 'WRITE', 'TOPIC', change.topic)
  const plan = await operations.planDeadJobs(change.action, change.jobs).catch(reject)
  // The preview omits the number of all dead jobs, or it would always be stale while jobs keep failing.
  const names = plan.jobs?.map(({ id }) => `Job ${id}`) ?? [`All dead jobs in topic ${change.topic}`]
  return {
    change,
    differences: names.map(name => ({ name, before: 'dead', after: plan.effect })),
    warnings: plan.warnings,
    basis: plan.jobs?.map(({ partition, offset }) => [partition, offset]),
    async apply() {
      const { message, problem } = await plan.apply(BULK_MS).catch(reject)
      if (problem !== null) throw new ChangeRejected(message)
      return message
    }
  }
}

export async function planPause(context: TaskContext, change: ChangeOf<'pause-queue'>): Promise<Plan> {
  const { group, isPaused } = change
  requireConfigAccess(context, 'GROUP', group)
  const wasPaused = queuesOf(context).configsOf(group).get(PAUSED_SETTING)?.trim().toLowerCase() === 'true'
  const textOf = (value: boolean): string => (value ? 'paused' : 'active')
  const update = {
    type: ConfigResourceType.group,
    name: group,
    changes: [{ name: PAUSED_SETTING, value: `${isPaused}` }]
  }
  const send = async (validateOnly: boolean): Promise<void> =>
    requireSuccess(await incrementalAlterConfigs(context.sender, [update], validateOnly))
  if (context.isPreview) await send(true)
  return {
    change,
    differences: [{ name: `Queue ${group}`, before: textOf(wasPaused), after: textOf(isPaused) }],
    warnings: isPaused ? ['Workers finish their jobs, and get no others. Producers and schedules still add jobs.'] : [],
    apply: () => send(false).then(() => `${isPaused ? 'Paused' : 'Resumed'} queue ${group}.`)
  }
}

export async function planJobChange(
  context: TaskContext,
  change: ChangeOf<'cancel-job'> | ChangeOf<'retry-job'>
): Promise<Plan> {
  const operations = await jobOperations(context, change)
  const planning = change.kind === 'cancel-job' ? operations.planCancel(change.job) : operations.planRetry(change.job)
  const plan = await planning.catch(reject)
  const differences = plan.jobs.map(job => ({ name: `Job ${job.id}`, before: stateText(job), after: plan.effect }))
  const basis = plan.jobs.map(({ partition, offset }) => [partition, offset])
  return { change, differences, warnings: plan.warnings, basis, apply: () => plan.apply().catch(reject) }
}

export async function listSchedules(context: TaskContext, { group, topic }: QueueName): Promise<ScheduleSummary[]> {
  requireForPolling(context, 'DESCRIBE', { group, topic })
  requireTopic(context, topic)
  const { schedules } = await toCoordinator(context, group, sender =>
    sender.send(listSchedulesApi, { groupId: group, topic })
  )
  return schedules.map(({ name, cron, timeZone, skipIfUnfinished, skippedCount, skippedSinceMs, nextMs, error }) => {
    const skips = { skippedCount, skippedSinceMs: skippedCount > 0 ? skippedSinceMs : null }
    return { name, cron, timeZone, skipIfUnfinished, ...skips, nextMs, error }
  })
}

export async function planScheduleRemoval(context: TaskContext, change: ChangeOf<'remove-schedule'>): Promise<Plan> {
  const { group, topic, schedule: name } = change
  requirePermission(context, 'READ', 'GROUP', group)
  requirePermission(context, 'WRITE', 'TOPIC', topic)
  const schedule = (await listSchedules(context, change)).find(each => each.name === name)
  if (schedule === undefined) throw new ChangeRejected(`Queue ${group} has no schedule ${name} in topic ${topic}.`, 404)
  return {
    change,
    differences: [{ name: `Schedule ${name}`, before: `${schedule.cron} (${schedule.timeZone})`, after: null }],
    warnings: ['Jobs that are already due still run. An application that declares the schedule again restores it.'],
    async apply() {
      const request = { groupId: group, topic, name, definition: null }
      await toCoordinator(context, group, sender => sender.send(alterScheduleApi, request))
      return `Removed schedule ${name}.`
    }
  }
}

/** The queue's page polls its lists, so a denial is not counted. */
function requireForPolling(context: TaskContext, groupOperation: 'DESCRIBE' | 'READ', queue: QueueName): void {
  for (const need of [[groupOperation, 'GROUP', queue.group] as const, ['READ', 'TOPIC', queue.topic] as const]) {
    const [operation, type, name] = need
    if (!context.access.wouldAllow(operation, type, name))
      throw authorizationError(context.principal, operation, type, name)
  }
}

async function jobOperations(context: TaskContext, queue: QueueName): Promise<JobOperations> {
  const { group, topic } = queue
  const queues = queuesOf(context)
  requirePermission(context, 'READ', 'GROUP', group)
  requirePermission(context, 'READ', 'TOPIC', topic)
  if (!(await queues.exists(queue))) throw new ChangeRejected(`Queue ${group} does not consume topic ${topic}.`, 404)
  const cluster = jobCluster(context)
  const coordinator = async (): Promise<number> => queues.coordinatorOf(group)
  return new JobOperations({
    cluster,
    lists: new JobLists({ cluster, groupId: group, topic, coordinator, clock: queues.clock }),
    groupId: group,
    topic,
    deadJobs: queues.deadJobs(queue),
    async deadLetterTopic() {
      requirePermission(context, 'DESCRIBE_CONFIGS', 'GROUP', group)
      return queues.configsOf(group).get(DEAD_LETTER_SETTING) || null
    }
  })
}

function jobCluster(context: TaskContext): JobCluster {
  const queues = queuesOf(context)
  const node: JobCluster['node'] = async brokerId => {
    if (brokerId < 0) throw new BrokerError(Errors.LEADER_NOT_AVAILABLE, "the job's partition")
    // Every broker has the latest ControlJob version at the metadata.version that forwarding requires.
    return { ...senderTo(queues, brokerId), versionOf: api => api.accepted.max, address: { host: '', port: 0 } }
  }
  const leadersOf = (topic: string): { partitionIndex: number; leaderId: number }[] =>
    requireTopic(context, topic).partitions.map(({ index, leader }) => ({ partitionIndex: index, leaderId: leader }))
  return {
    node,
    metadata: async topics => ({ topics: topics.map(topic => ({ errorCode: 0, partitions: leadersOf(topic) })) }),
    leader: async (topic, index, purpose) => ({
      connection: await node(leadersOf(topic)[index]?.leaderId ?? -1, purpose)
    }),
    retry: run => retrying(queues, run)
  }
}

function toCoordinator<Response extends { readonly errorCode: number }>(
  context: TaskContext,
  groupId: string,
  send: (sender: ReturnType<QueueAccess['senderTo']>) => Promise<Response>
): Promise<Response> {
  const queues = queuesOf(context)
  return retrying(queues, async () => {
    const brokerId = queues.coordinatorOf(groupId)
    if (brokerId < 0) throw new BrokerError(Errors.COORDINATOR_NOT_AVAILABLE, `queue ${groupId}`)
    const response = await send(senderTo(queues, brokerId))
    check(`queue ${groupId}`, response)
    return response
  }).catch(reject)
}

/** Makes a missing response a retriable error, as it is for a client with sockets. */
function senderTo(queues: QueueAccess, brokerId: number): ReturnType<QueueAccess['senderTo']> {
  const fail = (error: Error): never => {
    if (error instanceof ChangeRejected) throw error
    throw new BrokerError(Errors.NETWORK_EXCEPTION, `broker ${brokerId}`, error.message)
  }
  return { send: (api, body) => queues.senderTo(brokerId).send(api, body).catch(fail) }
}

function retrying<T>({ clock }: QueueAccess, run: () => Promise<T>): Promise<T> {
  return retry(run, { clock, policy: RETRY_POLICY, isWorthRetrying: isRetriable })
}

function queuesOf({ queues }: TaskContext): QueueAccess {
  if (queues === undefined) throw new ChangeRejected('This console cannot reach job queues.', 404)
  return queues
}

/** The redrive reports its failures as plain errors, so every error is one for the user. */
function reject(error: Error): never {
  const isMissing = error instanceof JobError && error.code === 'JOB_NOT_FOUND'
  const status = error instanceof ChangeRejected ? error.status : isMissing ? 404 : 422
  throw new ChangeRejected(
    `${error.message.replace(/^[a-z]/, first => first.toUpperCase()).replace(/\.$/, '')}.`,
    status
  )
}
