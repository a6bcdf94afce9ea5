// Runs a consumer's Fetch request: finds the replicas to read, and waits for enough records or the timeout.
import type { Timer } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'
import type { ErrorName, FetchRequest, FetchResponse, Input } from '@streambus/protocol'
import { remoteRange } from '../../replica/across-tiers.ts'
import type { DelayedFetchEntry } from '../../replica/fetch-watchers.ts'
import { DEBUGGING_REPLICA_ID, type ReplicaReader } from '../../replica/follower-reader.ts'
import { RemoteMiss } from '../../replica/remote-tier.ts'
import type { Isolation, Replica } from '../../replica/replica.ts'
import type { RequestContext, WaitResult } from '../handler.ts'
import type { Services } from '../services.ts'
import {
  divergingEpochOf,
  type FetchPartition,
  type FetchTopic,
  isOutOfRange,
  isolationOf,
  replicaIdOf,
  usesTopicIds
} from './fetch-partition.ts'
import type { ParkedFetch } from './fetch-scope.ts'
import { readErrorOf } from './partition-reads.ts'
import { type ConsumerFetch, type FetchServices, ResponseBuilder } from './response-builder.ts'

const WAIT_MS_MAX = 300_000
/** A byte count that satisfies any `minBytes`. A partition reports it to force an immediate response. */
const RESPOND_NOW_BYTES = Number.POSITIVE_INFINITY

type Response = Input<FetchResponse> | Promise<Input<FetchResponse>>

export class FetchCall implements ParkedFetch {
  readonly #services: FetchServices
  readonly #fetch: ConsumerFetch
  readonly #isolation: Isolation
  readonly #receivedMs: number
  /** The bytes available in each partition, tracked while their total is below `minBytes`. */
  #readyBytes: Map<FetchPartition, number> | null = null
  #missingBytes: number
  #timer: Timer | null = null
  #parkedEntry: DelayedFetchEntry | null = null
  #resolve: ((response: Response) => void) | null = null

  readonly release = (): void => this.#finish('satisfied')

  constructor(services: FetchServices, fetch: ConsumerFetch) {
    this.#services = services
    this.#fetch = fetch
    this.#isolation = isolationOf(fetch.request)
    this.#receivedMs = services.clock.monotonicMs()
    this.#missingBytes = fetch.request.minBytes
  }

  run(): Response {
    const { request, context, scope } = this.#fetch
    const partitions = scope.partitions()
    lookUpReaders(partitions, this.#services, request, context)
    let waitMs = Math.min(request.maxWaitMs, WAIT_MS_MAX)
    // Wait for remote data even if the request wants no wait, or the client would busy-poll during the download.
    if ((waitMs <= 0 || this.#hasMinBytes) && partitions.some(isRemote)) {
      waitMs = this.#services.remoteWaitMs()
      this.#missingBytes = 1
    }
    if (waitMs <= 0 || scope.isEmpty) return this.#respond()
    for (const partition of partitions) if (!this.#hasMinBytes) this.#countReadyBytes(partition)
    if (this.#hasMinBytes) return this.#respond()
    const { clock, parked } = this.#services
    this.#parkedEntry = parked.add(this.release)
    scope.park(this)
    this.#timer = clock.after(waitMs, () => this.#finish(this.#hasMinBytes ? 'satisfied' : 'expired'))
    return new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  /**
   * Defers the response to the end of the event loop turn, so that it includes all partitions whose high watermark the
   * same fsync or follower fetch advances.
   */
  changed(partition: FetchPartition): void {
    if (this.#hasMinBytes) return
    this.#countReadyBytes(partition)
    if (this.#hasMinBytes) afterTurn(this.#services.clock, this.release)
  }

  get #hasMinBytes(): boolean {
    return this.#missingBytes <= 0
  }

  #countReadyBytes(partition: FetchPartition): void {
    if (partition.quietResponse !== null) return
    const bytes = this.#bytesLoadedIn(partition)
    if (bytes === 0) return
    this.#missingBytes -= bytes - (this.#readyBytes?.get(partition) ?? 0)
    if (this.#hasMinBytes) return
    this.#readyBytes ??= new Map()
    this.#readyBytes.set(partition, bytes)
  }

  /** Counts 0 bytes while a remote download is pending or has failed, so that the client does not busy-poll. */
  #bytesLoadedIn(partition: FetchPartition): number {
    try {
      return this.#bytesReadyIn(partition)
    } catch (error) {
      if (!(error instanceof RemoteMiss)) throw error
      error.notify(partition)
      return 0
    }
  }

  #bytesReadyIn({ reader, request, preferredReadReplica }: FetchPartition): number {
    if (typeof reader === 'string' || reader.endedBy !== null || preferredReadReplica >= 0) return RESPOND_NOW_BYTES
    const { replica } = reader
    if (isOutOfRange(replica, request) || divergingEpochOf(replica, request) !== null) return RESPOND_NOW_BYTES
    const { fetchOffset } = request
    if (fetchOffset >= replica.readableEndOffset(this.#isolation)) return 0
    const range = remoteRange(replica, fetchOffset)
    if (range !== null) replica.tier.prepare(range)
    // A read covers only one segment, so waiting adds no bytes unless that is the active segment.
    if (this.#fetch.request.minBytes <= 1 || range !== null || fetchOffset < replica.log.activeSegment.baseOffset)
      return RESPOND_NOW_BYTES
    return Math.min(this.#bytesFrom(replica, fetchOffset), Math.max(request.partitionMaxBytes, 0))
  }

  /** The readable bytes from `offset` on. An unreadable log ends the wait, so that the read reports the error. */
  #bytesFrom(replica: Replica, offset: number): number {
    try {
      return replica.log.bytesBetween(offset, replica.readableEndOffset(this.#isolation))
    } catch (error) {
      readErrorOf(error, replica, this.#services)
      return RESPOND_NOW_BYTES
    }
  }

  #finish(result: WaitResult): void {
    const resolve = this.#resolve
    if (resolve === null) return
    const { context, scope } = this.#fetch
    this.#resolve = null
    this.#timer?.cancel()
    this.#services.parked.delete(this.#parkedEntry)
    scope.unpark()
    context.waitResult = result
    context.unpark()
    resolve(this.#respond())
  }

  #respond(): Response {
    return new ResponseBuilder(this.#services, this.#fetch, this.#receivedMs).build()
  }
}

function isRemote({ reader, request, quietResponse }: FetchPartition): boolean {
  return (
    quietResponse === null && typeof reader !== 'string' && remoteRange(reader.replica, request.fetchOffset) !== null
  )
}

/** Sets the reader and the preferred read replica of each partition. Adjacent partitions share a topic's ACL check. */
function lookUpReaders(
  fetchPartitions: readonly FetchPartition[],
  { partitions, nearest }: Services<'partitions' | 'nearest'>,
  request: FetchRequest,
  context: RequestContext
): void {
  const { rackId } = request
  const isById = usesTopicIds(context)
  const isDebugging = replicaIdOf(request) === DEBUGGING_REPLICA_ID
  let topic: FetchTopic | null = null
  let name = ''
  let topicError: ErrorName | null = null
  for (const partition of fetchPartitions) {
    if (partition.topic !== topic) {
      topic = partition.topic
      const resolvedName = isById ? partitions.nameOf(topic.topicId) : topic.topic
      name = resolvedName ?? ''
      if (resolvedName === undefined) topicError = 'UNKNOWN_TOPIC_ID'
      else topicError = context.access.isAllowed('READ', 'TOPIC', name) ? null : 'TOPIC_AUTHORIZATION_FAILED'
    }
    const { partition: index, currentLeaderEpoch, fetchOffset } = partition.request
    const leader = topicError ?? partitions.leader(name, index, currentLeaderEpoch)
    let reader: ReplicaReader | ErrorName = leader
    partition.preferredReadReplica = -1
    if (typeof leader !== 'string') {
      // Do not redirect a fetch below the log start offset: a follower may not know that those records were deleted.
      if (rackId !== '' && !isDebugging && fetchOffset >= leader.replica.clientLogStart)
        partition.preferredReadReplica = nearest(leader, rackId, fetchOffset)
    } else if (leader === 'NOT_LEADER_OR_FOLLOWER' && (rackId !== '' || isDebugging)) {
      reader = partitions.followerReader(name, index, currentLeaderEpoch)
    }
    partition.readFrom(reader)
  }
}
