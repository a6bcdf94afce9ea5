// Handles DeleteRecords v0–2: deletes the records of a partition that lie before a given offset. Moves log starts;
// offset −1 is the high watermark. Responds when every replica that can be elected has the new log start (KIP-107).
import { type Clock, DiskError, type DiskWork } from '@streambus/base'
import {
  type DeleteRecordsRequest,
  type DeleteRecordsResponse,
  deleteRecordsApi,
  Errors,
  type Input
} from '@streambus/protocol'
import { OffsetOutOfRange } from '@streambus/storage-log'
import { untilAllCommitted } from '../partition/all-committed.ts'
import type { NotLed } from '../partition/commit-queue.ts'
import type { Leadership } from '../partition/leadership.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import { inStep } from '../scheduling/time-slices.ts'
import { confirmLeaders, type Unconfirmed } from './confirm-leaders.ts'
import type { Handler } from './handler.ts'

const NO_WATERMARK = -1
const NOBODY: ReadonlySet<Leadership> = new Set()

type PartitionRequest = DeleteRecordsRequest['topics'][number]['partitions'][number]
type PartitionAnswer = Input<DeleteRecordsResponse>['topics'][number]['partitions'][number]

export interface DeleteRecordsDependencies {
  readonly clock: Clock
  readonly partitions: Pick<PartitionSet, 'leader'>
  /** Whether the topic's `cleanup.policy` is `compact` alone: there each key's last record is kept for good. */
  readonly isOnlyCompacted: (topic: string) => boolean
}

export function deleteRecordsHandler(
  dependencies: DeleteRecordsDependencies
): Handler<DeleteRecordsRequest, DeleteRecordsResponse> {
  return {
    api: deleteRecordsApi,
    async handle(request, { access }) {
      const { clock } = dependencies
      const deadlineMs = clock.monotonicMs() + Math.max(0, request.timeoutMs)
      const allowed = new Set(request.topics.filter(({ name }) => access.isAllowed('DELETE', 'TOPIC', name)))
      const wait = untilAllCommitted(notYetCommitted(dependencies, allowed), Math.max(0, request.timeoutMs))
      const late = (await wait) ?? NOBODY
      const topics = request.topics.map(({ name }) => ({ name, partitions: [] as PartitionAnswer[] }))
      const replicating: Promise<void>[] = []
      const unconfirmed: Unconfirmed[] = []
      function* deletion(topic: number, at: number, part: PartitionRequest): DiskWork {
        const { name, partitions } = topics[topic] as (typeof topics)[number]
        const leader = dependencies.partitions.leader(name, part.partitionIndex)
        const response = yield* answer(leader, part, late, dependencies.isOnlyCompacted(name))
        partitions[at] = response
        if (typeof leader === 'string' || leader.inSync === null) return
        if (response.errorCode === Errors.NONE.code) replicating.push(replicated(leader, response, deadlineMs))
        if (response.errorCode === Errors.OFFSET_OUT_OF_RANGE.code) unconfirmed.push({ leader, response })
      }
      const deletions = request.topics.flatMap((asked, topic) => {
        if (allowed.has(asked)) return asked.partitions.map((part, at) => deletion(topic, at, part))
        topics[topic]?.partitions.push(...asked.partitions.map(notAllowed))
        return []
      })
      await inStep(clock, deletions)
      await Promise.all([...replicating, confirmLeaders(unconfirmed)])
      return { topics }
    }
  }
}

/** What a producer with acks=1 has been told is written can be deleted: once it is on disk. */
function notYetCommitted(
  { partitions }: DeleteRecordsDependencies,
  topics: ReadonlySet<DeleteRecordsRequest['topics'][number]>
): readonly Leadership[] {
  return [...topics].flatMap(({ name, partitions: parts }) =>
    parts.flatMap(({ partitionIndex, offset }) => {
      const leader = partitions.leader(name, partitionIndex)
      if (typeof leader === 'string') return []
      return offset === -1 || offset > leader.replica.highWatermark ? [leader] : []
    })
  )
}

/** Turns `response` into an error unless the followers have its low watermark in time. */
function replicated(leader: Leadership, response: PartitionAnswer, deadlineMs: number): Promise<void> {
  return new Promise(resolve => {
    leader.whenLogStartReplicated(deadlineMs, {
      committed: resolve,
      failed(error) {
        Object.assign(response, { lowWatermark: NO_WATERMARK, errorCode: Errors[error].code })
        resolve()
      }
    })
  })
}

function notAllowed({ partitionIndex }: PartitionRequest): PartitionAnswer {
  return { partitionIndex, lowWatermark: NO_WATERMARK, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED.code }
}

function* answer(
  leader: Leadership | NotLed,
  { partitionIndex, offset }: PartitionRequest,
  late: ReadonlySet<Leadership>,
  isOnlyCompacted: boolean
): Generator<() => Promise<void>, PartitionAnswer, void> {
  const refused = (errorCode: number): PartitionAnswer => ({ partitionIndex, lowWatermark: NO_WATERMARK, errorCode })
  if (typeof leader === 'string') return refused(Errors[leader].code)
  if (late.has(leader)) return refused(Errors.REQUEST_TIMED_OUT.code)
  if (isOnlyCompacted) return refused(Errors.POLICY_VIOLATION.code)
  const { replica } = leader
  // Records that come meanwhile stay.
  const target = offset === -1 ? replica.highWatermark : offset
  if (target <= replica.highWatermark) yield* replica.prepareLogStart(target)
  if (leader.endedBy !== null) return refused(Errors[leader.endedBy].code)
  try {
    return { partitionIndex, lowWatermark: leader.deleteRecordsBefore(target), errorCode: Errors.NONE.code }
  } catch (error) {
    if (error instanceof OffsetOutOfRange) return refused(Errors.OFFSET_OUT_OF_RANGE.code)
    if (error instanceof DiskError) return refused(Errors.KAFKA_STORAGE_ERROR.code)
    throw error
  }
}
