// The PartitionReader and PartitionWriter for the whole cluster: they pick the local or the peer implementation.

import { readProducerId } from '@streambus/protocol/records'
import type { MetadataImage } from '../metadata/image.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers, Services } from '../rpc/other-brokers.ts'
import type { PeerCallFailed } from '../rpc/peer-calls.ts'
import type { RpcResponse } from '../rpc/table.ts'
import { readReplica, replicaOffsets } from './local-access.ts'
import {
  type AppendedOnce,
  type AppendRequest,
  DataAccessError,
  type FollowRequest,
  type OffsetsRequest,
  type Outcome,
  type PartitionBatches,
  type PartitionOffsets,
  type PartitionReader,
  type PartitionState,
  type PartitionWriter,
  type ProducerPosition,
  type ProducerRequest,
  type ReadOptions,
  type ReadRequest
} from './partition-access.ts'
import { type PeerCall, peerAccess } from './peer-access.ts'
import { InFlightLimit, type Router } from './router.ts'

/** The read and write timeouts each cover two RPC timeouts, which is longer than the failover of a hung broker. */
const READ_TIMEOUT_MS = 12_000
export const WRITE_TIMEOUT_MS = 15_000
/**
 * How long a write retries while the partition is leaderless, for example while the controller compares the replicas'
 * logs to elect a leader.
 */
export const WRITE_LEADERLESS_MS = 2_000
/** The limit of reads, and separately of appends, in flight to one peer. */
const PEER_REQUESTS_MAX = 4

type TopicLookup = Pick<MetadataImage, 'topicByName'>

export interface ClusterAccessOptions {
  readonly nodeId: number
  readonly image: TopicLookup
  readonly router: Router
  readonly peer: (brokerId: number) => PeerCall
}

export class ClusterReader implements PartitionReader {
  readonly #options: ClusterAccessOptions
  readonly #localReader: PartitionReader
  readonly #partitions: Pick<ReplicaManager, 'followerReader'>
  readonly #limitOf: ReturnType<typeof peerLimits>

  constructor(
    options: ClusterAccessOptions,
    localReader: PartitionReader,
    partitions: Pick<ReplicaManager, 'followerReader'>
  ) {
    this.#options = options
    this.#localReader = localReader
    this.#partitions = partitions
    this.#limitOf = peerLimits(options.nodeId)
  }

  async offsets(request: OffsetsRequest, options: ReadOptions = {}): Promise<readonly Outcome<PartitionOffsets>[]> {
    const { image, router } = this.#options
    const { topic, timestamp } = request
    const outcomes = await router.each(
      request.partitions,
      { locate: partition => leaderOf(image, topic, partition), timeoutMs: options.timeoutMs ?? READ_TIMEOUT_MS },
      (brokerId, partitions) => this.#forBroker(brokerId).offsets({ topic, partitions, timestamp })
    )
    return outcomes.map((outcome, index) => {
      const follower = this.#fallbackReplica(
        outcome,
        { topic, partition: request.partitions[index] as number },
        options
      )
      return follower === null ? outcome : replicaOffsets(follower.replica, timestamp)
    })
  }

  async read(request: ReadRequest, options: ReadOptions = {}): Promise<PartitionBatches> {
    const { image, router } = this.#options
    const locate = (): Outcome<number> => leaderOf(image, request.topic, request.partition)
    const route = { locate, timeoutMs: options.timeoutMs ?? READ_TIMEOUT_MS, limitOf: this.#limitOf }
    try {
      return await router.one(route, brokerId => this.#forBroker(brokerId).read(request))
    } catch (error) {
      const follower = this.#fallbackReplica(error, request, options)
      if (follower === null) throw error
      return readReplica(follower.replica, follower.leaderEpoch, request)
    }
  }

  follow({ topic, places, waitMs }: FollowRequest, options: ReadOptions = {}): Promise<Outcome<PartitionState>[]> {
    const { image, router } = this.#options
    const timeoutMs = (options.timeoutMs ?? READ_TIMEOUT_MS) + waitMs
    return router.each(
      places,
      { locate: ({ partition }) => leaderOf(image, topic, partition), timeoutMs },
      (brokerId, brokerPlaces) => this.#forBroker(brokerId).follow({ topic, places: brokerPlaces, waitMs })
    )
  }

  #forBroker(brokerId: number): PartitionReader {
    return brokerId === this.#options.nodeId ? this.#localReader : peerAccess(this.#options.peer(brokerId))
  }

  /** The local replica to read if the leader runs an older release. It must be in the ISR, or it may lack records. */
  #fallbackReplica(
    outcome: unknown,
    { topic, partition }: Pick<ReadRequest, 'topic' | 'partition'>,
    { allowsFollower = false }: ReadOptions
  ): { readonly replica: Replica; readonly leaderEpoch: number } | null {
    if (!allowsFollower || !(outcome instanceof DataAccessError) || outcome.errorName !== 'UNSUPPORTED_VERSION')
      return null
    const state = this.#options.image.topicByName(topic)?.partitions[partition]
    if (state === undefined || !state.isr.includes(this.#options.nodeId)) return null
    const follower = this.#partitions.followerReader(topic, partition)
    return typeof follower === 'string' ? null : { replica: follower.replica, leaderEpoch: state.leaderEpoch }
  }
}

export class ClusterWriter implements PartitionWriter {
  readonly #options: ClusterAccessOptions
  readonly #localWriter: PartitionWriter
  readonly #limitOf: ReturnType<typeof peerLimits>

  constructor(options: ClusterAccessOptions, localWriter: PartitionWriter) {
    this.#options = options
    this.#localWriter = localWriter
    this.#limitOf = peerLimits(options.nodeId)
  }

  /** Every attempt sends the same producer id and sequence, so the leader recognizes a retry. */
  append(request: AppendRequest): Promise<number> {
    const { batch } = request
    const isIdempotent = readProducerId(Buffer.from(batch.buffer, batch.byteOffset, batch.length), 0) >= 0
    return this.#send(request, isIdempotent, writer => writer.append(request))
  }

  appendOnce(request: AppendRequest): Promise<AppendedOnce> {
    return this.#send(request, true, writer => writer.appendOnce(request))
  }

  #send<T>(request: AppendRequest, isIdempotent: boolean, send: (writer: PartitionWriter) => Promise<T>): Promise<T> {
    const route = {
      locate: () => leaderOf(this.#options.image, request.topic, request.partition),
      timeoutMs: WRITE_TIMEOUT_MS,
      leaderlessMs: WRITE_LEADERLESS_MS,
      isIdempotent,
      limitOf: this.#limitOf
    }
    return this.#options.router.one(route, brokerId => send(this.#forBroker(brokerId)))
  }

  producerPositions(request: ProducerRequest): Promise<readonly Outcome<ProducerPosition | null>[]> {
    const { image, router } = this.#options
    const locate = (partition: number): Outcome<number> => leaderOf(image, request.topic, partition)
    return router.each(
      request.partitions,
      { locate, timeoutMs: WRITE_TIMEOUT_MS, leaderlessMs: WRITE_LEADERLESS_MS },
      (brokerId, partitions) => this.#forBroker(brokerId).producerPositions({ ...request, partitions })
    )
  }

  #forBroker(brokerId: number): PartitionWriter {
    return brokerId === this.#options.nodeId ? this.#localWriter : peerAccess(this.#options.peer(brokerId))
  }
}

export function leaderOf(image: TopicLookup, topic: string, partition: number): Outcome<number> {
  const state = image.topicByName(topic)?.partitions[partition]
  // Avoid UNKNOWN_TOPIC_OR_PARTITION: the router retries it, since a leader may still be opening a new partition.
  if (state === undefined) return new DataAccessError('INVALID_TOPIC_EXCEPTION', 'it does not exist')
  if (state.leader >= 0) return state.leader
  const brokers = `${state.replicas.length === 1 ? 'broker' : 'brokers'} ${state.replicas.join(', ')}`
  return new DataAccessError('LEADER_NOT_AVAILABLE', `it has no leader; it is assigned to ${brokers}`)
}

function peerLimits(nodeId: number): (brokerId: number) => InFlightLimit | null {
  const limits = new Map<number, InFlightLimit>()
  return brokerId => {
    if (brokerId === nodeId) return null
    const limit = limits.get(brokerId) ?? new InFlightLimit(PEER_REQUESTS_MAX)
    limits.set(brokerId, limit)
    return limit
  }
}

export interface DataAccess {
  readonly reader: PartitionReader
  readonly writer: PartitionWriter
  readonly router: Router
  /** Sends an RPC to any broker, this one included: for partition data, offsets, share state or a transaction abort. */
  readonly broker: (brokerId: number) => PeerCall
  /** Adds RPC handlers that `broker` calls, on this broker or from another. */
  readonly serve: (services: Services) => void
}

function accessError(brokerId: number, { errorName, message, cause }: CoordinatorError): DataAccessError {
  if (errorName === 'UNSUPPORTED_VERSION')
    return new DataAccessError(errorName, `broker ${brokerId} runs an older release: upgrade it`)
  const reason = (cause as PeerCallFailed | undefined)?.reason
  if (reason === 'unreachable') return new DataAccessError('NETWORK_EXCEPTION', `broker ${brokerId} is unreachable`)
  if (reason === 'unknown')
    return new DataAccessError('NETWORK_EXCEPTION', `broker ${brokerId} has not responded`, true)
  // These two errors leave the outcome unknown: a coordinator also returns them if its write times out.
  return new DataAccessError(errorName, message, ['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE'].includes(errorName))
}

/** Calls this broker's own `services` directly, and those of other brokers by RPC. */
export function brokerCalls(
  nodeId: number,
  services: Services,
  peers: Pick<OtherBrokers, 'call'>
): DataAccess['broker'] {
  return brokerId => async (name, request) => {
    try {
      if (brokerId === nodeId) return (await services.get(name)?.(...(request as never[]))) as RpcResponse<typeof name>
      return await peers.call(brokerId, name, request)
    } catch (error) {
      throw error instanceof CoordinatorError ? accessError(brokerId, error) : error
    }
  }
}
