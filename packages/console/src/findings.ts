// Derives the findings: the cluster's current problems, each with a recommended action.
import { durationText, type GroupFacts, type LagReason } from '@streambus/admin/lag'
import type { ClusterSummary, HangingFacts } from './broker-facts.ts'
import { replicasOf } from './cluster.ts'
import { type BrokerReportFacts, brokersText, type Completeness } from './cluster-source.ts'
import type { Points } from './ring.ts'

export interface Finding {
  /** 'error' if records are being rejected or lost; 'warning' if that is imminent, or consumers are delayed. */
  readonly severity: 'error' | 'warning'
  readonly title: string
  readonly text: string
  readonly next: string
  /** The console page with details, such as '#/groups/billing'; null if there is none. */
  readonly page: string | null
  /** The record at which a group is stuck; null if the finding concerns no record. */
  readonly record: LagReason['record']
}

export interface ExplainedGroup {
  readonly facts: GroupFacts
  readonly reason: LagReason | null
}

export interface ClusterSnapshot extends Completeness {
  readonly reports: readonly Pick<BrokerReportFacts, 'id' | 'checks' | 'led' | 'underReplicated' | 'underMinIsr'>[]
  readonly brokers: ClusterSummary['brokers']
  /** Partitions without a leader. */
  readonly offlinePartitions: number
  /** Free bytes of the fullest disk during the last hour. */
  readonly freeBytes: Points
  readonly groups: readonly ExplainedGroup[]
  /** The ids of all groups whose lag is unknown. */
  readonly unknownGroups: readonly string[]
  readonly hangingTransactions: readonly HangingFacts[]
  /** The problems of job queues. */
  readonly queueFindings?: readonly Finding[]
}

/** A group that is merely slow becomes a finding at this lag. */
const HIGH_LAG_SECONDS = 60
/** Warn when retention may delete unread records within this time. */
export const HEADROOM_SECONDS = 3600
const FULL_WARNING_MS = 24 * 3_600_000
const FULL_ERROR_MS = 4 * 3_600_000
/** The minimum span of free-space samples that a disk-full forecast needs. */
const FREE_SPAN_MS_MIN = 10 * 60_000

const CHECKS: Readonly<Record<string, { readonly title: string; readonly next: string }>> = {
  broker: {
    title: 'A broker is not serving clients',
    next: 'It may be starting or stopping. Wait, then check its log.'
  },
  storage: { title: 'Storage has a problem', next: 'Free disk space, or check the broker’s log for the directory.' },
  cluster: { title: 'The cluster has a problem', next: 'Check the Cluster page and the broker’s log.' },
  network: {
    title: 'Connections are near their limit',
    next: 'Raise max.connections, or find the client that opens them.'
  },
  coordinator: {
    title: 'Some consumer groups are unavailable',
    next: 'Wait while the coordinator loads. The broker’s log names any partition that it cannot read.'
  },
  compaction: { title: 'Compaction is failing', next: 'Check the broker’s log, then restart the broker.' },
  memory: { title: 'Memory is low', next: 'Give the process more memory, or spread the load.' }
}

/** All findings, with errors before warnings. */
export function findingsOf(snapshot: ClusterSnapshot): readonly Finding[] {
  const { freeBytes, groups, hangingTransactions, offlinePartitions, unknownGroups } = snapshot
  const stalledFirst = groups.toSorted((a, b) => Number(isStalled(b)) - Number(isStalled(a)))
  const allFindings = [
    ...offlineFindings(offlinePartitions),
    ...healthFindings(snapshot),
    ...brokerFindings(snapshot),
    ...diskFindings(freeBytes),
    ...hangingFindings(hangingTransactions),
    ...unknownLagFindings(unknownGroups),
    ...stalledFirst.flatMap(groupFindings),
    ...(snapshot.queueFindings ?? [])
  ]
  return allFindings.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'))
}

/** One finding for each failing check, however many brokers report it. */
function healthFindings({ reports, brokers }: ClusterSnapshot): Finding[] {
  const failingChecks = reports.flatMap(({ id, checks }) =>
    checks.flatMap(check => (check.state === 'ok' ? [] : { ...check, id }))
  )
  return Array.from(
    Map.groupBy(failingChecks, ({ name }) => name),
    ([name, results]) => {
      const sentences = Array.from(
        Map.groupBy(results, ({ message }) => message.replace(/\.$/, '')),
        ([message, sameMessage]) =>
          brokers.length > 1 ? `${brokersText(sameMessage.map(({ id }) => id))}: ${message}.` : `${message}.`
      )
      return {
        severity: results.some(({ state }) => state === 'error') ? 'error' : 'warning',
        ...(CHECKS[name] ?? { title: `The check “${name}” fails`, next: 'Check the broker’s log.' }),
        text: sentences.join(' '),
        page: name === 'storage' ? '#/topics?sort=size' : '#/cluster',
        record: null
      }
    }
  )
}

function offlineFindings(count: number): Finding[] {
  if (count === 0) return []
  return [
    {
      severity: 'error',
      title: `${partitionsAre(count)} offline`,
      text: 'No eligible replica is running, so producers and consumers get errors.',
      next: 'Start a broker that holds a replica. The Topics page shows which topics are affected.',
      page: '#/topics',
      record: null
    }
  ]
}

function brokerFindings({ brokers, reports, missingBrokers }: ClusterSnapshot): Finding[] {
  const fencedIds = brokers.filter(({ isFenced }) => isFenced).map(({ id }) => id)
  const unresponsiveIds = missingBrokers.filter(id => !fencedIds.includes(id))
  const { underReplicated, underMinIsr } = replicasOf(reports)
  const commonFields = { page: '#/cluster', record: null }
  const findings: Finding[] = []
  if (fencedIds.length > 0 || underReplicated > 0) {
    const minIsrText =
      underMinIsr > 0 ? ` ${partitionsAre(underMinIsr)} below min.insync.replicas and reject acks=all.` : ''
    findings.push({
      ...commonFields,
      severity: underMinIsr > 0 ? 'error' : 'warning',
      title:
        fencedIds.length > 0
          ? `${brokersText(fencedIds)} ${fencedIds.length === 1 ? 'is' : 'are'} down`
          : 'Replicas are out of sync',
      text: `${partitionsAre(underReplicated)} under-replicated.${minIsrText}`,
      next:
        fencedIds.length > 0
          ? 'Restart it with its data, or replace it.'
          : 'Followers catch up unless a disk or the network is too slow.'
    })
  }
  if (unresponsiveIds.length > 0) {
    findings.push({
      ...commonFields,
      severity: 'warning',
      title: `${brokersText(unresponsiveIds)} did not respond`,
      text: 'Groups, transactions, traffic and problems may be missing from this page.',
      next: 'This is normal during a restart or an upgrade. Otherwise check the broker’s log and the network.'
    })
  }
  return findings
}

function unknownLagFindings(groupIds: readonly string[]): Finding[] {
  const [first] = groupIds
  if (first === undefined) return []
  return [
    {
      severity: 'warning',
      title: `The lag of ${groupIds.length === 1 ? first : `${groupIds.length} groups`} is unknown`,
      text: 'A consumed partition is offline, or its leader did not respond.',
      next: 'Check the Cluster page for a broker that is down.',
      page: groupIds.length === 1 ? `#/groups/${encodeURIComponent(first)}` : '#/groups',
      record: null
    }
  ]
}

function partitionsAre(count: number): string {
  return count === 1 ? '1 partition is' : `${count.toLocaleString('en')} partitions are`
}

/**
 * Extrapolates the time until the fullest disk is full. Null if free space is not shrinking, or samples are too few.
 */
export function fullInMs({ times, values }: Points): number | null {
  const samples = times.flatMap((timeMs, index) => {
    const freeBytes = values[index]
    return freeBytes === null || freeBytes === undefined ? [] : [{ timeMs, free: freeBytes }]
  })
  const first = samples[0]
  const last = samples.at(-1)
  if (first === undefined || last === undefined || last.timeMs - first.timeMs < FREE_SPAN_MS_MIN) return null
  const bytesPerMs = (first.free - last.free) / (last.timeMs - first.timeMs)
  return bytesPerMs <= 0 ? null : last.free / bytesPerMs
}

function diskFindings(freeBytes: Points): Finding[] {
  const remainingMs = fullInMs(freeBytes)
  if (remainingMs === null || remainingMs > FULL_WARNING_MS) return []
  return [
    {
      severity: remainingMs < FULL_ERROR_MS ? 'error' : 'warning',
      title: `A disk will be full in about ${durationText(remainingMs)}`,
      text: 'The forecast uses the last hour. A broker with a full disk rejects producers.',
      next: 'Find the largest topic and shorten its retention, or add space.',
      page: '#/topics?sort=size',
      record: null
    }
  ]
}

function hangingFindings(hangingTransactions: readonly HangingFacts[]): Finding[] {
  const first = hangingTransactions[0]
  if (first === undefined) return []
  const count =
    hangingTransactions.length === 1
      ? 'A transaction is hanging'
      : `${hangingTransactions.length} transactions are hanging`
  return [
    {
      severity: 'warning',
      title: `${count} in ${[...new Set(hangingTransactions.map(({ topic }) => topic))].slice(0, 3).join(', ')}`,
      text: `read_committed consumers are blocked at offset ${first.firstOffset} of ${first.topic}, partition ${first.partition}. No coordinator will end it.`,
      next: 'Abort it under Transactions. Consumers then continue without its records.',
      page: '#/transactions',
      record: null
    }
  ]
}

/** Whether a group will not recover by itself. False for a group without consumers, which may be restarting. */
function isStalled({ reason }: ExplainedGroup): boolean {
  return reason !== null && ['restarting', 'stuck', 'silent', 'neglected'].includes(reason.kind)
}

function groupFindings({ facts, reason }: ExplainedGroup): Finding[] {
  const { groupId } = facts.group
  const page = `#/groups/${encodeURIComponent(groupId)}`
  const lostRecords = facts.partitions.reduce((sum, each) => sum + (each.lostRecords ?? 0), 0)
  if (lostRecords > 0) {
    return [
      {
        severity: 'error',
        title: `${groupId} has missed ${lostRecords.toLocaleString('en')} records`,
        text: 'They were deleted by retention before the group read them.',
        next: 'Raise the topic’s retention.ms, then fix what slows the group down.',
        page,
        record: null
      }
    ]
  }
  if (reason === null) return []
  const headroom = facts.partitions.reduce(
    (least, { lag, headroomSeconds }) => Math.min(least, lag === 0 ? Infinity : (headroomSeconds ?? Infinity)),
    Infinity
  )
  if (headroom < HEADROOM_SECONDS) {
    return [
      {
        severity: 'error',
        title: `${groupId} loses records in about ${durationText(headroom * 1000)}`,
        text: `${reason.text} Retention will then delete unread records.`,
        next: `${reason.next} Raise retention.ms of the topic to gain time.`.trim(),
        page,
        record: reason.record
      }
    ]
  }
  const stalled = isStalled({ facts, reason })
  const hasHighLag = (facts.lagSeconds ?? 0) >= HIGH_LAG_SECONDS && !['catching-up', 'rewound'].includes(reason.kind)
  if (!stalled && !hasHighLag) return []
  const lagText = facts.lagSeconds === null ? '' : `, ${durationText(facts.lagSeconds * 1000)} behind`
  return [
    {
      severity: 'warning',
      title: `${groupId}: ${reason.label}${lagText}`,
      text: reason.text,
      next: reason.next,
      page: reason.kind === 'waiting' ? '#/transactions' : page,
      record: stalled || reason.kind === 'stopped' ? reason.record : null
    }
  ]
}
