// The fates of records as the admin API, the CLI and the console show them, and the step that processes one again.

import { counted, formatDuration, shellArguments, shellWord } from '@streambus/base/format'
import {
  type Fate,
  type FateRange,
  type FateReason,
  FINAL_FATES,
  type FinalFate,
  OPEN_FATES
} from '@streambus/protocol/fates'

export const FATES: readonly Fate[] = [...OPEN_FATES, ...FINAL_FATES]

/** A reader (a consumer group or a queue) is stuck if a record has waited this long while its position did not move. */
const STUCK_MS = 60_000
/** Two bounds of a time that are closer than this are shown as one time. */
const EXACT_MS = 2_000

export interface RecordPosition {
  readonly partition: number
  readonly offset: number
}

/** Times are wall times. */
export interface RecordFate {
  /** `none`: the record precedes the reader's first offset, so it is not the reader's work. */
  readonly fate: Fate | 'none'
  readonly reason: FateReason | null
  /** When the record got its fate. For a finished record, this is only an upper bound. */
  readonly timeMs: number | null
  /** The lower bound of the time at which a consumer group finished the record. */
  readonly earliestMs: number | null
  readonly clientId: string | null
  /** A dead job's letter in the dead-letter topic, or a retried job's copy in its own topic. */
  readonly link: RecordPosition | null
  /** The deliveries of an unfinished job. */
  readonly attempts: number | null
}

export interface ReaderFate extends RecordFate {
  readonly group: string
  readonly isQueue: boolean
  readonly memberCount: number
  /** The reader's first unfinished offset in the record's partition, and when it last moved. */
  readonly position: number | null
  readonly movedMs: number | null
}

/** A reader's records by fate. An open count is null while a partition is unavailable. */
export interface FateCounts extends Readonly<Record<FinalFate, number>> {
  readonly waiting: number | null
  readonly inProgress: number | null
  /** The dead-lettered jobs that have been neither retried nor discarded. */
  readonly deadJobs: number
  /** When a record was last finished. */
  readonly finishedMs: number | null
}

export interface TopicFates extends FateCounts {
  readonly topic: string
}

export interface ExceptionRange extends Omit<FateRange, 'linkPartition' | 'linkOffset'> {
  readonly topic: string
  readonly partition: number
  readonly timeMs: number
}

export function sumFates(topics: readonly FateCounts[]): FateCounts {
  const sum = (key: Fate | 'deadJobs'): number => topics.reduce((total, each) => total + (each[key] ?? 0), 0)
  const open = (key: Fate): number | null => (topics.some(each => each[key] === null) ? null : sum(key))
  const final = Object.fromEntries(FINAL_FATES.map(fate => [fate, sum(fate)])) as Record<FinalFate, number>
  const finishedMs = topics.reduce((latest, each) => Math.max(latest, each.finishedMs ?? -1), -1)
  const times = { finishedMs: finishedMs < 0 ? null : finishedMs }
  return { waiting: open('waiting'), inProgress: open('inProgress'), ...final, deadJobs: sum('deadJobs'), ...times }
}

/** A fate's name in JSON and in metric labels. */
export function fateLabel(fate: Fate | 'none'): string {
  return fate === 'inProgress' ? 'in_progress' : fate
}

/** The record whose fate is described. `timeMs` is its timestamp, or null if the log no longer has it. */
export interface TracedRecord extends RecordPosition {
  readonly topic: string
  readonly timeMs: number | null
}

const REASON_TEXTS: Readonly<Record<FateReason, (client: string) => string>> = {
  reset: client => `when ${client} reset its offsets`,
  seek: client => `when ${client} moved past it without fetching it`,
  'no-offset': client => `because it had no valid committed offset, and ${client} started after it`,
  retention: () => 'because retention deleted it first',
  'delete-records': () => 'because a DeleteRecords request deleted it first',
  compaction: () => 'because compaction removed it first',
  'topic-deleted': () => 'because its topic was deleted first',
  removed: () => 'because retention or a DeleteRecords request deleted it first',
  'dead-lettered': () => 'and has its dead letter',
  retried: () => 'which was retried as a new job',
  discarded: () => 'which was discarded',
  'no-evidence': () => 'has moved past it, but no broker can tell whether it fetched it',
  uncommitted: () => 'has not committed it, and no broker can tell whether it has fetched it',
  'no-position': () => 'has no offset in this partition',
  'not-recorded': () => 'has no recorded fate for it',
  'possible-gap': () => 'but the log no longer shows whether its record had been aborted or compacted away',
  truncated: () => 'passed its offset before the partition lost records',
  unavailable: () => 'cannot be checked now: try again'
}

/** Why a record or a range has its fate, as the end of a sentence. */
function reasonText({ reason, clientId }: Pick<RecordFate, 'reason' | 'clientId'>): string {
  return reason === null ? '' : (REASON_TEXTS[reason]?.(clientId ? `client ${clientId}` : 'a client') ?? reason)
}

/** What the reader has done with the record, as the rest of a sentence that begins with the reader's name. */
export function fateText(reader: ReaderFate, record: TracedRecord, nowMs: number): string {
  const { fate, timeMs, clientId, isQueue } = reader
  const at = timeMs === null ? '' : ` at ${timeText(timeMs)}`
  const reason = reasonText(reader)
  switch (fate) {
    case 'none':
      return 'began to read after it'
    case 'waiting':
    case 'inProgress':
      return openText(reader, record, nowMs)
    case 'finished':
      return `${isQueue ? 'completed' : 'committed'} it${finishedText(reader)}`
    case 'skipped':
      return `skipped it${at}, ${reason}`
    case 'expired':
    case 'deleted':
      return `lost it${at}, ${reason}`
    case 'dead':
      return reader.reason === 'dead-lettered' ? `gave up on it${at}, ${reason}` : `gave up on the job, ${reason}${at}`
    case 'cancelled':
      return `cancelled it${at}${clientId ? `, for client ${clientId}` : ''}`
    case 'unknown':
      return reader.reason === 'possible-gap' ? `passed its offset${finishedText(reader)}, ${reason}` : reason
  }
}

function finishedText({ timeMs, earliestMs }: RecordFate): string {
  if (timeMs === null) return ''
  if (earliestMs === null) return ` by ${timeText(timeMs)}`
  const earliest = timeText(earliestMs)
  const latest = timeText(timeMs)
  return timeMs - earliestMs < EXACT_MS ? ` at ${latest}` : ` between ${earliest} and ${latest}`
}

function openText(reader: ReaderFate, record: TracedRecord, nowMs: number): string {
  const { fate, isQueue, memberCount, position, movedMs, attempts } = reader
  if (isQueue) {
    if (fate === 'inProgress') return `is running it, in attempt ${attempts}`
    const tried = attempts ? `, after ${counted(attempts, 'attempt')}` : ''
    return `has it waiting${tried}${memberCount === 0 ? ', and has no workers' : ''}`
  }
  const state = fate === 'waiting' ? 'has not fetched it' : 'has fetched it, but not committed it'
  const stuckMs = nowMs - Math.max(movedMs ?? nowMs, record.timeMs ?? 0)
  if (stuckMs < STUCK_MS) return state
  const place = position === record.offset ? 'at it' : `before it, at offset ${position},`
  return `has been stuck ${place} for ${formatDuration(stuckMs)}${memberCount === 0 ? ' without members' : ''}, and ${state}`
}

interface NextStep {
  readonly text: string
  readonly command: string
}

/** The step that processes a skipped or dead record again; null if there is none. */
export function nextStep(reader: ReaderFate, { topic, partition, offset, timeMs }: TracedRecord): NextStep | null {
  const { fate, reason, group, isQueue } = reader
  if (fate === 'dead' && reason === 'dead-lettered') {
    const command = `streambus queues retry --topic ${shellWord(topic)} ${shellArguments([group, `${partition}:${offset}`])}`
    return { text: 'Retry the job. Every group of the topic receives it again.', command }
  }
  if (fate !== 'skipped' || timeMs === null) return null
  const target = `--topic ${shellWord(`${topic}:${partition}`)} --to-offset ${offset}`
  const stop = `Stop the ${isQueue ? "queue's workers" : "group's consumers"}, and run this command with --execute.`
  return {
    text: `${stop} All later records of the partition are processed again too.`,
    command: `streambus ${isQueue ? 'queues' : 'group'} reset-offsets ${target} ${shellArguments([group])}`
  }
}

function timeText(timeMs: number): string {
  return `${new Date(timeMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`
}
