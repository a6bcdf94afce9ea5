// The PartitionReader for the replicas on this broker.
import { isTransactional, readProducerId, walkBatches } from '@streambus/protocol/records'
import { isUnreadable } from '@streambus/storage-log'
import { untilAllCommitted } from '../partition/all-committed.ts'
import type { Leadership } from '../partition/leadership.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { Replica } from '../partition/replica.ts'
import { asOutcome, DataAccessError, type Outcome } from './access-error.ts'
import { confirmLeaderships, leaderError } from './leader-checks.ts'
import {
  type LogOffsets,
  type OffsetsRequest,
  type PartitionBatches,
  type PartitionOffsets,
  type PartitionReader,
  READ_BYTES_MAX,
  type ReadRequest,
  type UncommittedTransaction
} from './partition-reader.ts'

/** How long a request waits for earlier appends to be committed. */
const COMMIT_WAIT_MS = 1_000
/** How long a read waits for the high watermark of a new leader; below the timeout of an inter-broker RPC. */
const NEW_LEADER_WAIT_MS = 4_000

/** Reads the partitions that this broker leads. */
export class LocalReader implements PartitionReader {
  readonly #partitions: Pick<PartitionSet, 'leader'>

  constructor(partitions: Pick<PartitionSet, 'leader'>) {
    this.#partitions = partitions
  }

  async offsets({ topic, partitions, timestamp }: OffsetsRequest): Promise<readonly Outcome<PartitionOffsets>[]> {
    const leaders = partitions.map(index => this.#partitions.leader(topic, index))
    const led = leaders.filter(leader => typeof leader !== 'string')
    // As in ListOffsets: the end offset includes what was acknowledged with acks=1.
    await untilAllCommitted(
      led.filter(leader => !leader.isShortOfReplicas),
      COMMIT_WAIT_MS
    )
    const outcomes = leaders.map(leader =>
      typeof leader === 'string' ? leaderError(leader) : leaderOffsets(leader, timestamp)
    )
    if (timestamp === null) return outcomes
    // A newer leader may have a record for the timestamp.
    return confirmLeaderships(leaders, outcomes, found => found.timestampOffset === null)
  }

  async read(request: ReadRequest): Promise<PartitionBatches> {
    const leader = this.#partitions.leader(request.topic, request.partition)
    if (typeof leader === 'string') throw leaderError(leader)
    // What is committed is served even if a new leader's high watermark does not catch up in time.
    if (!leader.isEndKnown && leader.inSyncCount >= leader.minInSync)
      await untilAllCommitted([leader], NEW_LEADER_WAIT_MS)
    if (leader.endedBy !== null) throw leaderError(leader.endedBy)
    return readReplica(leader.replica, leader.epoch, request)
  }
}

function leaderOffsets(leader: Leadership, timestamp: number | null): Outcome<PartitionOffsets> {
  if (leader.endedBy !== null) return leaderError(leader.endedBy)
  if (leader.isEndKnown) return replicaOffsets(leader.replica, timestamp)
  return new DataAccessError('OFFSET_NOT_AVAILABLE', 'its new leader has not established the high watermark yet')
}

export function replicaOffsets(replica: Replica, timestamp: number | null): Outcome<PartitionOffsets> {
  try {
    const found = timestamp === null ? null : readable(() => replica.log.offsetForTimestamp(timestamp))
    const timestampOffset = found !== null && found.offset < replica.highWatermark ? found.offset : null
    return { ...logOffsets(replica), timestampOffset }
  } catch (error) {
    return asOutcome(error)
  }
}

export function readReplica(replica: Replica, leaderEpoch: number, request: ReadRequest): PartitionBatches {
  const offsets = { topicId: replica.topicId, leaderEpoch, ...logOffsets(replica) }
  const fromOffset = Math.max(request.fromOffset, offsets.logStartOffset)
  const untilOffset = replica.endFor(request.isReadCommitted ? 'committed' : 'uncommitted')
  if (fromOffset >= untilOffset)
    return { ...offsets, batches: Buffer.alloc(0), nextOffset: fromOffset, uncommitted: [] }
  return readable(() => {
    const read = replica.read({ fromOffset, untilOffset, bytesMax: READ_BYTES_MAX, minOneBatch: true })
    const { nextOffset } = read
    // The read buffer returns to its pool.
    const batches = Buffer.from(read.buffer ?? [])
    read.release()
    return { ...offsets, batches, nextOffset, uncommitted: uncommittedIn(replica, batches, fromOffset, nextOffset) }
  })
}

function logOffsets({ sharedLogStart, highWatermark, lastStableOffset }: Replica): LogOffsets {
  return { logStartOffset: sharedLogStart, highWatermark, lastStableOffset }
}

function uncommittedIn(
  { log }: Replica,
  batches: Buffer,
  fromOffset: number,
  untilOffset: number
): UncommittedTransaction[] {
  const producerIds = new Set<number>()
  walkBatches(batches, at => {
    if (isTransactional(batches, at)) producerIds.add(readProducerId(batches, at))
  })
  if (producerIds.size === 0) return []
  const aborted = log
    .abortedTransactions(fromOffset, untilOffset)
    .map(({ producerId, firstOffset, lastOffset }) => ({ producerId, firstOffset, abortedAt: lastOffset }))
  const open = Array.from(log.openTransactions(), ({ producerId, txnFirstOffset }) => {
    return { producerId, firstOffset: txnFirstOffset, abortedAt: null }
  })
  return [...aborted, ...open].filter(({ producerId }) => producerIds.has(producerId))
}

function readable<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw isUnreadable(error) ? new DataAccessError('KAFKA_STORAGE_ERROR', error.message) : error
  }
}
