// Consumers with and without a fetch session, and the changes that their tests make to a topic.
import { errorByCode, type FetchRequest, type FetchResponse, fetchApi, type Input } from '@streambus/protocol'
import type { MetadataImage, PartitionImage } from '../../../src/metadata/image.ts'
import type { Leadership } from '../../../src/replica/leadership.ts'
import type { Session } from '../../../src/security/session.ts'
import {
  batchOf,
  type DataPlane,
  type DataPlaneOptions,
  openDataPlane,
  type Reply,
  valuesIn
} from '../../data-plane.ts'

export type Overrides = Partial<Input<FetchRequest>>
export type Position = Input<FetchRequest>['topics'][number]['partitions'][number]
export type PartitionResult = FetchResponse['responses'][number]['partitions'][number]

export async function openWith(partitionCount: number, options: DataPlaneOptions = {}): Promise<DataPlane> {
  const plane = await openDataPlane(options)
  await plane.createTopic('t', partitionCount)
  return plane
}

/** Consumes topic `t`, and keeps a fetch session as Kafka's Java client does. */
export class SessionConsumer {
  sessionId = 0
  epoch = 0
  readonly #plane: DataPlane
  readonly #version: number
  readonly #named: { readonly topic: string; readonly topicId: string }
  readonly #wanted = new Map<number, Position>()
  #sent = new Map<number, Position>()

  constructor(plane: DataPlane, indexes: readonly number[], version = 12) {
    this.#plane = plane
    this.#version = version
    this.#named = { topic: 't', topicId: plane.controller.image.topicByName('t')?.id ?? '' }
    for (const index of indexes) this.seek(index, 0)
  }

  get positions(): Position[] {
    return [...this.#wanted.values()]
  }

  seek(partition: number, fetchOffset: number, more: Partial<Position> = {}): void {
    this.#wanted.set(partition, { partition, fetchOffset, partitionMaxBytes: 1 << 20, ...more })
  }

  forget(index: number): void {
    this.#wanted.delete(index)
  }

  /** Sends the changes since the last request. */
  send(overrides: Overrides = {}): Reply<FetchResponse> {
    const changed = this.positions.filter(position => this.#sent.get(position.partition) !== position)
    const forgotten = [...this.#sent.keys()].filter(index => !this.#wanted.has(index))
    this.#sent = new Map(this.#wanted)
    return this.#inject({
      sessionId: this.sessionId,
      sessionEpoch: this.epoch++,
      topics: changed.length === 0 ? [] : [{ ...this.#named, partitions: changed }],
      forgottenTopicsData: forgotten.length === 0 ? [] : [{ ...this.#named, partitions: forgotten }],
      ...overrides
    })
  }

  /** Does not wait for records. */
  fetch(overrides: Overrides = {}): FetchResponse {
    const response = this.send(overrides).body
    if (response === null) throw new Error('the fetch got no immediate response')
    this.sessionId = response.sessionId
    if (response.sessionId === 0) {
      this.epoch = 0
      this.#sent.clear()
    }
    return response
  }

  /** Fetches from the same positions with a full request that has no session. */
  sendSessionless(overrides: Overrides = {}): Reply<FetchResponse> {
    return this.#inject({ topics: [{ ...this.#named, partitions: this.positions }], ...overrides })
  }

  #inject(overrides: Overrides): Reply<FetchResponse> {
    return this.#plane.inject(fetchApi, this.#version, { maxWaitMs: 0, minBytes: 1, topics: [], ...overrides })
  }
}

/** Sends full requests on one connection, as librdkafka does. */
export class SessionlessConnection {
  readonly #plane: DataPlane
  #session: Session | undefined

  constructor(plane: DataPlane) {
    this.#plane = plane
  }

  send(request: Overrides, version = 12): Reply<FetchResponse> {
    const body = { maxWaitMs: 0, minBytes: 1, topics: [], ...request }
    const reply = this.#plane.inject(fetchApi, version, body, this.#session)
    this.#session = this.#plane.sessions.at(-1)
    return reply
  }

  close(): void {
    this.#session?.onEnded?.()
  }
}

export const WRITES = ['append', 'append', 'transactional', 'commit', 'abort', 'deleteRecords'] as const

/** Makes the changes of WRITES, with at most one open transaction per partition. Ignores other kinds. */
export class Writer {
  /** By topic id and index, the producer of the partition's open transaction. */
  readonly #open = new Map<string, number>()
  #producerId = 0

  write(leader: Leadership, kind: string, amount: number): void {
    const key = `${leader.replica.topicId}/${leader.replica.index}`
    const producerId = this.#open.get(key)
    if (kind === 'append') leader.commitLater(leader.appendInternal(batchOf([`v${amount}`])))
    else if (kind === 'deleteRecords') leader.deleteRecordsBefore(Math.min(amount, leader.replica.highWatermark))
    else if (kind === 'transactional' && producerId === undefined) {
      this.#open.set(key, ++this.#producerId)
      const producer = { producerId: this.#producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true }
      leader.commitLater(leader.appendInternal(batchOf(['t'], producer)))
    } else if ((kind === 'commit' || kind === 'abort') && producerId !== undefined) {
      this.#open.delete(key)
      const marker = { producerId, producerEpoch: 0, isCommit: kind === 'commit', coordinatorEpoch: 0, timestamp: 0 }
      leader.commitLater(leader.appendMarker(marker))
    }
  }
}

export function partitionsOf(response: FetchResponse | null): PartitionResult[] {
  return response?.responses.flatMap(({ partitions }) => partitions) ?? []
}

/** For each partition in the response: its index, and its error or records. */
export function summaryOf(response: FetchResponse | null): string[] {
  return partitionsOf(response).map(({ partitionIndex, errorCode, records }) =>
    [partitionIndex, ...(errorCode === 0 ? valuesIn(records) : [errorByCode(errorCode).name])].join(' ')
  )
}

export async function append(plane: DataPlane, indexes: readonly number[], value = 'v'): Promise<void> {
  for (const index of indexes) {
    const leader = plane.leader('t', index)
    leader.commitLater(leader.appendInternal(batchOf([value])))
  }
  await plane.settle()
}

/** Applies other roles to the local replicas of `t`; a single broker's controller would not assign them. */
export function applyRoles(plane: DataPlane, roles: ReadonlyMap<number, Partial<PartitionImage>>): void {
  const topic = plane.controller.image.topicByName('t')
  const partitions = topic?.partitions.map(partition => ({ ...partition, ...roles.get(partition.index) }))
  const image = {
    topicByName: () => ({ ...topic, partitions }),
    wasDeleted: () => false,
    retained: plane.controller.image.retained,
    remote: plane.controller.image.remote
  }
  plane.partitions.apply(image as unknown as MetadataImage, ['t'])
}

export function watcherCount(plane: DataPlane): number {
  return [...plane.partitions.leaderships()].reduce((sum, { waitCounts }) => sum + waitCounts.fetch, 0)
}
