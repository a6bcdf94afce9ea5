// Reads `_schemas` on any broker, for record validation and the console. Only the topic's leader can append.

import type { Clock } from '@streambus/base'
import {
  type LogPosition,
  type NewRecord,
  SCHEMAS_TOPIC,
  type SchemaLog,
  SchemaLogError,
  type StoredRecord
} from '@streambus/schema-registry/log'
import { asOutcome, DataAccessError, type PartitionReader } from '../../partition-access/partition-access.ts'
import type { RpcRequest, RpcResponse } from '../../rpc/table.ts'
import { incarnationOf, readBatches, type SchemaPage, type SchemaTopic } from './topic-log.ts'

/** How long a non-leader caches the end offset of `_schemas`. Meanwhile it may still accept a deleted schema. */
const END_OFFSET_TTL_MS = 1_000
/** The timeout is short, because produce requests wait for these reads. */
const READ_TIMEOUT_MS = 5_000

/** The leader of `_schemas`. `here`: this broker, or the topic does not exist. `offline`: it has no leader. */
export type SchemasLeader = 'here' | 'offline' | number

/** Sends an RPC to another broker. Resolves with null if that broker is unreachable or no longer leads the topic. */
export type SchemasRpc = <Name extends 'schemaRequest' | 'schemaPage'>(
  brokerId: number,
  name: Name,
  request: RpcRequest<Name>
) => Promise<RpcResponse<Name> | null>

export interface SchemasTopicReaderOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The local replica, which is used while this broker is the leader. */
  readonly localTopic: SchemaTopic
  readonly locateLeader: () => SchemasLeader
  /** Throws SchemaLogError if the broker is not running, or if the topic's configuration makes it unusable. */
  readonly reader: () => Pick<PartitionReader, 'read'>
  /** The fallback for a leader whose release lacks the PartitionReader's RPCs. */
  readonly sendRpc: SchemasRpc
}

export class SchemasTopicReader implements SchemaLog {
  readonly #options: SchemasTopicReaderOptions
  /** The end of the log according to the leader's last response. */
  #leaderEnd = { incarnation: '', endOffset: 0 }
  #refreshedMs = Number.NEGATIVE_INFINITY

  constructor(options: SchemasTopicReaderOptions) {
    this.#options = options
  }

  /** Whether reads are local: this broker leads the topic, or the topic does not exist. */
  get isLocal(): boolean {
    return this.#options.locateLeader() === 'here'
  }

  get incarnation(): string {
    return this.isLocal ? this.#options.localTopic.incarnation : this.#leaderEnd.incarnation
  }

  get endOffset(): number {
    return this.isLocal ? this.#options.localTopic.endOffset : this.#leaderEnd.endOffset
  }

  /** Whether `endOffset` is recent enough to validate records. */
  get isFresh(): boolean {
    return this.isLocal
      ? this.#options.localTopic.isHighWatermarkCurrent
      : this.#options.clock.monotonicMs() - this.#refreshedMs < END_OFFSET_TTL_MS
  }

  /** Updates `endOffset`. Rejects with SchemaLogError if the leader is unavailable. */
  async refresh(): Promise<void> {
    if (this.isLocal) await this.#options.localTopic.awaitEnd()
    if (!this.isLocal) await this.#page(Number.MAX_SAFE_INTEGER)
  }

  async read(fromOffset: number, onRecord: (record: StoredRecord) => void): Promise<number> {
    if (this.isLocal) return this.#options.localTopic.read(fromOffset, onRecord)
    const { records, nextOffset } = await this.#page(fromOffset)
    for (const record of records) onRecord(record)
    return nextOffset
  }

  settle(): Promise<void> {
    return this.#options.localTopic.settle()
  }

  append(records: readonly NewRecord[], expectedEnd?: LogPosition): Promise<void> {
    return this.#options.localTopic.append(records, expectedEnd)
  }

  async #page(fromOffset: number): Promise<SchemaPage> {
    const page = await this.#fetch(fromOffset)
    this.#leaderEnd = { incarnation: page.incarnation, endOffset: page.endOffset }
    this.#refreshedMs = this.#options.clock.monotonicMs()
    return page
  }

  async #fetch(fromOffset: number): Promise<SchemaPage> {
    const { reader, locateLeader, sendRpc } = this.#options
    const request = { topic: SCHEMAS_TOPIC, partition: 0, fromOffset, isReadCommitted: false }
    const result = await reader().read(request, { timeoutMs: READ_TIMEOUT_MS }).catch(asOutcome)
    if (!(result instanceof DataAccessError)) {
      const { batches, topicId, leaderEpoch, highWatermark: endOffset, nextOffset } = result
      const records: StoredRecord[] = []
      const buffer = Buffer.from(batches.buffer, batches.byteOffset, batches.length)
      readBatches(buffer, Math.max(fromOffset, result.logStartOffset), record => void records.push(record))
      return { incarnation: incarnationOf(topicId, leaderEpoch), endOffset, records, nextOffset }
    }
    if (result.errorName !== 'UNSUPPORTED_VERSION') throw new SchemaLogError(result.message)
    const leader = locateLeader()
    const page = typeof leader === 'number' ? await sendRpc(leader, 'schemaPage', [fromOffset]) : null
    if (page === null) throw new SchemaLogError('its leader does not respond')
    return page
  }
}
