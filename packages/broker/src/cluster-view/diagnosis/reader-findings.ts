// Applies the diagnosis rules to the groups, queues and transactions that this broker coordinates.
import type { Clock } from '@streambus/base'
import { PERIODIC_SLICE_MS, timeSlicer } from '@streambus/base/scheduling'
import {
  deletedJobsFindings,
  membersText,
  type Observation,
  queueFindings,
  ReaderPace,
  type Subject,
  transactionFindings,
  turnoverText,
  unfinishedFindings,
  withJobError
} from '@streambus/diagnosis'
import { sumFates, type TopicFates } from '@streambus/diagnosis/fates'
import { PROBLEM_MS } from '@streambus/diagnosis/lag'
import { RecentCounts } from '../../share/retention/recent-counts.ts'
import type { BrokerView } from '../broker-view.ts'
import type { LagMonitor } from '../lag/lag-monitor.ts'
import type { GroupLagView } from '../lag/lag-view.ts'
import { longTransactions } from '../lag/transaction-activity.ts'
import { type JobTotals, type QueueSum, type QueueView, queueSum } from '../queues/queue-view.ts'
import { SampleWindow } from './sample-window.ts'

const WINDOW_MS = 10_000

export interface ReaderParts {
  readonly peers: { readonly clock: Clock }
  readonly lag?: Pick<LagMonitor, 'backlogs' | 'importedTopics'> & Partial<Pick<LagMonitor, 'readers' | 'timelines'>>
}

export interface ReaderFindingsOptions {
  readonly view: BrokerView
  readonly clock: Clock
  /** Returns null during startup and shutdown. */
  readonly running: () => ReaderParts | null
  readonly groupFindings: (group: GroupLagView, nowMs: number) => readonly Observation[]
}

export class ReaderFindings {
  readonly #options: ReaderFindingsOptions
  readonly #jobTotals = new SampleWindow<ReadonlyMap<string, JobTotals | null>>(WINDOW_MS)
  /** The counts of deleted jobs. They are kept here because a partition's next leader starts from 0. */
  readonly #deletedJobs: RecentCounts
  /** By group id. */
  #paces = new Map<string, ReaderPace>()

  constructor(options: ReaderFindingsOptions) {
    this.#options = options
    this.#deletedJobs = new RecentCounts(options.clock)
  }

  /** `rows` counts the readers and their partitions, as a measure of the scan's cost. */
  async scan(): Promise<{ readonly findings: Observation[]; readonly rows: number }> {
    const { view, clock, running, groupFindings } = this.#options
    const [groups, queues] = await Promise.all([view.recentGroups?.() ?? view.groups(), view.queues()])
    // The coordinators use the cluster's clock, which corrects this broker's clock skew.
    const nowMs = (running()?.peers.clock ?? clock).wallMs()
    const transactions = await longTransactions(view.transactions(), running()?.lag?.backlogs, nowMs)
    const findings = transactionFindings(transactions, view.hangingTransactions(), nowMs)
    const pause = timeSlicer(clock, PERIODIC_SLICE_MS)
    const ids = [...groups.map(({ group }) => group.groupId), ...queues.map(({ groupId }) => groupId)]
    this.#paces = new Map(ids.map(id => [id, this.#paces.get(id) ?? new ReaderPace()]))
    for (const group of groups) {
      const { groupId: name } = group.group
      if (group.partitions.some(({ status }) => status === 'REWIND')) this.#paces.get(name)?.interrupt()
      else this.#observe(name, group.fates, { isHealthy: group.isHealthy === true })
      findings.push(...this.#complete({ kind: 'group', name }, groupFindings(group, nowMs), nowMs))
      await pause()
    }
    const totals = new Map<string, JobTotals | null>()
    const earlierTotals = this.#jobTotals.add(clock.monotonicMs(), totals)?.value
    for (const queue of queues) {
      const own = this.#queueFindings(queue, totals, earlierTotals?.get(queue.groupId) ?? null)
      const errors = queue.partitions.flatMap(({ topic, measure }) =>
        measure?.lastError ? { topic, ...measure.lastError } : []
      )
      const completed = this.#complete({ kind: 'queue', name: queue.groupId }, own, nowMs)
      findings.push(...completed.map(each => withJobError(each, errors)))
      await pause()
    }
    return { findings, rows: [...groups, ...queues].reduce((sum, { partitions }) => sum + 1 + partitions.length, 0) }
  }

  #queueFindings(view: QueueView, totals: Map<string, JobTotals | null>, earlier: JobTotals | null): Observation[] {
    const { groupId: id, workerCount, isPaused = false } = view
    // The workers of a queue that a mirror copies run at the source, which reports its problems.
    const isImported = this.#options.running()?.lag?.importedTopics(id)
    const partitions = view.partitions.filter(({ topic }) => isImported?.(topic) !== true)
    const topics = [...new Set(partitions.map(({ topic }) => topic))]
    const sum = queueSum(partitions)
    totals.set(id, sum.totals)
    const findings = queueFindings({ id, workerCount, isPaused, topics, ...sum, ...this.#paceOf(view, sum) }, earlier)
    const losses = partitions.map(({ topic, partition, measure }) => {
      return { topic, count: this.#deletedJobs.raise(`${topic} ${partition} ${id}`, measure?.recentlyDeleted ?? 0) }
    })
    return [...findings, ...deletedJobsFindings(id, losses)]
  }

  #paceOf(view: QueueView, sum: QueueSum): Pick<Parameters<typeof queueFindings>[0], 'pause' | 'trend'> {
    const { retried = 0, deadLettered = 0, discarded = 0 } = sum.totals ?? {}
    const failedCount = retried + deadLettered + discarded
    const pace = this.#paces.get(view.groupId)
    const ageMs = view.isPaused === true ? 0 : 1000 * (sum.oldestAgeSeconds ?? 0)
    const isHealthy = ageMs < PROBLEM_MS && (pace?.pause?.currentMs ?? 0) <= (pace?.pause?.longestMs ?? 0)
    this.#observe(view.groupId, view.fates, { failedCount, isHealthy })
    const trend = sum.jobs && pace?.observeBacklog(sum.jobs.ready + sum.jobs.blocked, ageMs)
    return { pause: pace?.pause ?? null, trend: trend ?? 'fine' }
  }

  #observe(id: string, fates: readonly TopicFates[] | undefined, state: Parameters<ReaderPace['observe']>[1]): void {
    if (fates !== undefined) this.#paces.get(id)?.observe(sumFates(fates), state, this.#options.clock.monotonicMs())
  }

  /** Adds the findings about unfinished work, and the reader's facts. */
  #complete(subject: Subject, own: readonly Observation[], nowMs: number): Observation[] {
    const work = this.#options.running()?.lag?.readers?.unfinishedWork(subject.name, nowMs)
    const all = [...own, ...(work ? unfinishedFindings({ ...work, subject }, nowMs) : [])]
    const isHarm = (each: Observation): boolean => !each.isHint && !each.needsConsequence
    // Beside a harmful finding, drop those that only keep an incident open. They must not become its explanation.
    const findings = all.some(isHarm) ? all.filter(each => !each.needsConsequence || each.isHint) : all
    if (!findings.some(isHarm)) return findings
    const facts = this.factsOf(subject, nowMs)
    return findings.map(each =>
      each.subject.kind === subject.kind ? { ...each, evidence: [...each.evidence, ...facts] } : each
    )
  }

  /** Empty if this broker does not coordinate the reader. */
  factsOf(subject: Subject, nowMs: number): string[] {
    const pace = this.#paces.get(subject.name)
    if (pace === undefined) return []
    const { readers, timelines } = this.#options.running()?.lag ?? {}
    const [noun, member] = subject.kind === 'queue' ? ['jobs', 'worker'] : ['records', 'member']
    const members = membersText(readers?.members(subject.name) ?? [], member)
    const turnover = turnoverText(timelines?.eventsOf(subject.name) ?? [], nowMs)
    return [pace.text(noun) ?? [], `${members} ${turnover}`.trim()].flat()
  }
}
