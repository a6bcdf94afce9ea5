// The share session with one leader: its connection, its epoch, and the requests that fetch and acknowledge.

import {
  AcknowledgeType,
  Errors,
  errorByCode,
  exportMetadataApi,
  type Input,
  type ShareFetchRequest,
  type ShareFetchResponse,
  shareAcknowledgeApi,
  shareFetchApi
} from '@streambus/protocol'
import { BrokerError, type Connection } from '@streambus/wire-client'
import { check } from '../check.ts'
import type { FetchLimits, FetchSource } from './fetch-grants.ts'
import { type Ack, acknowledgementBatches, type Delivery, type Lock, type PartitionLocks } from './partition-locks.ts'
import type { ShareContext } from './share-member.ts'

export type ShareFetchPartition = ShareFetchResponse['responses'][number]['partitions'][number]

/** The initial properties of a lock. */
export type LockTerms = Pick<Lock, 'sinceMs' | 'durationMs' | 'canRenew'> & Pick<Delivery, 'canGiveBack' | 'group'>

export interface ShareSessionOptions extends ShareContext {
  readonly nodeId: number
  readonly topicId: string
  readonly isolatesSuspects: boolean
  readonly isAssigned: (partition: number) => boolean
  readonly locksOf: (partition: number) => PartitionLocks
  /** Delivers a partition's acquired records, and returns their count. */
  readonly onAcquired: (locks: PartitionLocks, acquired: ShareFetchPartition, terms: LockTerms) => number
  /** Called when the session opens and after each response. `isFilled`: a long poll returned MaxRecords records. */
  readonly onProgress: (isFilled: boolean) => void
  /** Called after an error has removed a partition from the session. */
  readonly onPartitionError: (error: BrokerError) => void
  /** Called after an error has closed the session. */
  readonly onFailure: (error: unknown) => void
}

interface Request {
  readonly acks: ReadonlyMap<PartitionLocks, readonly Ack[]>
  readonly grant: FetchLimits | null
  readonly sentMs: number
}

type PartitionResult = Pick<ShareFetchPartition, 'partitionIndex' | 'errorCode' | 'errorMessage'>

const MISSING_RESULT: PartitionResult = {
  partitionIndex: -1,
  errorCode: Errors.UNKNOWN_SERVER_ERROR.code,
  errorMessage: 'the response has no result for its acknowledgements'
}
/**
 * Two, so that a second request can interrupt a long poll, or carry new acknowledgements while the broker persists
 * those of the first request.
 */
const IN_FLIGHT_MAX = 2
/** Longer than a share coordinator failover, during which a leader cannot persist acknowledgements. */
const REQUEST_TIMEOUT_MS = 15_000
/** A response that takes this long may mean that the leader has been replaced. */
const OVERDUE_MS = 2000
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024
/** The first ShareFetch and ShareAcknowledge version with lock renewal and the record_limit acquire mode. */
const RENEW_VERSION = 2
const RECORD_LIMIT = 1
const CLOSE_EPOCH = -1
const EPOCH_MAX = 2 ** 31 - 1

export class ShareSession implements FetchSource {
  /** The partitions that this leader serves: those assigned, and those in which the member still holds locks. */
  readonly partitions = new Map<number, PartitionLocks>()
  isBusy = true
  fetchedMs = Number.NEGATIVE_INFINITY
  reservedRecords = 0
  readonly #options: ShareSessionOptions
  /** The partitions that the broker has in the session. */
  readonly #sessionPartitions = new Set<number>()
  #requests: Request[] = []
  #connection: Connection | null = null
  #epoch = 0
  #state: 'opening' | 'open' | 'ended' = 'opening'

  constructor(options: ShareSessionOptions) {
    this.#options = options
    this.#open().catch(error => this.#fail(error))
  }

  get isOpen(): boolean {
    return this.#state === 'open'
  }

  get isIdle(): boolean {
    return this.#requests.length === 0
  }

  get hasOutcomes(): boolean {
    return this.#somePartition(locks => locks.hasOutcomes)
  }

  get hasAssigned(): boolean {
    return this.#somePartition(locks => this.#options.isAssigned(locks.partition))
  }

  get canFetch(): boolean {
    const { isAssigned } = this.#options
    if (!this.#canSend || (this.reservedRecords > 0 && !this.hasOutcomes)) return false
    // Acknowledging an unassigned partition in a ShareFetch would add that partition to the session.
    return !this.#somePartition(locks => locks.hasUnverified || (locks.hasOutcomes && !isAssigned(locks.partition)))
  }

  /** The leader's connection, if a response from it is overdue. */
  overdueConnection(nowMs: number): Connection | null {
    const [oldest] = this.#requests
    return oldest !== undefined && nowMs - oldest.sentMs > OVERDUE_MS ? this.#connection : null
  }

  /** Removes a partition. Its locks must be verified in their next session. */
  detach(locks: PartitionLocks): void {
    if (this.partitions.delete(locks.partition)) locks.verifyAll()
  }

  /** Fetches, with the queued acknowledgements. */
  fetch(grant: FetchLimits): void {
    const { topicId, isAssigned } = this.#options
    const request = this.#beginRequest('outcomes', grant)
    const forgottenIndexes = [...this.#sessionPartitions].filter(
      index => !this.partitions.has(index) || !isAssigned(index)
    )
    for (const index of forgottenIndexes) this.#sessionPartitions.delete(index)
    const requestPartitions = [...this.partitions.values()].filter(
      locks => request.acks.has(locks) || (isAssigned(locks.partition) && !this.#sessionPartitions.has(locks.partition))
    )
    for (const { partition } of requestPartitions) this.#sessionPartitions.add(partition)
    this.reservedRecords += grant.maxRecords
    this.fetchedMs = request.sentMs
    const forgottenTopicsData = forgottenIndexes.length === 0 ? [] : [{ topicId, partitions: forgottenIndexes }]
    this.#sendFetch(grant, { topics: this.#topics(requestPartitions, request), forgottenTopicsData })
      .then(response => this.#onFetchResponse(request, grant, response))
      .catch(error => this.#fail(error))
  }

  /** Sends the queued acknowledgements of one kind, until `inFlightMax` requests are in flight. */
  flush(kind: 'renewals' | 'outcomes', inFlightMax = IN_FLIGHT_MAX): void {
    while (
      this.isOpen &&
      this.#requests.length < inFlightMax &&
      this.#somePartition(locks => (kind === 'renewals' ? locks.hasRenewals : locks.hasOutcomes))
    ) {
      this.#acknowledge(kind)
    }
  }

  /** Ends a long poll by sending a ShareAcknowledge. Apache Kafka handles that request only after the poll. */
  interrupt(): void {
    if (this.#canSend && (this.#requests.at(-1)?.grant?.maxWaitMs ?? 0) > 0) this.#acknowledge('outcomes')
  }

  /** Closes the session, which releases its locks. Never rejects. */
  async close(): Promise<void> {
    const connection = this.isOpen ? this.#connection : null
    this.#state = 'ended'
    const body = { ...this.#nextSessionFields(), shareSessionEpoch: CLOSE_EPOCH, topics: [] }
    // If this fails, the disconnect closes the session.
    await connection?.send(shareAcknowledgeApi, body, { timeoutMs: OVERDUE_MS }).catch(() => {})
    this.destroy()
  }

  /** Disconnects, and queues the acknowledgements in flight again. */
  destroy(): void {
    this.#state = 'ended'
    this.#connection?.destroy()
    for (const request of this.#requests.splice(0)) for (const [locks, acks] of request.acks) locks.retry(acks)
    for (const locks of this.partitions.values()) this.detach(locks)
    this.reservedRecords = 0
  }

  get #canSend(): boolean {
    return this.isOpen && this.#requests.length < IN_FLIGHT_MAX
  }

  #somePartition(predicate: (locks: PartitionLocks) => boolean): boolean {
    for (const locks of this.partitions.values()) if (predicate(locks)) return true
    return false
  }

  /** The first request has no partitions, so that a member without free capacity can acknowledge in a new session. */
  async #open(): Promise<void> {
    const { cluster, nodeId, memberId } = this.#options
    this.#connection = await cluster.node(nodeId, `share ${memberId}`)
    if (this.#state === 'ended') return this.#connection.destroy()
    const response = await this.#sendFetch({ maxRecords: 1, maxWaitMs: 0 }, { topics: [], forgottenTopicsData: [] })
    check(this.#name, response)
    if (this.#state !== 'opening') return
    this.#state = 'open'
    this.#options.onProgress(false)
  }

  get #name(): string {
    return `share session of group ${this.#options.groupId} on broker ${this.#options.nodeId}`
  }

  #nextSessionFields() {
    const shareSessionEpoch = this.#epoch
    this.#epoch = (shareSessionEpoch % EPOCH_MAX) + 1
    return { groupId: this.#options.groupId, memberId: this.#options.memberId, shareSessionEpoch }
  }

  #sendFetch(
    { maxRecords, maxWaitMs }: FetchLimits,
    partitions: Pick<Input<ShareFetchRequest>, 'topics' | 'forgottenTopicsData'>
  ): Promise<ShareFetchResponse> {
    const limits = { maxWaitMs, minBytes: 1, maxBytes: RESPONSE_BYTES_MAX, maxRecords, batchSize: maxRecords }
    const { isolatesSuspects } = this.#options
    const modes = { shareAcquireMode: RECORD_LIMIT, includeGroupInfo: true, isolatesSuspects }
    const body = { ...this.#nextSessionFields(), ...limits, ...modes, ...partitions }
    return (this.#connection as Connection).send(shareFetchApi, body, { timeoutMs: REQUEST_TIMEOUT_MS })
  }

  #beginRequest(kind: 'renewals' | 'outcomes', grant: FetchLimits | null): Request {
    const acks = new Map<PartitionLocks, readonly Ack[]>()
    for (const locks of this.partitions.values()) {
      const partitionAcks = locks.dequeueAcks(kind)
      if (partitionAcks.length > 0) acks.set(locks, partitionAcks)
    }
    const request = { acks, grant, sentMs: this.#options.cluster.clock.monotonicMs() }
    this.#requests.push(request)
    return request
  }

  #topics(requestPartitions: readonly PartitionLocks[], { acks }: Request): Input<ShareFetchRequest>['topics'] {
    const partitions = requestPartitions.map(locks => ({
      partitionIndex: locks.partition,
      acknowledgementBatches: acknowledgementBatches(acks.get(locks) ?? [])
    }))
    return partitions.length === 0 ? [] : [{ topicId: this.#options.topicId, partitions }]
  }

  #acknowledge(kind: 'renewals' | 'outcomes'): void {
    const request = this.#beginRequest(kind, null)
    const isRenewAck =
      kind === 'renewals' && [...request.acks.values()].flat().some(({ type }) => type === AcknowledgeType.renew)
    const body = { ...this.#nextSessionFields(), isRenewAck, topics: this.#topics([...request.acks.keys()], request) }
    const connection = this.#connection as Connection
    connection
      .send(shareAcknowledgeApi, body, { timeoutMs: REQUEST_TIMEOUT_MS })
      .then(response => {
        if (!this.isOpen) return
        check(this.#name, response)
        const results = response.responses.flatMap(topic => topic.partitions)
        this.#complete(request, results, response.acquisitionLockTimeoutMs)
        this.#options.onProgress(false)
      })
      .catch(error => this.#fail(error))
  }

  #onFetchResponse(request: Request, grant: FetchLimits, response: ShareFetchResponse): void {
    if (!this.isOpen) return
    check(this.#name, response)
    this.reservedRecords -= grant.maxRecords
    const partitions = response.responses.flatMap(topic => topic.partitions)
    const results = partitions.map(({ partitionIndex, acknowledgeErrorCode, acknowledgeErrorMessage }) => {
      return { partitionIndex, errorCode: acknowledgeErrorCode, errorMessage: acknowledgeErrorMessage }
    })
    const durationMs = response.acquisitionLockTimeoutMs
    // Handle the acknowledgement results first: this response may redeliver a record that its request released.
    this.#complete(request, results, durationMs)
    const canRenew = (this.#connection?.versionOf(shareAcknowledgeApi) ?? 0) >= RENEW_VERSION
    // Only StreamBus supports the `unstarted` outcome. Detect it by ExportMetadata, which no other broker advertises.
    const canGiveBack = (this.#connection?.versionOf(exportMetadataApi) ?? null) !== null
    const { keepsLocks, hasJobControl } = response
    const deliveryCountLimit = response.deliveryCountLimit || null
    const group = { lockDurationMs: durationMs, deliveryCountLimit, keepsLocks, hasJobControl }
    const terms = { sinceMs: request.sentMs, durationMs, canRenew, canGiveBack, group }
    let count = 0
    for (const acquired of partitions) {
      // The partition may have left the session while the request was in flight.
      const locks = this.#options.locksOf(acquired.partitionIndex)
      if (acquired.errorCode !== 0) this.#failPartition(locks, this.#errorOf(locks, acquired))
      else count += this.#options.onAcquired(locks, acquired, terms)
    }
    this.isBusy = count > 0
    this.#options.onProgress(grant.maxWaitMs > 0 && count >= grant.maxRecords)
  }

  #complete(request: Request, results: readonly PartitionResult[], durationMs: number): void {
    this.#requests = this.#requests.filter(other => other !== request)
    const failures: [PartitionLocks, BrokerError][] = []
    for (const [locks, acks] of request.acks) {
      const result = results.find(({ partitionIndex }) => partitionIndex === locks.partition) ?? MISSING_RESULT
      if (result.errorCode === 0) locks.confirm(acks, request.sentMs, durationMs)
      else {
        const error = this.#errorOf(locks, result)
        if (!locks.fail(acks, error)) failures.push([locks, error])
      }
    }
    for (const [locks, error] of failures) this.#failPartition(locks, error)
  }

  #errorOf({ partition }: PartitionLocks, { errorCode, errorMessage }: PartitionResult): BrokerError {
    const { topic, groupId } = this.#options
    return new BrokerError(errorByCode(errorCode), `group ${groupId}, partition ${partition} of ${topic}`, errorMessage)
  }

  #failPartition(locks: PartitionLocks, error: BrokerError): void {
    if (!this.partitions.has(locks.partition)) return
    this.detach(locks)
    this.#options.onPartitionError(error)
  }

  #fail(error: unknown): void {
    if (this.#state === 'ended') return
    this.destroy()
    this.#options.onFailure(error)
  }
}
