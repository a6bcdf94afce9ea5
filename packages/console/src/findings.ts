// Presents the diagnosis on the home page, with a link to the page that has each finding's details.
import {
  currentSeverity,
  type Diagnosis,
  finding as diagnosed,
  type Finding,
  groupFindings,
  queueFindings,
  transactionFindings
} from '@streambus/diagnosis'
import { changedBefore, type HistoryEvent } from '@streambus/diagnosis/history'
import type { ClusterSource } from './cluster-source.ts'
import { type EventSummary, summaryOf } from './events.ts'
import type { QueueSource } from './queues.ts'

export interface ShownFinding extends Pick<Finding, 'subject' | 'title' | 'next' | 'clients' | 'record'> {
  /** A cause of the diagnosis, or one of the console's own. */
  readonly cause: string
  /** 'error' stands for a critical finding, and 'ended' for an incident that is no longer observed. */
  readonly severity: 'error' | 'warning' | 'ended'
  /** The evidence. */
  readonly text: string
  /** The console page with details, such as '#/groups/billing'; null if there is none. */
  readonly page: string | null
  /** When the incident began, in epoch milliseconds. Null if unknown, and for a consequence. */
  readonly sinceMs: number | null
  readonly consequences: readonly ShownFinding[]
  /** The related events that preceded an incident. They are not proven to be its cause. */
  readonly changedBefore?: readonly EventSummary[]
}

const SEVERITIES = { critical: 'error', warning: 'warning', ended: 'ended' } as const

const UNAVAILABLE: ShownFinding = {
  cause: 'diagnosis-unavailable',
  subject: { kind: 'cluster', name: '' },
  severity: 'warning',
  title: 'The diagnosis is unavailable',
  text: 'This broker has no recent diagnosis, so problems may be missing from this page.',
  next: 'If this lasts, check the broker’s log, or open the console of another broker.',
  page: null,
  sinceMs: null,
  clients: [],
  record: null,
  consequences: []
}

export function findingsOf(diagnosis: Diagnosis | null, events: readonly HistoryEvent[] = []): readonly ShownFinding[] {
  if (diagnosis === null) return [UNAVAILABLE]
  const changes = changedBefore(diagnosis.incidents, events)
  return diagnosis.incidents.map((each, index) => ({
    ...present(each),
    severity: SEVERITIES[currentSeverity(each)],
    sinceMs: each.sinceMs,
    consequences: each.consequences.map(present),
    changedBefore: changes[index]?.map(summaryOf) ?? []
  }))
}

export function hintsOf(diagnosis: Diagnosis | null | undefined): ShownFinding[] {
  return diagnosis?.hints?.map(present) ?? []
}

/** Applies the rules that need no history, for a source that has no diagnosis. */
export async function statelessFindings(
  cluster: ClusterSource,
  queues: QueueSource,
  nowMs: number
): Promise<ShownFinding[]> {
  const [brokers, transactions, groups, allQueues] = await Promise.all([
    cluster.brokers({ withChecks: true }),
    cluster.transactions(),
    cluster.groups(),
    queues.all()
  ])
  const failedChecks = brokers.value.flatMap(({ id, checks }) =>
    checks
      .filter(({ state }) => state !== 'ok')
      .map(({ name, state, message }) =>
        diagnosed({
          cause: `${name}-check` as Finding['cause'],
          severity: state === 'warning' ? 'warning' : 'critical',
          subject: { kind: 'broker', name: String(id) },
          title: `The ${name} check of broker ${id} reports a problem`,
          evidence: [message],
          next: ''
        })
      )
  )
  return [
    ...failedChecks,
    ...transactionFindings([], transactions.value.hanging, nowMs),
    ...groups.value.flatMap(group =>
      groupFindings(group, nowMs).filter(each => !each.needsConsequence && !each.isHint)
    ),
    ...allQueues.value.flatMap(queue => queueFindings(queue, null))
  ].map(present)
}

function present(finding: Finding): ShownFinding {
  const { cause, subject, title, evidence, next, clients, record } = finding
  const severity = SEVERITIES[finding.severity]
  const text = evidence.join(' ')
  const page = pageOf(finding)
  return { cause, subject, severity, title, text, next, page, sinceMs: null, clients, record, consequences: [] }
}

const PAGES_BY_CAUSE: Partial<Record<Finding['cause'], string>> = {
  'disk-full': '#/topics?sort=size',
  'disk-filling': '#/topics?sort=size',
  'partitions-offline': '#/topics',
  'under-min-isr': '#/topics',
  'under-replicated': '#/topics',
  'transaction-hanging': '#/transactions'
}

function pageOf({ cause, subject: { kind, name } }: Finding): string {
  if (kind === 'client') return '#/clients'
  return PAGES_BY_CAUSE[cause] ?? (kind === 'cluster' ? '#/cluster' : `#/${kind}s/${encodeURIComponent(name)}`)
}
