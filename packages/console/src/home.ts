// The home page's data: the cluster's problems, its traffic, and the groups and queues that most need attention.

import { sortGroups } from '@streambus/admin/list-order'
import { fullInMs, unmeasuredBrokersOf } from '@streambus/diagnosis'
import { BEHIND_SECONDS, type GroupFacts, type LagReason, reasonOf } from '@streambus/diagnosis/lag'
import type { BrokerFacts, TopicFacts, Totals } from './broker-facts.ts'
import { type BrokerReportFacts, type ClusterSource, type Completeness, missingIn } from './cluster-source.ts'
import { localEvents } from './events.ts'
import { findingsOf, hintsOf, type ShownFinding, statelessFindings } from './findings.ts'
import { DAY_MS, type History } from './history.ts'
import { NO_QUEUES, type QueueList, type QueueSource, queueList } from './queues.ts'
import type { Points } from './ring.ts'

/** The number of groups on the home page, and of queues. */
const ROWS_SHOWN = 20
const GROUP_LINE_POINTS = 96
const HOUR_MS = 3_600_000

export interface HomeSources {
  readonly facts: BrokerFacts
  /** Like `facts.counts`, these include the topics that the ACLs hide. Used only for counting. Default: `facts`. */
  readonly allTopics?: Pick<BrokerFacts, 'topicNames' | 'topic'>
  readonly cluster: ClusterSource
  /** If omitted, there are no job queues. */
  readonly queues?: QueueSource
  readonly history: History
  /** False if `metrics.enabled` is false. */
  readonly hasMetrics: () => boolean
  readonly wallMs: () => number
}

export interface GroupRow {
  readonly id: string
  readonly state: string
  readonly members: number
  /** The lag in records, or null if unknown. */
  readonly lag: number | null
  readonly lagSeconds: number | null
  readonly reason: LagReason | null
  /** The time lag in seconds over the last 24 hours. */
  readonly day: Points
}

export interface Home extends Completeness {
  readonly nowMs: number
  readonly broker: {
    readonly id: number
    readonly version: string
    readonly environment: string
    readonly clusterId: string
    readonly status: string
    readonly upMs: number
  }
  readonly hasMetrics: boolean
  /** Summed over the brokers that responded. */
  readonly totals: Totals
  readonly counts: {
    /** The topics and partitions exclude the internal topics. */
    readonly topics: number
    readonly partitions: number
    readonly groups: number
    /** The number of lagging groups, including those that are not reported as a problem. */
    readonly behind: number
  }
  readonly disks: readonly {
    readonly brokerId: number
    readonly path: string
    readonly used: number
    readonly free: number
    readonly size: number
  }[]
  readonly fullInMs: number | null
  readonly findings: readonly ShownFinding[]
  /** The mistakes that have done no harm yet. */
  readonly hints: readonly ShownFinding[]
  readonly omittedFindings: number
  /** False if a broker did not report, so that findings may be missing. */
  readonly isDiagnosisComplete: boolean
  /** The brokers that do not see whether their clients' requests fail or are slow. */
  readonly unmeasuredBrokers: readonly number[]
  readonly groups: readonly GroupRow[]
  readonly queues: QueueList
}

export async function homeOf(sources: HomeSources): Promise<Home> {
  const { facts, cluster, queues = NO_QUEUES, history, hasMetrics, wallMs } = sources
  const nowMs = wallMs()
  const [groups, listedQueues, brokers, diagnosis] = await Promise.all([
    cluster.groups(),
    queueList(queues, '', ROWS_SHOWN),
    cluster.brokers({ withChecks: false }),
    cluster.diagnosis?.()
  ])
  const { events } = await localEvents(cluster)
  const allGroups = groups.value
  const reports = brokers.value
  const freeBytes = history.points('diskFree', nowMs - HOUR_MS, nowMs, 60)
  const { topics, partitions } = userTopicCounts(sources)
  const missingBrokers = missingIn(groups, listedQueues, brokers)
  return {
    nowMs,
    missingBrokers,
    broker: {
      id: facts.brokerId,
      version: facts.version,
      environment: facts.environment,
      clusterId: facts.cluster().clusterId,
      status: facts.status(),
      upMs: nowMs - facts.startedWallMs
    },
    hasMetrics: hasMetrics(),
    totals: totalsOf(reports),
    counts: {
      topics,
      partitions,
      groups: allGroups.length,
      behind: allGroups.filter(isBehind).length
    },
    disks: reports.flatMap(({ id: brokerId, directories }) =>
      directories.map(({ path, usedBytes: used, availableBytes, totalBytes }) => {
        return { brokerId, path, used, free: availableBytes ?? 0, size: totalBytes ?? 0 }
      })
    ),
    fullInMs: fullInMs(freeBytes),
    findings: diagnosis === undefined ? await statelessFindings(cluster, queues, nowMs) : findingsOf(diagnosis, events),
    hints: hintsOf(diagnosis),
    omittedFindings: diagnosis?.omitted ?? 0,
    unmeasuredBrokers: diagnosis ? unmeasuredBrokersOf(diagnosis) : [],
    isDiagnosisComplete: diagnosis !== null && !diagnosis?.missingBrokers.length && missingBrokers.length === 0,
    groups: groupRowsOf(allGroups, ROWS_SHOWN, history, nowMs),
    queues: listedQueues
  }
}

/** Subtracts the few internal topics, because describing every topic at each poll would be slow in a large cluster. */
function userTopicCounts(sources: HomeSources): { topics: number; partitions: number } {
  const { topics, partitions } = sources.facts.counts()
  const internalTopics = internalTopicsOf(sources)
  return {
    topics: topics - internalTopics.length,
    partitions: internalTopics.reduce((count, topic) => count - topic.partitions.length, partitions)
  }
}

export function internalTopicsOf({ facts, allTopics = facts }: Pick<HomeSources, 'facts' | 'allTopics'>): TopicFacts[] {
  return allTopics
    .topicNames()
    .filter(name => name.startsWith('__'))
    .flatMap(name => allTopics.topic(name) ?? [])
    .filter(({ isInternal }) => isInternal)
}

function totalsOf(reports: readonly BrokerReportFacts[]): Totals {
  const sum = (name: Exclude<keyof Totals, 'connections'>): number =>
    reports.reduce((total, { traffic }) => total + (traffic?.[name] ?? 0), 0)
  return {
    recordsIn: sum('recordsIn'),
    recordsOut: sum('recordsOut'),
    bytesIn: sum('bytesIn'),
    bytesOut: sum('bytesOut'),
    connections: reports.reduce((total, { connections }) => total + connections, 0)
  }
}

export function groupRowOf(group: GroupFacts, reason: LagReason | null, history: History, nowMs: number): GroupRow {
  const day = history.groupPoints(group.group.groupId, nowMs - DAY_MS, nowMs, GROUP_LINE_POINTS)
  return {
    id: group.group.groupId,
    state: group.group.stateName,
    members: group.memberCount,
    lag: group.lag,
    lagSeconds: group.lagSeconds,
    reason,
    day: {
      times: [...day.times, nowMs],
      values: [...day.values, group.lagSeconds]
    }
  }
}

/** The rows of the `count` groups that most need attention. */
export function groupRowsOf(groups: readonly GroupFacts[], count: number, history: History, nowMs: number): GroupRow[] {
  return byVerdict(groups, nowMs)
    .slice(0, count)
    .map(group => groupRowOf(group, reasonOf(group, nowMs), history, nowMs))
}

function byVerdict(groups: readonly GroupFacts[], nowMs: number): GroupFacts[] {
  return sortGroups(groups, each => {
    const { group, lag, lagSeconds } = each
    return { id: group.groupId, reason: reasonOf(each, nowMs), lag, lagSeconds }
  })
}

function isBehind({ partitions }: GroupFacts): boolean {
  return partitions.some(({ lagSeconds }) => (lagSeconds ?? 0) >= BEHIND_SECONDS)
}
