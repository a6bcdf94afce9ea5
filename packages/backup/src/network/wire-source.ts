// Reads a running cluster for a backup or a standby, over its client listeners.

import { randomUUID } from 'node:crypto'
import { check } from '@streambus/client'
import {
  type ApiSchema,
  Errors,
  exportMetadataApi,
  fetchApi,
  holdCommitsApi,
  type Input,
  listOffsetsApi,
  offsetForLeaderEpochApi
} from '@streambus/protocol'
import { type ClusterClient, isRetriable, WireError } from '@streambus/wire-client'
import { type CoordinatorShard, nameOf, RetriableCutError } from '../cut/protocol.ts'
import {
  type BackupSource,
  type Bounds,
  type ClusterMetadata,
  cutOffsetOf,
  type FetchPosition,
  type FetchResult,
  type SourcePartition
} from './source.ts'

const OFFSET_QUERIES = {
  start: { timestamp: -2, isolationLevel: 0 },
  stable: { timestamp: -1, isolationLevel: 1 },
  end: { timestamp: -1, isolationLevel: 0 }
}
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024
const PARTITION_BYTES_MAX = 4 * 1024 * 1024
const DOWNLOAD_WAIT_MS = 5_000
const EMPTY = Buffer.alloc(0)

export type { ClusterMetadata, SourcePartition }
/** The log start offset, the last stable offset or the high watermark. */
export type OffsetKind = keyof typeof OFFSET_QUERIES

export class WireSource implements BackupSource {
  readonly #cluster: ClusterClient
  readonly #isPeriodic: boolean
  readonly #holdId = randomUUID()
  /** The brokers that can serve metadata requests. The first one is used until it fails. */
  #brokerIds: number[] = []

  constructor(cluster: ClusterClient, { isPeriodic = false } = {}) {
    this.#isPeriodic = isPeriodic
    this.#cluster = cluster
  }

  metadata(includeRecords: boolean): Promise<ClusterMetadata> {
    return withRetriableErrors(async () => {
      if (this.#brokerIds.length === 0)
        this.#brokerIds = (await this.#cluster.metadata([])).brokers.map(({ nodeId }) => nodeId)
      try {
        const request = { includeRecords, isPeriodic: this.#isPeriodic }
        const response = await this.#send(this.#brokerIds[0] ?? -1, exportMetadataApi, request)
        check('cluster metadata', response)
        return { ...response, records: Buffer.from(response.records) }
      } catch (error) {
        this.#brokerIds.shift()
        throw error
      }
    })
  }

  hold(brokerId: number): Promise<readonly CoordinatorShard[]> {
    return this.#holdCommits(brokerId, false)
  }

  async release(brokerId: number): Promise<void> {
    await this.#holdCommits(brokerId, true)
  }

  bounds(leaderId: number, partitions: readonly SourcePartition[]): Promise<readonly Bounds[]> {
    return withRetriableErrors(async () => {
      // Read the log start first, so that it cannot exceed the end offset.
      const startOffsets = await this.listOffsets(leaderId, partitions, 'start')
      const endOffsets = await this.listOffsets(leaderId, partitions, 'end')
      const epochStarts = await this.#epochStarts(leaderId, partitions)
      return partitions.map((partition, i) => {
        const highWatermark = endOffsets[i] as number
        // A new leader's high watermark may be lower than its predecessor's, until its followers have fetched.
        // A standby reports its cut instead, which the backup compares with the metadata.
        if (highWatermark < (epochStarts[i] as number) && cutOffsetOf(partition) < 0)
          throw new RetriableCutError(`${nameOf(partition)} has a new leader and too few in-sync replicas`)
        return { logStartOffset: startOffsets[i] as number, highWatermark }
      })
    })
  }

  async fetch(leaderId: number, positions: readonly FetchPosition[]): Promise<readonly FetchResult[]> {
    const results = await this.#fetch(leaderId, positions, 0)
    // A leader returns no records of a remote segment until it has downloaded them.
    const isDownloading =
      results.every(({ batches }) => batches?.length === 0) &&
      results.some(({ highWatermark }, i) => highWatermark > (positions[i] as FetchPosition).offset)
    return isDownloading ? this.#fetch(leaderId, positions, DOWNLOAD_WAIT_MS) : results
  }

  #fetch(leaderId: number, positions: readonly FetchPosition[], maxWaitMs: number): Promise<readonly FetchResult[]> {
    return withRetriableErrors(async () => {
      const topics = positions.map(({ partition: { topic, index, leaderEpoch }, offset, lastEpoch }) => {
        const position = { fetchOffset: offset, lastFetchedEpoch: lastEpoch, currentLeaderEpoch: leaderEpoch }
        const partitions = [{ partition: index, ...position, partitionMaxBytes: PARTITION_BYTES_MAX }]
        return { topic: topic.name, topicId: topic.topicId, partitions }
      })
      const request = { maxWaitMs, minBytes: 1, maxBytes: RESPONSE_BYTES_MAX, topics, forgottenTopicsData: [] }
      const response = await this.#send(leaderId, fetchApi, request)
      check(`a fetch from broker ${leaderId}`, response)
      const results = response.responses.flatMap(({ partitions }) => partitions)
      return positions.map(({ partition }, i) => {
        const result = resultOf(partition, results[i], Errors.OFFSET_OUT_OF_RANGE.code)
        const { errorCode, divergingEpoch, records, logStartOffset, highWatermark } = result
        const isPositionInvalid = errorCode !== 0 || divergingEpoch.epoch >= 0
        return { logStartOffset, highWatermark, batches: isPositionInvalid ? null : (records ?? EMPTY) }
      })
    })
  }

  #holdCommits(brokerId: number, release: boolean): Promise<readonly CoordinatorShard[]> {
    return withRetriableErrors(async () => {
      const request = { holdId: this.#holdId, release, isPeriodic: this.#isPeriodic }
      const response = await this.#send(brokerId, holdCommitsApi, request)
      check(`the transactions of broker ${brokerId}`, response)
      return response.shards
    })
  }

  async listOffsets(leaderId: number, partitions: readonly SourcePartition[], kind: OffsetKind): Promise<number[]> {
    const { timestamp, isolationLevel } = OFFSET_QUERIES[kind]
    const topics = partitions.map(({ topic, index, leaderEpoch }) => ({
      name: topic.name,
      partitions: [{ partitionIndex: index, currentLeaderEpoch: leaderEpoch, timestamp }]
    }))
    const response = await this.#send(leaderId, listOffsetsApi, { replicaId: -1, isolationLevel, topics })
    const results = response.topics.flatMap(topic => topic.partitions)
    return partitions.map((partition, i) => resultOf(partition, results[i]).offset)
  }

  /** Where each log ended when its leader was elected; −1 when the leader does not know. */
  async #epochStarts(leaderId: number, partitions: readonly SourcePartition[]): Promise<number[]> {
    const topics = partitions.map(({ topic, index, leaderEpoch }) => ({
      topic: topic.name,
      partitions: [{ partition: index, currentLeaderEpoch: leaderEpoch, leaderEpoch: leaderEpoch - 1 }]
    }))
    const response = await this.#send(leaderId, offsetForLeaderEpochApi, { replicaId: -1, topics })
    const results = response.topics.flatMap(topic => topic.partitions)
    return partitions.map((partition, i) => resultOf(partition, results[i]).endOffset)
  }

  async #send<Req, Res>(brokerId: number, api: ApiSchema<Req, Res>, body: Input<Req>): Promise<Res> {
    try {
      return await (await this.#cluster.node(brokerId)).send(api, body)
    } catch (error) {
      // Refresh the metadata, because the broker may restart with another address. Report the original error.
      await this.#cluster.metadata([]).catch(() => {})
      throw error
    }
  }
}

function resultOf<T extends { readonly errorCode: number }>(
  partition: SourcePartition,
  result: T | undefined,
  expectedCode = 0
): T {
  if (result === undefined) throw new RetriableCutError(`the response lacks ${nameOf(partition)}`)
  if (result.errorCode !== expectedCode) check(`partition ${nameOf(partition)}`, result)
  return result
}

/**
 * Whether the error suggests a wrong `advertised.listeners`. A broker that crashes before the client has connected to
 * it, or before its ApiVersions response, causes the same errors, so the backup retries them.
 */
export function isAddressError(error: unknown): error is WireError {
  return error instanceof WireError && (error.failure === 'advertised-unreachable' || error.failure === 'not-kafka')
}

async function withRetriableErrors<T>(run: () => Promise<T>): Promise<T> {
  try {
    return await run()
  } catch (error) {
    const isTransient = isRetriable(error) || isAddressError(error) || (error instanceof WireError && error.isContact)
    throw isTransient ? new RetriableCutError((error as Error).message, { cause: error }) : error
  }
}
