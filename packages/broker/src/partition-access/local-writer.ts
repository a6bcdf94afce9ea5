// The PartitionWriter for the partitions that this broker leads.
import { DiskError } from '@streambus/base'
import { errorByCode } from '@streambus/protocol'
import { untilAllCommitted } from '../replica/all-committed.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { PartitionSet } from '../replica/replica-manager.ts'
import { DataAccessError, type Outcome } from './access-error.ts'
import { confirmLeaderships, leaderError } from './leader-checks.ts'
import type { AppendRequest, PartitionWriter, ProducerPosition, ProducerRequest } from './partition-writer.ts'

/** Below the timeout of an inter-broker RPC, so that the caller gets a response. A retry waits again. */
const COMMIT_WAIT_MS = 4_000

/** One partition of a Produce response. */
export interface ProduceResult {
  readonly errorCode: number
  readonly errorMessage: string | null
  readonly baseOffset: number
  /** The batch is in the leader's log, committed or not. */
  readonly isAppended: boolean
}

export interface LocalWriterOptions {
  readonly partitions: Pick<PartitionSet, 'leader'>
  /** The Produce handler, so that both paths have the same checks and metrics. */
  readonly produce: (topic: string, partition: number, batch: Buffer, timeoutMs: number) => Promise<ProduceResult>
}

export class LocalWriter implements PartitionWriter {
  readonly #options: LocalWriterOptions

  constructor(options: LocalWriterOptions) {
    this.#options = options
  }

  async append({ topic, partition, batch }: AppendRequest): Promise<number> {
    // An append stamps the batch in place, and a retry needs the original.
    const result = await this.#options
      .produce(topic, partition, Buffer.from(batch), COMMIT_WAIT_MS)
      .catch((error: unknown) => {
        throw error instanceof DiskError ? new DataAccessError('KAFKA_STORAGE_ERROR', error.message, true) : error
      })
    const { name, message } = errorByCode(result.errorCode)
    if (name === 'NONE' || name === 'DUPLICATE_SEQUENCE_NUMBER') return result.baseOffset
    throw new DataAccessError(name, result.errorMessage ?? message, result.isAppended)
  }

  async producerPositions(request: ProducerRequest): Promise<readonly Outcome<ProducerPosition | null>[]> {
    const leaders = request.partitions.map(index => this.#options.partitions.leader(request.topic, index))
    const outcomes = await Promise.all(
      leaders.map(async leader =>
        typeof leader === 'string' ? leaderError(leader) : committedPosition(leader, request.producerId)
      )
    )
    // A deposed leader does not know the producer's latest batches.
    return confirmLeaderships(leaders, outcomes, () => true)
  }
}

async function committedPosition(leader: Leadership, producerId: number): Promise<Outcome<ProducerPosition | null>> {
  const { replica } = leader
  const entry = [...replica.log.activeProducers()].find(each => each.producerId === producerId)
  if (entry === undefined || entry.batchCount === 0) return null
  const position = { lastSequence: entry.lastSequence, lastOffset: entry.lastOffsetOf(entry.batchCount - 1) }
  if (position.lastOffset >= replica.highWatermark) await untilAllCommitted([leader], COMMIT_WAIT_MS)
  if (position.lastOffset < replica.highWatermark) return position
  return new DataAccessError('REQUEST_TIMED_OUT', 'an earlier write is not committed yet')
}
