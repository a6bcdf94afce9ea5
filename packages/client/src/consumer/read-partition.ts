// Reads one partition with one Fetch request at a time, optionally as a read_committed consumer.
import { Errors, type FetchResponse, fetchApi, ZERO_UUID } from '@streambus/protocol'
import {
  asRecordBatches,
  type BatchRecord,
  isControl,
  isTransactional,
  readLastOffset,
  readProducerId,
  readRecords,
  walkBatches
} from '@streambus/protocol/records'
import { BrokerError, type ClusterClient, type Connection, pauseMs, sleep } from '@streambus/wire-client'
import { check } from '../check.ts'

export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

interface PartitionRead {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** `isolation.level=read_committed`. */
  readonly isCommitted?: boolean
  /** The leader returns at least one whole batch, however small this is. Default: 1 MiB. */
  readonly bytesMax?: number
  /** The purpose of the pooled connection. A fetch quota delays all requests on that connection. */
  readonly purpose?: string
}

/** First version of Fetch that identifies topics by id (KIP-516). */
const TOPIC_ID_VERSION = 13
const FETCH_BYTES = 1 << 20
/** The retry policy for empty responses below the end offset, which a leader sends while downloading remote data. */
const EMPTY_FETCH_RETRY = { totalMs: 60_000, pauseMs: 1, pauseMsMax: 100 }
/** A control record's key is a version and a type, 16 bits each. */
const MARKER_TYPE_POSITION = 2
const ABORT_MARKER = 0

/** The Fetch version for a topic. One without an id, as in some ZooKeeper clusters, must be fetched by name. */
export function fetchVersion(connection: Connection, topicId: string): number {
  const version = connection.requireVersion(fetchApi)
  return topicId === ZERO_UUID ? Math.min(version, TOPIC_ID_VERSION - 1) : version
}

/** Identifies a topic as its `fetchVersion` requires. */
export function fetchTopic(
  connection: Connection,
  topic: string,
  topicId: string
): { readonly topic: string } | { readonly topicId: string } {
  return fetchVersion(connection, topicId) >= TOPIC_ID_VERSION ? { topicId } : { topic }
}

/**
 * Sends one Fetch to the leader, without waiting for new records. Messages of format v0 and v1 are converted into
 * batches. Throws BrokerError, WireError, and InvalidRecordError for such a message that is corrupt.
 */
export async function fetchPartition(cluster: ClusterClient, read: PartitionRead): Promise<PartitionResponse> {
  const { topic, partition, offset, isCommitted = false, bytesMax = FETCH_BYTES } = read
  const { connection, topicId } = await cluster.leader(topic, partition, read.purpose)
  const partitions = [{ partition, fetchOffset: offset, partitionMaxBytes: bytesMax }]
  const request = {
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: bytesMax,
    isolationLevel: isCommitted ? 1 : 0,
    topics: [{ ...fetchTopic(connection, topic, topicId), partitions }],
    forgottenTopicsData: []
  }
  const response = await connection.send(fetchApi, request, { version: fetchVersion(connection, topicId) })
  check(`topic ${topic}`, response)
  const result = response.responses[0]?.partitions[0]
  // Over a quota, the broker returns no partitions and delays the connection's next request.
  if (result === undefined && response.throttleTimeMs > 0) return fetchPartition(cluster, read)
  check(`partition ${partition} of ${topic} at offset ${offset}`, result)
  return { ...result, records: result.records && asRecordBatches(result.records, offset) }
}

/**
 * The records from `offset` to the high watermark, or to the last stable offset with `isCommitted`. Retries. Throws
 * REQUEST_TIMED_OUT if the leader does not return the next batch within 60 s.
 */
export async function readPartition(cluster: ClusterClient, read: PartitionRead): Promise<BatchRecord[]> {
  const records: BatchRecord[] = []
  for (let { offset } = read; ;) {
    const { response, nextOffset, isAtEnd } = await fetchNext(cluster, { ...read, offset })
    for (const batch of committedBatches(response)) {
      if (isControl(batch, 0)) continue
      for (const record of readRecords(batch)) if (record.offset >= offset) records.push(record)
    }
    if (isAtEnd) return records
    offset = nextOffset
  }
}

/**
 * Fetches until a response advances the offset, or shows that there is nothing left to read. `knownEnd` is an end
 * offset that the caller has seen; a new leader may briefly report a lower one.
 */
export async function fetchNext(
  cluster: ClusterClient,
  read: PartitionRead,
  knownEnd = 0
): Promise<{ readonly response: PartitionResponse; readonly nextOffset: number; readonly isAtEnd: boolean }> {
  const { clock } = cluster
  const deadlineMs = clock.monotonicMs() + EMPTY_FETCH_RETRY.totalMs
  for (let attempt = 0; ; attempt++) {
    const response = await cluster.retry(() => fetchPartition(cluster, read))
    const records = response.records ?? Buffer.alloc(0)
    let nextOffset = read.offset
    walkBatches(records, at => {
      nextOffset = readLastOffset(records, at) + 1
    })
    const endOffset = Math.max(knownEnd, read.isCommitted ? response.lastStableOffset : response.highWatermark)
    const isAtEnd = nextOffset >= endOffset
    if (isAtEnd || nextOffset > read.offset) return { response, nextOffset, isAtEnd }
    if (clock.monotonicMs() >= deadlineMs) {
      const subject = `partition ${read.partition} of ${read.topic} at offset ${read.offset}`
      const detail = `the leader returns no records although the end offset is ${endOffset}`
      throw new BrokerError(Errors.REQUEST_TIMED_OUT, subject, detail)
    }
    await sleep(clock, pauseMs(EMPTY_FETCH_RETRY, attempt))
  }
}

/** The batches of a response, without the aborted transactions that it lists. Commit markers are included. */
export function committedBatches({
  records,
  abortedTransactions
}: Pick<PartitionResponse, 'records' | 'abortedTransactions'>): Buffer[] {
  if (records === null) return []
  const pendingAborts = (abortedTransactions ?? []).toSorted((a, b) => a.firstOffset - b.firstOffset)
  const abortedProducers = new Set<number>()
  const batches: Buffer[] = []
  walkBatches(records, (at, sizeBytes) => {
    const batch = records.subarray(at, at + sizeBytes)
    const producerId = readProducerId(batch, 0)
    while (pendingAborts[0] !== undefined && pendingAborts[0].firstOffset <= readLastOffset(batch, 0)) {
      abortedProducers.add(pendingAborts[0].producerId)
      pendingAborts.shift()
    }
    if (isAbortMarker(batch)) abortedProducers.delete(producerId)
    else if (!isTransactional(batch, 0) || !abortedProducers.has(producerId)) batches.push(batch)
  })
  return batches
}

function isAbortMarker(batch: Buffer): boolean {
  return isControl(batch, 0) && readRecords(batch)[0]?.key?.readInt16BE(MARKER_TYPE_POSITION) === ABORT_MARKER
}
