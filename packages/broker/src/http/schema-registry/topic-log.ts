// The schema registry's access to `_schemas`: reads committed records in order, and waits for appends to commit.
import { type Clock, DiskError } from '@streambus/base'
import { runSliced } from '@streambus/base/scheduling'
import { forEachRecord, HEADER_BYTES, isControl, RecordBatchBuilder, walkBatches } from '@streambus/protocol/records'
import {
  type LogPosition,
  type NewRecord,
  type SchemaLog,
  SchemaLogError,
  type StoredRecord,
  WriterFenced
} from '@streambus/schema-registry/log'
import { AppendError, isUnreadable } from '@streambus/storage-log'
import type { CommitWaiter, NotLeaderError } from '../../replica/commit-queue.ts'
import type { Leadership } from '../../replica/leadership.ts'
import type { Replica } from '../../replica/replica.ts'

const READ_BYTES = 256 * 1024

export interface SchemaTopicOptions {
  readonly clock: Clock
  /** This broker's leadership of the partition, or why it has none. */
  readonly leader: () => Leadership | NotLeaderError
  /** The number of partitions of `_schemas`, or 0 if the topic does not exist. */
  readonly partitionCount: () => number
  /** Creates the topic if it is missing. Resolves with an error message, or null on success. */
  readonly ensureTopic: () => Promise<string | null>
  readonly commitTimeoutMs: () => number
  /** Updates the local metadata; resolves with false if the controller does not respond. Unset on a single broker. */
  readonly catchUp?: () => Promise<boolean>
}

/** The response to the RPC `schemaPage`, which brokers of earlier releases send. */
export interface SchemaPage {
  readonly incarnation: string
  readonly endOffset: number
  readonly records: readonly StoredRecord[]
  readonly nextOffset: number
}

export class SchemaTopic implements SchemaLog {
  readonly #options: SchemaTopicOptions
  readonly #builder = new RecordBatchBuilder()

  constructor(options: SchemaTopicOptions) {
    this.#options = options
  }

  get incarnation(): string {
    const leader = this.#leaderIfExists()
    return leader === null ? '' : incarnationOf(leader.replica.topicId, leader.epoch)
  }

  get endOffset(): number {
    return this.#leaderIfExists()?.replica.highWatermark ?? 0
  }

  /** False until a new leader has committed the records that the previous leader may have acknowledged. */
  get isHighWatermarkCurrent(): boolean {
    const leader = this.#options.leader()
    return typeof leader === 'string' || leader.isHighWatermarkCurrent
  }

  /** Waits up to the commit timeout for `isHighWatermarkCurrent`. Committed records stay readable on timeout. */
  async awaitEnd(): Promise<void> {
    if (this.isHighWatermarkCurrent) return
    try {
      await this.settle()
    } catch (error) {
      if (!(error instanceof SchemaLogError)) throw error
    }
  }

  /** Whether this broker is certain to have every acknowledged record of `_schemas`. */
  async isComplete(): Promise<boolean> {
    const leader = this.#options.leader()
    if (typeof leader !== 'string') return leader.isHighWatermarkCurrent && (await leader.confirmLeadership()) === null
    // Update the metadata first: another broker may have just created the topic to register the first schema.
    return ((await this.#options.catchUp?.()) ?? true) && this.#options.leader() === 'UNKNOWN_TOPIC_OR_PARTITION'
  }

  async settle(): Promise<void> {
    const leader = this.#leaderIfExists()
    if (leader === null || leader.isAllCommitted) return
    if (leader.inSyncCount < leader.minInSync) throw new SchemaLogError('it has too few in-sync replicas')
    await waitForCommit('an earlier write is not committed', waiter =>
      leader.whenAllCommitted(this.#options.commitTimeoutMs(), waiter)
    )
  }

  async read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number> {
    const { replica } = this.#leader()
    const untilOffset = replica.highWatermark
    try {
      await runSliced(this.#options.clock, readSteps(replica, { fromOffset, untilOffset }, onRecord))
    } catch (error) {
      if (isUnreadable(error)) throw new SchemaLogError(error.message)
      throw error
    }
    return untilOffset
  }

  /** Reads one page of committed records. Throws SchemaLogError, for example if this broker is not the leader. */
  page(fromOffset: number): SchemaPage {
    const leader = this.#leader()
    const { replica } = leader
    const endOffset = replica.highWatermark
    const incarnation = incarnationOf(replica.topicId, leader.epoch)
    const offset = Math.max(fromOffset, replica.sharedLogStart)
    const records: StoredRecord[] = []
    if (offset >= endOffset) return { incarnation, endOffset, records, nextOffset: offset }
    try {
      const result = replica.read({
        fromOffset: offset,
        untilOffset: endOffset,
        bytesMax: READ_BYTES,
        minOneBatch: true
      })
      // Keys and values are copied, because the read buffer returns to its pool.
      const copy = (bytes: Uint8Array | null): Uint8Array | null => (bytes === null ? null : Buffer.from(bytes))
      const onRecord = (record: StoredRecord): void =>
        void records.push({ ...record, key: copy(record.key), value: copy(record.value) })
      if (result.buffer !== null) readBatches(result.buffer, offset, onRecord)
      result.release()
      return { incarnation, endOffset, records, nextOffset: result.nextOffset }
    } catch (error) {
      if (isUnreadable(error)) throw new SchemaLogError(error.message)
      throw error
    }
  }

  async append(records: readonly NewRecord[], expectedEnd?: LogPosition): Promise<void> {
    const problem = await this.#options.ensureTopic()
    if (problem !== null) throw new SchemaLogError(problem)
    const leader = this.#leader()
    // This check and the append must be atomic, so nothing is awaited between them.
    if (expectedEnd !== undefined && !endsAt(leader, expectedEnd)) throw new WriterFenced()
    const { rejection } = leader.replica.directory
    if (rejection !== null) throw new SchemaLogError(rejection)
    const timestamp = this.#options.clock.wallMs()
    this.#builder.reset()
    for (const { key, value } of records) {
      this.#builder.append({
        key: Buffer.from(key),
        value: value === null ? null : Buffer.from(value),
        headers: [],
        timestamp
      })
    }
    await this.#commit(leader, this.#builder.build())
  }

  /** Returns null if the topic does not exist. Throws if it is unavailable, so that it is not mistaken for empty. */
  #leaderIfExists(): Leadership | null {
    checkPartitionCount(this.#options.partitionCount())
    const leader = this.#options.leader()
    if (leader === 'UNKNOWN_TOPIC_OR_PARTITION') return null
    if (typeof leader === 'string') throw new SchemaLogError(`its partition cannot be used (${leader})`)
    return leader
  }

  #leader(): Leadership {
    const leader = this.#leaderIfExists()
    if (leader === null) throw new SchemaLogError('it was deleted')
    checkCompacted(leader.replica.settings)
    return leader
  }

  #commit(leader: Leadership, batch: Buffer): Promise<void> {
    const { maxMessageBytes } = leader.replica.settings
    if (batch.length > maxMessageBytes) {
      const message = `${batch.length} bytes; max.message.bytes is ${maxMessageBytes}`
      throw new SchemaLogError(message, true)
    }
    try {
      const appendResult = leader.appendInternal(batch)
      return waitForCommit('the write is not acknowledged and may still take effect', waiter =>
        leader.whenCommitted(appendResult, this.#options.commitTimeoutMs(), waiter)
      )
    } catch (error) {
      if (error instanceof AppendError || error instanceof DiskError) throw new SchemaLogError(error.message)
      throw error
    }
  }
}

export function checkPartitionCount(count: number): void {
  if (count > 1) throw new SchemaLogError(`it has ${count} partitions; it must have one`)
}

/** Throws unless the topic is compacted, because retention would delete schemas that records still refer to. */
export function checkCompacted({ isCompacted }: { readonly isCompacted: boolean }): void {
  if (!isCompacted) throw new SchemaLogError('it must have cleanup.policy=compact')
}

/**
 * An id that changes whenever records already read may have been replaced: when the topic is recreated, and with each
 * leader epoch, because the election may have been unclean.
 */
export function incarnationOf(topicId: string, leaderEpoch: number): string {
  return `${topicId}:${leaderEpoch}`
}

function endsAt({ replica, epoch }: Leadership, { incarnation, endOffset }: LogPosition): boolean {
  return incarnationOf(replica.topicId, epoch) === incarnation && replica.log.logEndOffset === endOffset
}

function waitForCommit(problem: string, wait: (waiter: CommitWaiter) => void): Promise<void> {
  return new Promise((resolve, reject) =>
    wait({ committed: resolve, failed: error => reject(new SchemaLogError(`${problem} (${error})`)) })
  )
}

function* readSteps(
  replica: Replica,
  { fromOffset, untilOffset }: { readonly fromOffset: number; readonly untilOffset: number },
  onRecord: (record: StoredRecord) => void
): Generator<void, void> {
  let offset = Math.max(fromOffset, replica.sharedLogStart)
  while (offset < untilOffset) {
    const result = replica.read({ fromOffset: offset, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
    if (result.buffer !== null) readBatches(result.buffer, offset, onRecord)
    offset = result.nextOffset
    result.release()
    yield
  }
}

export function readBatches(buffer: Buffer, fromOffset: number, onRecord: (record: StoredRecord) => void): void {
  walkBatches(buffer, (position, sizeBytes) => {
    if (sizeBytes <= HEADER_BYTES || isControl(buffer, position)) return
    forEachRecord(buffer.subarray(position, position + sizeBytes), {}, ({ key, value, offset, timestamp }) => {
      if (offset >= fromOffset) onRecord({ key, value, offset, timestampMs: timestamp })
    })
  })
}
