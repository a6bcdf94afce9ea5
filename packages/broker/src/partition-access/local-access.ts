// The PartitionReader and PartitionWriter for the partitions that this broker leads.
import { DiskError, freeBuffer } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import { isTransactional, readProducerId, walkBatches } from '@streambus/protocol/records'
import { isUnreadable } from '@streambus/storage-log'
import {
  epochEnd,
  isLoading,
  localOffset,
  offsetForTimestamp,
  readRemote,
  whenLoaded
} from '../replica/across-tiers.ts'
import type { NotLeaderError } from '../replica/commit-queue.ts'
import type { Leadership } from '../replica/leadership.ts'
import { untilAllCommitted } from '../replica/leadership.ts'
import type { RemoteBatches } from '../replica/remote-tier.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import {
  type AppendedOnce,
  type AppendRequest,
  asOutcome,
  DataAccessError,
  type FollowRequest,
  type LogOffsets,
  type OffsetsRequest,
  type Outcome,
  type PartitionBatches,
  type PartitionOffsets,
  type PartitionReader,
  type PartitionState,
  type PartitionWriter,
  type ProducerPosition,
  type ProducerRequest,
  READ_BYTES_MAX,
  type ReaderPlace,
  type ReadRequest,
  type UncommittedTransaction
} from './partition-access.ts'

/** How long a request waits for earlier appends to be committed. */
const COMMIT_WAIT_MS = 1_000
/** How long a read waits for a new leader's high watermark to catch up. Shorter than the inter-broker RPC timeout. */
const NEW_LEADER_WAIT_MS = 4_000
/** How long an attempt waits for the object store. The router retries, and the download continues meanwhile. */
const REMOTE_WAIT_MS = 3_000

/** Reads the partitions that this broker leads. */
export class LocalReader implements PartitionReader {
  readonly #partitions: Pick<ReplicaManager, 'leader'>

  constructor(partitions: Pick<ReplicaManager, 'leader'>) {
    this.#partitions = partitions
  }

  async offsets({ topic, partitions, timestamp }: OffsetsRequest): Promise<readonly Outcome<PartitionOffsets>[]> {
    const leaders = partitions.map(index => this.#partitions.leader(topic, index))
    const leaderships = leaders.filter(leader => typeof leader !== 'string')
    // As in ListOffsets, wait for pending commits, so that the end offset includes records acknowledged with acks=1.
    await untilAllCommitted(
      leaderships.filter(leader => !leader.isUnderMinIsr),
      COMMIT_WAIT_MS
    )
    const outcomes = await Promise.all(
      leaders.map(async leader =>
        typeof leader === 'string'
          ? leaderError(leader)
          : readWhenLoaded(leader, () => leaderOffsets(leader, timestamp)).catch(asOutcome)
      )
    )
    if (timestamp === null) return outcomes
    // Confirm the leadership before reporting no match, because a newer leader may have a record for the timestamp.
    return confirmLeaderships(leaders, outcomes, result => result.timestampOffset === null)
  }

  async read(request: ReadRequest): Promise<PartitionBatches> {
    const leader = this.#partitions.leader(request.topic, request.partition)
    if (typeof leader === 'string') throw leaderError(leader)
    // Committed records are served even if a new leader's high watermark does not catch up in time.
    if (!leader.isHighWatermarkCurrent && leader.inSyncCount >= leader.minInSync)
      await untilAllCommitted([leader], NEW_LEADER_WAIT_MS)
    return readWhenLoaded(leader, () => batchesOf(leader.replica, leader.epoch, request))
  }

  follow({ topic, places, waitMs }: FollowRequest): Promise<readonly Outcome<PartitionState>[]> {
    const follow = async (place: ReaderPlace): Promise<PartitionState> => {
      const leader = this.#partitions.leader(topic, place.partition)
      if (typeof leader === 'string') throw leaderError(leader)
      await checkPlace(leader, place)
      if (waitMs > 0) await untilRecordsAt(leader, place.offset, waitMs)
      if (leader.endedBy !== null) throw leaderError(leader.endedBy)
      const { logStartOffset, highWatermark, lastStableOffset } = leaderOffsets(leader, null)
      const { topicId } = leader.replica
      return { topicId, leaderEpoch: leader.epoch, logStartOffset, highWatermark, lastStableOffset }
    }
    return Promise.all(places.map(place => follow(place).catch(asOutcome)))
  }
}

/** The check that a Kafka consumer makes after a failover (KIP-320): the log must have all that the reader has read. */
async function checkPlace(leader: Leadership, { offset, leaderEpoch }: ReaderPlace): Promise<void> {
  const { replica, epoch } = leader
  const isEarlierEpoch = leaderEpoch >= 0 && leaderEpoch < epoch
  const epochEndOffset = isEarlierEpoch
    ? await readWhenLoaded(leader, () => epochEnd(replica, leaderEpoch).endOffset)
    : -1
  const endOffset = epochEndOffset >= 0 ? epochEndOffset : replica.log.logEndOffset
  if (offset <= endOffset && leaderEpoch <= epoch) return
  // A newer leader may have that place.
  const endedBy = await leader.confirmLeadership()
  if (endedBy !== null) throw new DataAccessError(endedBy, 'the controller has not confirmed its leader')
  const message =
    leaderEpoch < 0
      ? `offset ${offset} is beyond its end, ${endOffset}`
      : `its log was truncated or restored, and may have other records before offset ${offset}`
  throw new DataAccessError('OFFSET_OUT_OF_RANGE', message)
}

/** Resolves once a read_committed consumer at `offset` has records, the leadership has ended, or the time is over. */
function untilRecordsAt(leader: Leadership, offset: number, waitMs: number): Promise<void> | null {
  const isOver = (): boolean => leader.endedBy !== null || leader.replica.lastStableOffset > offset
  if (isOver()) return null
  return new Promise(resolve => {
    const finish = (): void => {
      timer.cancel()
      leader.unwatch(watcher)
      resolve()
    }
    const watcher = { wake: () => (isOver() ? finish() : undefined) }
    const timer = leader.replica.clock.after(waitMs, finish)
    leader.watch(watcher)
  })
}

function leaderOffsets(leader: Leadership, timestamp: number | null): PartitionOffsets {
  if (leader.isHighWatermarkCurrent) return offsetsOf(leader.replica, timestamp)
  throw new DataAccessError('OFFSET_NOT_AVAILABLE', 'its new leader has not established the high watermark yet')
}

/** Waits for the remote data that `read` needs, as long as the leadership lasts. */
function readWhenLoaded<T>(leader: Leadership, read: () => T): Promise<T> {
  const attempt = (): T => {
    if (leader.endedBy !== null) throw leaderError(leader.endedBy)
    return read()
  }
  return whenLoaded(leader.replica.clock, REMOTE_WAIT_MS, attempt).catch(throwAccessError)
}

export function replicaOffsets(replica: Replica, timestamp: number | null): Outcome<PartitionOffsets> {
  try {
    return withAccessErrors(() => offsetsOf(replica, timestamp))
  } catch (error) {
    return asOutcome(error)
  }
}

export function readReplica(replica: Replica, leaderEpoch: number, request: ReadRequest): PartitionBatches {
  return withAccessErrors(() => batchesOf(replica, leaderEpoch, request))
}

function offsetsOf(replica: Replica, timestamp: number | null): PartitionOffsets {
  const result = timestamp === null ? null : offsetForTimestamp(replica, timestamp)
  const timestampOffset = result !== null && result.offset < replica.clientHighWatermark ? result.offset : null
  return { ...logOffsets(replica), timestampOffset }
}

function batchesOf(replica: Replica, leaderEpoch: number, request: ReadRequest): PartitionBatches {
  const offsets = { topicId: replica.topicId, leaderEpoch, ...logOffsets(replica) }
  const startOffset = Math.max(request.fromOffset, offsets.logStartOffset)
  const untilOffset = replica.readableEndOffset(request.isReadCommitted ? 'committed' : 'uncommitted')
  if (startOffset >= untilOffset)
    return { ...offsets, batches: Buffer.alloc(0), nextOffset: startOffset, uncommitted: [] }
  const limits = { bytesMax: READ_BYTES_MAX, minOneBatch: true, untilOffset }
  const remoteBatches = readRemote(replica, startOffset, limits)
  if (remoteBatches !== null) {
    const { batches, nextOffset, aborted } = remoteBatches
    return { ...offsets, batches: Buffer.from(batches), nextOffset, uncommitted: aborted.map(asUncommitted) }
  }
  const fromOffset = localOffset(replica, startOffset)
  const read = replica.read({ fromOffset, ...limits })
  const { nextOffset } = read
  // Copy the batches, because the read buffer returns to its pool.
  const batches = Buffer.from(read.buffer ?? [])
  read.release()
  return { ...offsets, batches, nextOffset, uncommitted: uncommittedIn(replica, batches, fromOffset, nextOffset) }
}

function logOffsets({ clientLogStart, clientHighWatermark, lastStableOffset }: Replica): LogOffsets {
  return { logStartOffset: clientLogStart, highWatermark: clientHighWatermark, lastStableOffset }
}

function asUncommitted({
  producerId,
  firstOffset,
  lastOffset
}: RemoteBatches['aborted'][number]): UncommittedTransaction {
  return { producerId, firstOffset, abortedAt: lastOffset }
}

function uncommittedIn(
  { log }: Replica,
  batches: Buffer,
  fromOffset: number,
  untilOffset: number
): UncommittedTransaction[] {
  const producerIds = new Set<number>()
  walkBatches(batches, position => {
    if (isTransactional(batches, position)) producerIds.add(readProducerId(batches, position))
  })
  if (producerIds.size === 0) return []
  const aborted = log.abortedTransactions(fromOffset, untilOffset).map(asUncommitted)
  const openTransactions = Array.from(log.openTransactions(), ({ producerId, txnFirstOffset }) => {
    return { producerId, firstOffset: txnFirstOffset, abortedAt: null }
  })
  return [...aborted, ...openTransactions].filter(({ producerId }) => producerIds.has(producerId))
}

function withAccessErrors<T>(read: () => T): T {
  try {
    return read()
  } catch (error) {
    return throwAccessError(error)
  }
}

function throwAccessError(error: unknown): never {
  if (!isUnreadable(error)) throw error
  const { message } = error
  throw new DataAccessError(isLoading(error) ? 'REQUEST_TIMED_OUT' : 'KAFKA_STORAGE_ERROR', message)
}

/** How long an append waits for its commit. Shorter than the RPC timeout, so that the caller gets a response. */
const APPEND_COMMIT_WAIT_MS = 4_000

/** One partition of a Produce response. */
export interface ProduceResult {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly baseOffset: number
  /** The batch is in the leader's log, committed or not. */
  readonly isAppended: boolean
}

export interface LocalWriterOptions {
  readonly partitions: Pick<ReplicaManager, 'leader'>
  /** The Produce handler, so that these appends have the same checks and metrics as Produce requests. */
  readonly produce: (topic: string, partition: number, batch: Buffer, timeoutMs: number) => Promise<ProduceResult>
  readonly produceOnce: (request: AppendRequest, timeoutMs: number) => Promise<ProduceResult & AppendedOnce>
}

export class LocalWriter implements PartitionWriter {
  readonly #options: LocalWriterOptions

  constructor(options: LocalWriterOptions) {
    this.#options = options
  }

  async append({ topic, partition, batch }: AppendRequest): Promise<number> {
    // An append modifies the batch header in place, and a retry needs the original.
    const copy = Buffer.from(batch)
    const { baseOffset } = await successOf(this.#options.produce(topic, partition, copy, APPEND_COMMIT_WAIT_MS))
    freeBuffer(copy)
    return baseOffset
  }

  async appendOnce(request: AppendRequest): Promise<AppendedOnce> {
    const { baseOffset, duplicates } = await successOf(this.#options.produceOnce(request, APPEND_COMMIT_WAIT_MS))
    return { baseOffset, duplicates }
  }

  async producerPositions(request: ProducerRequest): Promise<readonly Outcome<ProducerPosition | null>[]> {
    const leaders = request.partitions.map(index => this.#options.partitions.leader(request.topic, index))
    const outcomes = await Promise.all(
      leaders.map(async leader =>
        typeof leader === 'string' ? leaderError(leader) : committedPosition(leader, request.producerId)
      )
    )
    // Confirm the leadership for every result, because a deposed leader may lack the producer's latest batches.
    return confirmLeaderships(leaders, outcomes, () => true)
  }
}

async function successOf<Result extends ProduceResult>(producing: Promise<Result>): Promise<Result> {
  const result = await producing.catch((error: unknown) => {
    throw error instanceof DiskError ? new DataAccessError('KAFKA_STORAGE_ERROR', error.message, true) : error
  })
  const { name, message } = errorByCode(result.errorCode)
  if (name === 'NONE' || name === 'DUPLICATE_SEQUENCE_NUMBER') return result
  throw new DataAccessError(name, result.errorMessage ?? message, result.isAppended)
}

async function committedPosition(leader: Leadership, producerId: number): Promise<Outcome<ProducerPosition | null>> {
  const { replica } = leader
  const entry = replica.log.producerOf(producerId)
  if (entry === undefined || entry.batchCount === 0) return null
  const position = { lastSequence: entry.lastSequence, lastOffset: entry.lastOffset }
  if (position.lastOffset >= replica.highWatermark) await untilAllCommitted([leader], APPEND_COMMIT_WAIT_MS)
  if (position.lastOffset < replica.highWatermark) return position
  return new DataAccessError('REQUEST_TIMED_OUT', 'an earlier write is not committed yet')
}

export function leaderError(error: NotLeaderError): DataAccessError {
  const isOffline = error === 'KAFKA_STORAGE_ERROR'
  return new DataAccessError(
    error,
    isOffline ? 'its log is offline: see the log of its leader' : 'its leader is changing'
  )
}

/** Replaces each outcome that needs confirmation with an error, unless the controller confirms the leadership. */
function confirmLeaderships<T>(
  leaders: readonly (Leadership | NotLeaderError)[],
  outcomes: readonly Outcome<T>[],
  needsConfirmation: (value: T) => boolean
): Promise<Outcome<T>[]> {
  return Promise.all(
    outcomes.map(async (outcome, index) => {
      const leader = leaders[index]
      if (typeof leader !== 'object' || outcome instanceof DataAccessError || !needsConfirmation(outcome))
        return outcome
      const endedBy = await leader.confirmLeadership()
      return endedBy === null ? outcome : new DataAccessError(endedBy, 'the controller has not confirmed its leader')
    })
  )
}
