// The share handlers on a real log of topic `t`, with a state store and a dead-letter sink that tests control.
import {
  AcknowledgeType,
  ADDED_HEADER,
  DELAY_HEADER,
  errorByCode,
  type ShareAcknowledgeRequest,
  type ShareAcknowledgeResponse,
  type ShareFetchRequest,
  type ShareFetchResponse
} from '@streambus/protocol'
import {
  type BatchOptions,
  type BatchRecord,
  RecordBatchBuilder,
  readRecords,
  walkBatches
} from '@streambus/protocol/records'
import { SeededPrng } from '@streambus/testkit'
import { type ShareGroupSettings, shareGroupSettings } from '../../src/config/share-group.ts'
import { shareFetchHandler } from '../../src/handlers/78-share-fetch.ts'
import { shareAcknowledgeHandler } from '../../src/handlers/79-share-acknowledge.ts'
import type { RequestContext } from '../../src/handlers/handler.ts'
import { ShareSessions } from '../../src/handlers/share/share-sessions.ts'
import { DataAccessError } from '../../src/partition-access/partition-access.ts'
import { Router } from '../../src/partition-access/router.ts'
import type { ShareLoad, ShareLoadResponse, ShareProgress, ShareWrite } from '../../src/rpc/share-state.ts'
import { OPEN_ACCESS } from '../../src/security/access.ts'
import type { Session } from '../../src/security/session.ts'
import type { AcknowledgementBatch } from '../../src/share/acknowledge.ts'
import type { DeadLetter } from '../../src/share/dead-letter.ts'
import type { SharePartition } from '../../src/share/share-partition.ts'
import { SharePartitions } from '../../src/share/share-partitions.ts'
import type { SharePartitionReporter } from '../../src/share/share-reporter.ts'
import { StateClient } from '../../src/share/state-client.ts'
import { BROKER_DEFAULTS } from '../bare-broker.ts'
import { type DataPlane, openDataPlane } from '../data-plane.ts'

const UNSET = { startOffset: -1, nextOffset: -1, unfinishedCount: 0, leaderEpoch: -1 }

interface StoredState {
  progress: ShareProgress
  readonly pages: Map<number, Uint8Array>
  ownerId: string | null
}

/** A coordinator in memory. */
class Coordinator {
  hasGroup = true
  /** Writes wait for this before they take effect. */
  gate: Promise<unknown> | null = null
  /** The number of writes that still take effect; the next one is fenced. */
  writesLeft = Number.POSITIVE_INFINITY
  readonly #states = new Map<number, StoredState>()

  stateOf(partition: number): StoredState {
    if (!this.#states.has(partition)) this.reset(partition, -1)
    return this.#states.get(partition) as StoredState
  }

  reset(partition: number, offset: number): void {
    const progress = { ...UNSET, startOffset: offset, nextOffset: offset }
    this.#states.set(partition, { progress, pages: new Map(), ownerId: null })
  }

  /** Returns two pages at a time. */
  async load({ partition, ownerId, fromSlot }: ShareLoad): Promise<ShareLoadResponse> {
    if (!this.hasGroup) throw new DataAccessError('GROUP_ID_NOT_FOUND', 'no such group')
    const state = Object.assign(this.stateOf(partition), { ownerId })
    const left = [...state.pages].filter(([slot]) => slot >= fromSlot).sort(([a], [b]) => a - b)
    const pages = left.slice(0, 2).map(([slot, bytes]) => ({ slot, bytes }))
    return { progress: state.progress, pages, nextSlot: left[2]?.[0] ?? null }
  }

  async write({ partition, ownerId, progress, pages }: ShareWrite): Promise<string> {
    await this.gate
    const state = this.stateOf(partition)
    if (state.ownerId !== ownerId || this.writesLeft-- <= 0) return 'FENCED_STATE_EPOCH'
    state.progress = progress
    for (const { slot, bytes } of pages) {
      if (bytes === null) state.pages.delete(slot)
      else state.pages.set(slot, bytes)
    }
    return 'NONE'
  }
}

export type Settings = Partial<ShareGroupSettings>
/** A record to append. A string is shorthand for its value. */
export type NewRecord =
  string | { readonly key?: string | null; readonly delay?: number | string; readonly dueInMs?: number }

const DEFAULTS = { partitionCount: 1, writeBytesMax: 100_000, sessionsMax: 100 }

export async function openShareFixture(
  settings: Settings = {},
  options: Partial<typeof DEFAULTS> = {}
): Promise<ShareFixture> {
  const plane = await openDataPlane()
  await plane.createTopic('t', options.partitionCount)
  return new ShareFixture(plane, settings, { ...DEFAULTS, ...options })
}

export class ShareFixture {
  readonly plane: DataPlane
  readonly clock: DataPlane['clock']
  readonly options: typeof DEFAULTS
  readonly topicId: string
  readonly coordinator = new Coordinator()
  /** Counts the reporter's events by name. */
  readonly events: Record<string, number> = {}
  readonly letters: string[] = []
  letterError: (letter: DeadLetter) => Error | null = () => null
  settings: ShareGroupSettings
  hasJobControl = true
  broker: ReturnType<typeof openBroker>
  readonly #prng = new SeededPrng(3)

  constructor(plane: DataPlane, settings: Settings, options: typeof DEFAULTS) {
    this.plane = plane
    this.clock = plane.clock
    this.options = options
    this.topicId = plane.controller.image.topicByName('t')?.id ?? ''
    this.settings = { ...shareGroupSettings(new Map(), BROKER_DEFAULTS), offsetReset: 'earliest', ...settings }
    this.broker = openBroker(this, this.#prng)
  }

  /** Starts over with the stored state, as a new leader does. The old broker keeps running. */
  failOver(): void {
    this.broker = openBroker(this, this.#prng)
  }

  settle(): Promise<void> {
    return this.plane.settle()
  }

  /** Appends one batch. */
  add(
    records: readonly NewRecord[],
    { partition = 0, ...options }: BatchOptions & { partition?: number } = {}
  ): Promise<void> {
    const builder = new RecordBatchBuilder()
    for (const record of records) {
      const { value, key, delay, dueInMs } = typeof record === 'string' ? { value: record } : { value: 'v', ...record }
      const headers = delay === undefined ? [] : [{ key: DELAY_HEADER, value: Buffer.from(String(delay)) }]
      if (dueInMs !== undefined) headers.push({ key: ADDED_HEADER, value: Buffer.from(String(this.clock.wallMs())) })
      const timestamp = this.clock.wallMs() + (dueInMs ?? 0)
      builder.append({ key: key ? Buffer.from(key) : null, value: Buffer.from(value), headers, timestamp })
    }
    const leader = this.plane.leader('t', partition)
    leader.commitLater(leader.appendInternal(builder.build(options)))
    return this.settle()
  }

  advance(byMs: number): Promise<void> {
    this.clock.advance(byMs)
    return this.settle()
  }

  /** Opens a session without acquiring anything, and waits until its partitions are loaded. */
  async member(memberId: string): Promise<Member> {
    const member = new Member(this, memberId)
    await member.send({ maxRecords: 0 })
    await Promise.all(range(0, this.options.partitionCount).map(partition => this.stats(partition)))
    return member
  }

  get partition(): SharePartition {
    return this.broker.shares.open({ groupId: 'g', topicId: this.topicId, partition: 0 }) as SharePartition
  }

  stats(partition = 0) {
    const { ownerId } = this.coordinator.stateOf(partition)
    return this.broker.shares.stats({ groupId: 'g', topicId: this.topicId, partition }, ownerId)
  }
}

function reporterOf({ events }: ShareFixture): SharePartitionReporter {
  const count = (name: string, by = 1): void => {
    events[name] = (events[name] ?? 0) + by
  }
  return {
    delivered: by => count('delivered', by),
    finished: count,
    retried: cause => count(cause),
    jobFailed: () => {},
    invalidDelay: () => count('invalidDelay'),
    deadLetterFailed: () => count('deadLetterFailed'),
    failed: () => count('failed'),
    closed: () => count('closed')
  }
}

function openBroker(fixture: ShareFixture, prng: SeededPrng) {
  const { clock, partitions, parked } = fixture.plane
  const bury = (letter: DeadLetter) => {
    const error = fixture.letterError(letter)
    if (error === null) fixture.letters.push(`${letter.record.offset} ${letter.cause} ${letter.deliveryCount}`)
    return error ?? { partition: 0, offset: fixture.letters.length - 1 }
  }
  const store = new StateClient({
    clock,
    router: new Router(clock, () => false),
    coordinatorOf: () => 1,
    load: (_brokerId, request) => fixture.coordinator.load(request),
    write: (_brokerId, writes) => Promise.all(writes.map(each => fixture.coordinator.write(each)))
  })
  const shares = new SharePartitions({
    clock,
    partitions,
    store,
    prng,
    deadLetters: { write: async (_queue, letters) => letters.map(bury) },
    reporter: { opened: () => reporterOf(fixture) },
    settingsOf: () => fixture.settings,
    hasJobControl: () => fixture.hasJobControl,
    writeBytesMax: () => fixture.options.writeBytesMax
  })
  const shareSessions = new ShareSessions(shares, () => fixture.options.sessionsMax)
  const dependencies = {
    shares,
    shareSessions,
    image: fixture.plane.controller.image,
    clock,
    parked,
    addCurrentLeaders: () => [],
    bytesMax: () => 1 << 26
  }
  return { shares, fetch: shareFetchHandler(dependencies), acknowledge: shareAcknowledgeHandler(dependencies) }
}

type Acks = readonly AcknowledgementBatch[]
export type FetchOverrides = Partial<ShareFetchRequest> & { readonly acks?: Acks }

export class Member {
  access = OPEN_ACCESS
  readonly #fixture: ShareFixture
  readonly #broker: ShareFixture['broker']
  readonly #memberId: string
  readonly #connection = {} as Session
  #epoch = 0

  constructor(fixture: ShareFixture, memberId: string) {
    this.#fixture = fixture
    this.#broker = fixture.broker
    this.#memberId = memberId
  }

  /** Sends a ShareFetch request. */
  async send({ acks = [], ...overrides }: FetchOverrides = {}): Promise<ShareFetchResponse> {
    const named = range(0, this.#epoch === 0 ? this.#fixture.options.partitionCount : Math.min(acks.length, 1))
    const limits = { maxWaitMs: 0, minBytes: 1, maxBytes: 1 << 20, maxRecords: 500, batchSize: 500 }
    const request = { ...this.#request(named, acks), ...limits, shareAcquireMode: 0, forgottenTopicsData: [] }
    return (await this.#broker.fetch.handle(
      { ...request, includeGroupInfo: false, isolatesSuspects: false, ...overrides },
      this.#context()
    )) as ShareFetchResponse
  }

  /** Fetches, and returns the acquired offsets. */
  async fetch(overrides: FetchOverrides = {}): Promise<number[]> {
    return acquiredIn(await this.send(overrides)).map(({ offset }) => offset)
  }

  /** Resolves with the error name for partition 0, or for the request. */
  async acknowledge(acks: Acks, overrides: Partial<ShareAcknowledgeRequest> = {}): Promise<string> {
    const request = { ...this.#request([0], acks), ...overrides }
    const response = (await this.#broker.acknowledge.handle(request, this.#context())) as ShareAcknowledgeResponse
    return errorByCode(response.errorCode || (response.responses[0]?.partitions[0]?.errorCode ?? 0)).name
  }

  accept(...offsets: number[]): Promise<string> {
    return this.acknowledge(acksOf('accept', offsets))
  }

  release(...offsets: number[]): Promise<string> {
    return this.acknowledge(acksOf('release', offsets))
  }

  reject(...offsets: number[]): Promise<string> {
    return this.acknowledge(acksOf('reject', offsets))
  }

  renew(...offsets: number[]): Promise<string> {
    return this.acknowledge(acksOf('renew', offsets), { isRenewAck: true })
  }

  disconnect(): void {
    this.#connection.onEnded?.()
  }

  #request(indexes: readonly number[], acks: Acks) {
    const acknowledgementBatches = acks.map(ack => ({ errorMessage: '', errorStack: '', retryDelayMs: -1, ...ack }))
    const partitions = indexes.map(partitionIndex => ({ partitionIndex, acknowledgementBatches }))
    const topics = [{ topicId: this.#fixture.topicId, partitions }]
    return { groupId: 'g', memberId: this.#memberId, shareSessionEpoch: this.#epoch++, isRenewAck: false, topics }
  }

  #context(): RequestContext {
    const fetchBytesMax = Number.POSITIVE_INFINITY
    return { session: this.#connection, access: this.access, fetchBytesMax, unpark() {} } as RequestContext
  }
}

export function acksOf(
  type: keyof typeof AcknowledgeType,
  offsets: readonly number[],
  fields: Partial<AcknowledgementBatch> = {}
): AcknowledgementBatch[] {
  return offsets.map(offset => ({
    firstOffset: offset,
    lastOffset: offset,
    acknowledgeTypes: [AcknowledgeType[type]],
    ...fields
  }))
}

export function firstOf({ responses }: ShareFetchResponse): ShareFetchResponse['responses'][0]['partitions'][0] {
  const first = responses[0]?.partitions[0]
  if (first === undefined) throw new Error('the response has no partition')
  return first
}

/** Throws unless the response has exactly the records that it lists as acquired. */
export function acquiredIn(response: ShareFetchResponse) {
  const partitions = response.responses.flatMap(topic => topic.partitions)
  return partitions.flatMap(({ partitionIndex: partition, records: bytes, acquiredRecords }) => {
    const records: BatchRecord[] = []
    walkBatches(bytes, (at, size) => void records.push(...readRecords(bytes.subarray(at, at + size))))
    const acquired = acquiredRecords.flatMap(({ firstOffset, lastOffset, deliveryCount }) =>
      range(firstOffset, lastOffset + 1).map(offset => ({ partition, offset, deliveryCount }))
    )
    const [sent, listed] = [records, acquired].map(each => each.map(({ offset }) => offset).join())
    if (sent !== listed) throw new Error(`the response has the records ${sent}, but lists ${listed}`)
    return acquired.map((record, at) => ({ ...record, value: records[at]?.value?.toString() }))
  })
}

export function range(from: number, until: number): number[] {
  return Array.from({ length: until - from }, (_, at) => from + at)
}

export function plain(count: number): string[] {
  return range(0, count).map(String)
}
