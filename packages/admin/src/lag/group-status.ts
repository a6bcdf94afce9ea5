// Derives a group's status from its lag, its members and the broker's evaluation.
const TEXTS = {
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

export type Status = keyof typeof TEXTS

export interface Standing {
  /** Null: not known. */
  readonly lagSeconds: number | null
  readonly status: Status
}

/** The coordinator's evaluation of a group, from the admin API. Null values are unknown. */
export interface Seen {
  /** Transaction markers and aborted records in the lag, which consumers never receive. */
  readonly hiddenOffsets: number | null
  readonly lagSeconds: number | null
  /** Burrow's: OK, WARN, STOP, STALL, REWIND. */
  readonly status: string | null
  readonly trend: 'growing' | 'steady' | 'shrinking' | null
}

/** A group's state, from the Kafka protocol or from metrics. */
export interface Reading {
  /** Records left to consume; null if unknown. */
  readonly unread: number | null
  /** Null: not known. */
  readonly members: number | null
  /** Kafka's name; empty: not known. */
  readonly state: string
}

export function statusText(status: Status): string {
  return TEXTS[status]
}

/** `seen` is null without the admin API. Pure. */
export function statusOf({ unread, members, state }: Reading, seen: Pick<Seen, 'status' | 'trend'> | null): Status {
  if (unread === null) return 'unknown'
  if (unread === 0) return 'up-to-date'
  if (members === 0) return 'no-members'
  if (/Rebalance|Assigning|Reconciling/.test(state)) return 'rebalancing'
  if (seen === null) return 'reading'
  const troubles: Readonly<Record<string, Status>> = { STOP: 'stopped', STALL: 'stuck', REWIND: 'went-back' }
  const trouble = troubles[seen.status ?? '']
  if (trouble !== undefined) return trouble
  if (seen.trend === 'shrinking') return 'catching-up'
  return seen.trend === 'growing' || seen.status === 'WARN' ? 'falling-behind' : 'keeping-up'
}
