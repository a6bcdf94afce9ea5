// What the state of a job queue consists of, and what each operation on a whole queue does with it. A queue is a share
// group in one topic. A new kind of group record must name its part here, and every operation must decide on a part.
import type { GroupRecord } from './group-record.ts'

/** The parts of a queue's state, with their names for users. */
const QUEUE_PARTS = {
  /** The records of the queue's topic. The leader derives the known job ids from them. */
  jobs: 'jobs and their ids',
  /** The settings of the topic and of the group, in the metadata. */
  settings: 'settings',
  /** Which jobs are completed or cancelled, and the attempts and due times of the others. */
  progress: 'progress',
  schedules: 'schedules',
  /** The records of the topic that the group's settings name. */
  deadLetters: 'dead letters',
  /** Which finished jobs are dead, cancelled, skipped or deleted, and how many. */
  outcomes: 'outcomes of finished jobs',
  /** The starts that the rate limit has permitted in its current period. */
  rateLimit: 'rate limit count'
} as const
type QueuePart = keyof typeof QUEUE_PARTS

/** Null if the record is about a consumer group or about connected members. */
const PART_OF_RECORD = {
  'share-progress': 'progress',
  'share-page': 'progress',
  schedule: 'schedules',
  'share-group': 'rateLimit',
  'fate-ledger': 'outcomes',
  'fate-range': 'outcomes',
  'share-member': null,
  'share-assignment': null,
  offset: null,
  'classic-group': null,
  'consumer-group': null,
  'consumer-member': null,
  'target-assignment': null,
  'target-member': null,
  'current-assignment': null,
  regex: null
} as const satisfies Record<GroupRecord['kind'], QueuePart | null>

type Kind = GroupRecord['kind']
type KindOf<Part> = { [K in Kind]: (typeof PART_OF_RECORD)[K] extends Part ? K : never }[Kind]

/** A record that moves with its queue to another topic id or cluster; see queue-sections.ts. */
export type QueueRecord = Extract<GroupRecord, { readonly kind: KindOf<'progress' | 'schedules'> }>

export function isQueueRecord(record: GroupRecord | null): record is QueueRecord {
  const part = record && PART_OF_RECORD[record.kind]
  return part === 'progress' || part === 'schedules'
}

/** The operation keeps the part. If it cannot in one case, such as a topic that was not selected, it says so itself. */
const KEPT = null
const UNKNOWN = 'they become unknown'
const NEW_PERIOD = 'a new period begins'

/** For each operation and part: KEPT, or what the user must expect instead. */
const QUEUE_OPERATIONS = {
  backup: {
    jobs: KEPT,
    settings: KEPT,
    progress: KEPT,
    schedules: KEPT,
    deadLetters: KEPT,
    outcomes: KEPT,
    rateLimit: KEPT
  },
  topicRestore: {
    jobs: KEPT,
    settings: KEPT,
    progress: KEPT,
    schedules: KEPT,
    deadLetters: KEPT,
    outcomes: UNKNOWN,
    rateLimit: NEW_PERIOD
  },
  undelete: {
    jobs: KEPT,
    settings: KEPT,
    progress: KEPT,
    schedules: KEPT,
    deadLetters: KEPT,
    outcomes: KEPT,
    rateLimit: KEPT
  },
  standby: {
    jobs: KEPT,
    settings: KEPT,
    progress: KEPT,
    schedules: KEPT,
    deadLetters: KEPT,
    outcomes: UNKNOWN,
    rateLimit: NEW_PERIOD
  },
  mirror: {
    jobs: KEPT,
    settings: KEPT,
    progress: 'all jobs from the first unfinished one on run again',
    schedules: 'they must be declared again',
    deadLetters: KEPT,
    outcomes: UNKNOWN,
    rateLimit: NEW_PERIOD
  },
  apply: {
    jobs: KEPT,
    settings: KEPT,
    progress: KEPT,
    schedules: KEPT,
    deadLetters: KEPT,
    outcomes: KEPT,
    rateLimit: KEPT
  },
  export: {
    jobs: 'use a backup',
    settings: KEPT,
    progress: 'use a backup',
    schedules: 'the application declares them',
    deadLetters: 'use a backup',
    outcomes: 'use a backup',
    rateLimit: 'the workers set the limit'
  }
} as const satisfies Record<string, Record<QueuePart, string | typeof KEPT>>

/** Names the parts that an operation never keeps, each with its consequence or remedy. Empty if there are none. */
export function partsNotKept(operation: keyof typeof QUEUE_OPERATIONS): string {
  const decisions = Object.entries(QUEUE_OPERATIONS[operation]) as [QueuePart, string | null][]
  const partsByText = Map.groupBy(decisions, ([, text]) => text)
  partsByText.delete(KEPT)
  return Array.from(
    partsByText,
    ([text, own]) => `${own.map(([part]) => QUEUE_PARTS[part]).join(', ')} (${text})`
  ).join('; ')
}
