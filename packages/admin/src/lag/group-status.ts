// Derives a group's status from its lag, its members and the broker's evaluation.
const STATUS_TEXTS = {
  'up-to-date': 'up to date',
  'no-members': 'inactive: no members',
  stopped: 'stopped: not committing',
  stuck: 'stuck: commits the same offset',
  'went-back': 'rewound to older records',
  'falling-behind': 'falling behind',
  'catching-up': 'catching up',
  'keeping-up': 'keeping up',
  rebalancing: 'rebalancing',
  reading: 'has members',
  unknown: 'lag unknown'
} as const

export type GroupStatus = keyof typeof STATUS_TEXTS

export interface LagSummary {
  /** Null if the broker does not report the value. */
  readonly lagSeconds: number | null
  readonly status: GroupStatus
}

/** The coordinator's evaluation of a group, from the admin API. Null values are unknown. */
export interface LagEvaluation {
  /** Transaction markers and aborted records in the lag, which consumers never receive. */
  readonly hiddenOffsets: number | null
  readonly lagSeconds: number | null
  /** The consumer status as the lag monitor Burrow defines it: OK, WARN, STOP, STALL or REWIND. */
  readonly status: string | null
  readonly trend: 'growing' | 'steady' | 'shrinking' | null
}

/** A group's state, from the Kafka protocol or from metrics. */
export interface GroupActivity {
  /** Records left to consume; null if unknown. */
  readonly unread: number | null
  /** The number of members; null if the broker does not report it. */
  readonly members: number | null
  /** Kafka's group state, such as Stable; empty if unknown. */
  readonly state: string
}

export function statusText(status: GroupStatus): string {
  return STATUS_TEXTS[status]
}

/** `evaluation` is null if the admin API is unavailable. */
export function statusOf(
  { unread, members, state }: GroupActivity,
  evaluation: Pick<LagEvaluation, 'status' | 'trend'> | null
): GroupStatus {
  if (unread === null) return 'unknown'
  if (unread === 0) return 'up-to-date'
  if (members === 0) return 'no-members'
  if (/Rebalance|Assigning|Reconciling/.test(state)) return 'rebalancing'
  if (evaluation === null) return 'reading'
  const problems: Readonly<Record<string, GroupStatus>> = { STOP: 'stopped', STALL: 'stuck', REWIND: 'went-back' }
  const problem = problems[evaluation.status ?? '']
  if (problem !== undefined) return problem
  if (evaluation.trend === 'shrinking') return 'catching-up'
  return evaluation.trend === 'growing' || evaluation.status === 'WARN' ? 'falling-behind' : 'keeping-up'
}
