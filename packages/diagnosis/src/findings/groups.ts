// The findings of a consumer group: its coordinator's verdict, and the records that retention takes from it.
import { counted, formatDuration } from '@streambus/base/format'
import type { GroupFacts, PartitionLagFacts } from '../lag/group-facts.ts'
import { reasonOf } from '../lag/lag-reason.ts'
import { lossOf } from '../lag/lost-records.ts'
import { BEHIND_SECONDS, HEADROOM_SECONDS_MIN, maxBy } from '../lag/observation.ts'
import { PROBLEM_MS, partitionText } from '../lag/verdict.ts'
import { type Finding, finding, type Observation, type Subject } from './finding.ts'

/** The cause first, and then its consequences. */
export function groupFindings(group: GroupFacts, nowMs: number): Observation[] {
  const { kind, cause, label, text, next, clients, topics, record } = reasonOf(group, nowMs)
  const subject: Subject = { kind: 'group', name: group.group.groupId }
  const losses = lostRecords(group, subject)
  if (cause === 'records-lost' || (cause === null && losses.length > 0)) return losses
  if (cause === null && kind !== 'silent' && !isWaiting(group, nowMs)) return []
  const title = `Group ${subject.name}: ${label}`
  const evidence = [text, ...lagFacts(group)]
  const fields = { subject, title, evidence, next, clients, topics, record }
  if (kind === 'silent' && cause === null)
    return [finding({ ...fields, cause: 'consumer-not-committing', isHint: true })]
  if (cause === null) return [finding({ ...fields, cause: 'backlog-ageing', needsConsequence: true })]
  const consequences = losses.length > 0 ? losses : retentionRisk(group, subject)
  return [finding({ ...fields, cause }), ...consequences]
}

/** Whether records wait without progress. That alone opens no incident, but it keeps an open one from closing. */
function isWaiting({ isHealthy, partitions }: GroupFacts, nowMs: number): boolean {
  const waits = ({ lagSeconds, commitMs }: PartitionLagFacts): boolean =>
    Math.min((lagSeconds ?? 0) * 1000, nowMs - commitMs) >= PROBLEM_MS
  return isHealthy === false && partitions.some(waits)
}

function lagFacts({ lag, lagSeconds, partitions, uncommitted = [] }: GroupFacts): string[] {
  if (!lag) return []
  const all = [...partitions, ...uncommitted]
  const where = `${all.filter(each => each.lag).length} of ${counted(all.length, 'partition')}`
  const age = lagSeconds ? `, and the oldest has waited ${formatDuration(lagSeconds * 1000)}` : ''
  return [`The lag is ${counted(lag, 'record')} in ${where}${age}.`]
}

function lostRecords(group: GroupFacts, subject: Subject): Finding[] {
  const loss = lossOf(group)
  if (loss === null) return []
  const { text, next, topics, clients } = group.reason?.kind === 'lost' ? group.reason : loss.reason
  const title = `Group ${subject.name}: ${counted(loss.records, 'record')} deleted unread`
  return [
    finding({ cause: 'records-lost', severity: 'critical', subject, title, evidence: [text], next, topics, clients })
  ]
}

function retentionRisk({ partitions }: GroupFacts, subject: Subject): Finding[] {
  const headroomIn = (each: PartitionLagFacts): number => each.headroomSeconds ?? Number.POSITIVE_INFINITY
  const behind = partitions.filter(({ lagSeconds }) => (lagSeconds ?? 0) >= BEHIND_SECONDS)
  const worst = maxBy(behind, each => -headroomIn(each))
  if (worst === undefined || headroomIn(worst) >= HEADROOM_SECONDS_MIN) return []
  return [
    finding({
      cause: 'retention-risk',
      severity: 'critical',
      subject,
      title: `Group ${subject.name}: retention will delete unread records`,
      evidence: [
        `The next record of ${partitionText(worst)} may be deleted in ${formatDuration(headroomIn(worst) * 1000)}.`
      ],
      next: 'Raise retention.ms or retention.bytes of the topic to gain time.',
      topics: [worst.topic]
    })
  ]
}
