// Agent commands that find the unfinished jobs of share groups, and the time until retention deletes them.
import { type Clock, skippedMs } from '@streambus/base'
import { CLEANUP_PAUSE } from '@streambus/broker/config'
import { pauseEndMs } from './cleanup-pauses.ts'
import type { AgentContext } from './context.ts'

/** The unfinished jobs of one share group in one partition. */
export interface UnfinishedJobs {
  readonly group: string
  readonly topic: string
  readonly partition: number
  readonly startOffset: number
  readonly hasWorkers: boolean
  /** Whether a job is ready, running or being dead-lettered. Also true if the leader did not report. */
  readonly hasDueJobs: boolean
  /** A counter that grows when a job is finished or an attempt fails. */
  readonly progress: number
}

export interface ExpiringJobs extends UnfinishedJobs {
  /** The topic's `retention.ms`; Infinity if it has no limit. */
  readonly retentionMs: number
  /** The time until retention deletes the first job. At 0, the next retention check does. */
  readonly headroomMs: number
  /** Retention spares these jobs, and deletes them only once they are finished. */
  readonly areKept: boolean
}

export interface CoordinatorReport {
  readonly jobs: readonly UnfinishedJobs[]
  /** The topics for which a share group has start offsets. */
  readonly topics: readonly string[]
}

export function queueRetentionCommands(context: AgentContext, clock: Clock) {
  return {
    /** The unfinished jobs of the share groups that this broker coordinates. */
    unfinishedJobs: () => unfinishedJobs(context),
    /** Adds the headroom, and omits the partitions that this broker does not lead. */
    async expiringJobs(reports: readonly CoordinatorReport[]) {
      const all = [...reports.flatMap(({ jobs }) => jobs), ...jobsWithoutGroup(context, reports)]
      return all.flatMap(jobs => withHeadroom(context, clock, jobs) ?? [])
    }
  }
}

/** A producer on an existing topic only configures the group that is named like it. The first worker creates it. */
function* jobsWithoutGroup({ parts }: AgentContext, reports: readonly CoordinatorReport[]): Generator<UnfinishedJobs> {
  const { image } = parts().controller
  for (const name of image.configuredGroups()) {
    if (image.configsOf('group', name).get('share.auto.offset.reset') !== 'earliest') continue
    if (reports.some(({ topics }) => topics.includes(name))) continue
    for (const partition of image.topicByName(name)?.partitions.keys() ?? [])
      yield { group: name, topic: name, partition, startOffset: 0, hasWorkers: false, hasDueJobs: true, progress: 0 }
  }
}

async function unfinishedJobs({ parts }: AgentContext): Promise<CoordinatorReport> {
  const { coordinators, queues } = parts()
  const groups = [...coordinators.groups.runtime.shards()].flatMap(shard => [...shard.groups()])
  // The result of `queues.all()` is cached, and may precede the last time skip.
  const views = await Promise.all(groups.filter(({ type }) => type === 'share').map(each => queues.one(each.groupId)))
  const result: UnfinishedJobs[] = []
  for (const { groupId: group, workers, partitions } of views.filter(view => view !== null)) {
    for (const { topic, partition, measure } of partitions) {
      const id = { group, topic, partition, hasWorkers: workers.some(({ topics }) => topics.includes(topic)) }
      if (measure === null) result.push({ ...id, startOffset: 0, hasDueJobs: true, progress: 0 })
      else if (Object.values(measure.jobs).some(count => count > 0)) {
        const { startOffset, jobs, totals } = measure
        const progress = totals.completed + totals.retried + totals.deadLettered + totals.discarded
        const hasDueJobs = jobs.ready + jobs.inFlight + jobs.deadLettersPending > 0
        result.push({ ...id, startOffset, hasDueJobs, progress })
      }
    }
  }
  return { jobs: result, topics: views.flatMap(view => view?.partitions.map(({ topic }) => topic) ?? []) }
}

/** The broker's own headroom estimate does not fit here: it ignores skipped time, and assumes that writes continue. */
function withHeadroom({ parts }: AgentContext, clock: Clock, jobs: UnfinishedJobs): ExpiringJobs | null {
  const { controller, partitions, settingsOf } = parts()
  const topic = controller.image.topicByName(jobs.topic)
  const leader = partitions.leader(jobs.topic, jobs.partition)
  if (!topic || typeof leader === 'string') return null
  const {
    log,
    remote,
    clientLogStart,
    limits: { keepsJobs: areKept }
  } = leader.replica
  const configs = new Map([...topic.configs].filter(([name]) => name !== CLEANUP_PAUSE))
  const limits = settingsOf({ ...topic, configs }).log
  const retentionMs = limits.retentionMs < 0 ? Number.POSITIVE_INFINITY : limits.retentionMs
  const nowMs = clock.wallMs()
  const pausedMs = pauseEndMs(topic.configs.get(CLEANUP_PAUSE), nowMs) - nowMs
  return log.lookUp(({ all }) => {
    const onlyRemote = remote?.segments.filter(({ baseOffset }) => baseOffset < log.logStartOffset) ?? []
    const offset = Math.max(jobs.startOffset, clientLogStart)
    const [segment, ...newer] = [...onlyRemote, ...all].filter(({ endOffset }) => endOffset > offset)
    if (segment === undefined) return null
    const { maxTimestampMs } = segment
    const newestMs = maxTimestampMs < 0 && 'writtenMs' in segment ? segment.writtenMs : maxTimestampMs
    const appendMs = 'lastAppendMs' in segment && segment.lastAppendMs >= 0 ? segment.lastAppendMs : newestMs
    const ageMs = nowMs - newestMs + skippedMs(clock.skips, appendMs)
    const newerBytes = newer.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
    const exceedsSize = limits.retentionBytes >= 0 && newerBytes >= limits.retentionBytes
    return { ...jobs, areKept, retentionMs, headroomMs: Math.max(pausedMs, exceedsSize ? 0 : retentionMs - ageMs) }
  })
}
