// Reads from a reader's ledgers which work has recently left it unfinished, for the diagnosis.
import { DEAD_WINDOW_MS, type TopicDeletion, UNFINISHED_WINDOW_MS, type UnfinishedWork } from '@streambus/diagnosis'
import type { ExceptionRange } from '@streambus/diagnosis/fates'
import type { Ledger } from '../../coordinator/group/fates/ledger.ts'
import { positionAt } from '../../coordinator/group/fates/position-times.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { deletedWithTopic } from './fate-counts.ts'

type Topics = Pick<MetadataImage, 'topicByName' | 'retained'>
type Times = Readonly<Record<'nowMs' | 'memberMs', number>>

/** `memberMs` is the last time at which the reader is known to have had a member. */
export function unfinishedWork(
  ledgers: readonly Ledger[],
  image: Topics,
  { nowMs, memberMs }: Times
): Omit<UnfinishedWork, 'subject'> | null {
  if (ledgers.every(({ head, slotCount }) => slotCount === 0 && head.deletedMs < 0 && head.unlistedDead === 0))
    return null
  const { live = [], deleted = [] } = Object.groupBy(ledgers, ({ head }) => (head.deletedMs < 0 ? 'live' : 'deleted'))
  const withDead = live.filter(({ deadCount }) => deadCount > 0)
  const endedIn = ({ head }: Ledger): number =>
    head.readOffset - head.unfinishedCount - Math.max(head.firstOffset, positionAt(head.times, nowMs - DEAD_WINDOW_MS))
  return {
    ranges: live.flatMap(unfinishedRanges),
    deletions: [...Map.groupBy(deleted, ({ id }) => id.topicId).values()].flatMap(
      own => deletionOf(own, image, { nowMs, memberMs }) ?? []
    ),
    deadJobs: { count: sum(withDead, each => each.deadCount), topics: withDead.map(({ head }) => head.topic) },
    endedCount: sum(live, each => Math.max(0, endedIn(each)))
  }
}

function unfinishedRanges({ ranges, head: { topic }, id: { partition } }: Ledger): ExceptionRange[] {
  return ranges
    .filter(({ fate }) => fate === 'skipped' || fate === 'dead')
    .map(range => ({ ...range, topic, partition }))
}

/** Null if the reader had finished the topic, or had not used it for a long time. */
function deletionOf(ledgers: readonly Ledger[], image: Topics, { nowMs, memberMs }: Times): TopicDeletion | null {
  const [{ id, head }] = ledgers as [Ledger]
  const { topic, deletedMs: timeMs } = head
  // A queue may hold only delayed jobs. A group's members may have left this topic long ago.
  const usedMs = Math.max(head.isQueue ? memberMs : -Infinity, ...ledgers.map(each => each.head.finishedMs))
  const wasInUse = timeMs - usedMs < UNFINISHED_WINDOW_MS
  const records = sum(ledgers, each => (each.head.endOffset < 0 ? 0 : deletedWithTopic(each)))
  if (!wasInUse || records === 0 || nowMs - timeMs >= UNFINISHED_WINDOW_MS) return null
  const canBeUndeleted = image.retained.byId(id.topicId) !== undefined
  return { topic, timeMs, records, canBeUndeleted, isNameTaken: image.topicByName(topic) !== undefined }
}

function sum(ledgers: readonly Ledger[], valueOf: (ledger: Ledger) => number): number {
  return ledgers.reduce((total, each) => total + valueOf(each), 0)
}
