// The model of a remembered request is the same request on a new connection: both get the same response at once.
import { deleteTopicsApi } from '@streambus/protocol'
import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { PartitionReads } from '../../../src/handlers/fetch/partition-reads.ts'
import { NO_LIMITS } from '../../../src/replica/bounds/limits.ts'
import { OPEN_ACCESS } from '../../../src/security/access.ts'
import type { DataPlane } from '../../data-plane.ts'
import {
  applyRoles,
  type Overrides,
  openWith,
  type Position,
  SessionlessConnection,
  WRITES,
  Writer,
  watcherCount
} from './consumers.ts'

const INDEXES = [0, 1, 2]
const WAIT_MS = 100
const BROKER_CHANGES = [...WRITES, ...WRITES, 'elect', 'resign', 'cut', 'delete', 'deny', 'heal', 'heal'] as const
const REQUEST_CHANGES = ['seek', 'epochs', 'pause', 'repeat', 'reverse', 'limits', 'isolation', 'version'] as const
const step = fc.record({
  kind: fc.constantFrom(...BROKER_CHANGES, ...REQUEST_CHANGES),
  topic: fc.constantFrom('t', 'u'),
  index: fc.constantFrom(...INDEXES),
  amount: fc.nat(3),
  /** Whether the change happens while a request waits. */
  isDuringWait: fc.boolean(),
  consumesFirst: fc.boolean()
})
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

interface Entry {
  readonly topic: string
  position: Position
  /** How often the request lists the partition. */
  count: number
}

class Run {
  readonly #plane: DataPlane
  readonly #deniedTopics: Set<string>
  readonly #connection: SessionlessConnection
  readonly #writer = new Writer()
  readonly #roles = new Map(INDEXES.map(index => [index, { leader: 1, leaderEpoch: 0 }]))
  readonly #topicIds = new Map<string, string>()
  readonly #entries: Entry[] = ['t', 'u'].flatMap(topic =>
    INDEXES.map(partition => ({ topic, count: 1, position: { partition, fetchOffset: 0, partitionMaxBytes: 1_000 } }))
  )
  #fields: Overrides
  #version = 16

  constructor(plane: DataPlane, deniedTopics: Set<string>, isolationLevel: number) {
    this.#plane = plane
    this.#deniedTopics = deniedTopics
    this.#connection = new SessionlessConnection(plane)
    this.#fields = { isolationLevel }
    this.#consume()
  }

  async take(each: Step): Promise<void> {
    if (each.consumesFirst) this.#consume()
    await this.#fetch(0)
    if (each.isDuringWait) await this.#fetch(WAIT_MS, each)
    else await this.#change(each)
    await this.#fetch(0)
  }

  close(): void {
    this.#connection.close()
  }

  async #fetch(maxWaitMs: number, during?: Step): Promise<void> {
    const request = { ...this.#fields, maxWaitMs, topics: this.#nextTopics() }
    const connections = [this.#connection, new SessionlessConnection(this.#plane)]
    const [remembered, fresh] = connections.map(connection => connection.send(request, this.#version))
    expect(remembered).toEqual(fresh)
    if (during === undefined) return
    await this.#change(during)
    expect(remembered).toEqual(fresh)
    this.#plane.clock.advance(WAIT_MS)
    await this.#plane.settle()
    expect([remembered, fresh?.outcome]).toEqual([fresh, 'answered'])
  }

  /** Rotates the partitions as librdkafka does, which lists the first topic again at the end. */
  #nextTopics(): NonNullable<Overrides['topics']> {
    this.#entries.push(...this.#entries.splice(0, 1))
    const topics: { topic: string; topicId: string; partitions: Position[] }[] = []
    for (const { topic, position, count } of this.#entries) {
      if (topics.at(-1)?.topic !== topic)
        topics.push({ topic, topicId: this.#topicIds.get(topic) ?? '', partitions: [] })
      topics.at(-1)?.partitions.push(...[position, { ...position, fetchOffset: 0 }].slice(0, count))
    }
    return topics
  }

  /** Refreshes the topic ids, and moves every position to the end of its partition. */
  #consume(): void {
    const isolation = this.#fields.isolationLevel === 1 ? 'committed' : 'uncommitted'
    for (const entry of this.#entries) {
      const replica = this.#plane.partitions.find(entry.topic, entry.position.partition)
      if (replica === undefined) continue
      this.#topicIds.set(entry.topic, replica.topicId)
      entry.position = { ...entry.position, fetchOffset: replica.readableEndOffset(isolation) }
      entry.count = Math.min(entry.count, 1)
    }
  }

  async #change(each: Step): Promise<void> {
    if (REQUEST_CHANGES.some(kind => kind === each.kind)) return this.#changeRequest(each)
    const { kind, topic, index, amount } = each
    const leader = this.#plane.partitions.leader(topic, index)
    const cut = { startOffset: 0, stableOffset: amount >> 1, endOffset: amount }
    if (kind === 'elect' || kind === 'resign') this.#elect([index], kind === 'elect' ? 1 : -1)
    else if (kind === 'cut') this.#plane.partitions.find(topic, index)?.updateLimits({ ...NO_LIMITS, cut })
    else if (kind === 'delete') await this.#recreate(amount > 0)
    else if (kind === 'deny') this.#deniedTopics.add(topic)
    else if (kind === 'heal') await this.#heal()
    else if (typeof leader !== 'string') this.#writer.write(leader, kind, amount)
    await this.#plane.settle()
  }

  #changeRequest({ kind, topic, index, amount }: Step): void {
    const entry = this.#entries.find(each => each.topic === topic && each.position.partition === index) as Entry
    const { position } = entry
    if (kind === 'seek') entry.position = { ...position, fetchOffset: amount }
    else if (kind === 'epochs')
      entry.position = { ...position, currentLeaderEpoch: (amount & 1) - 1, lastFetchedEpoch: amount - 2 }
    else if (kind === 'pause') entry.count = entry.count === 0 ? 1 : 0
    else if (kind === 'repeat') entry.count = 2
    else if (kind === 'reverse') this.#entries.reverse()
    else if (kind === 'isolation') this.#fields = { ...this.#fields, isolationLevel: amount & 1 }
    else if (kind === 'version') this.#version = amount < 2 ? 12 : 16
    else {
      this.#fields = { ...this.#fields, maxBytes: amount * 80, minBytes: index * 50, rackId: topic === 't' ? '' : 'a' }
      entry.position = { ...position, partitionMaxBytes: amount * 40 }
    }
  }

  #elect(indexes: readonly number[], leader: number): void {
    for (const index of indexes)
      this.#roles.set(index, { leader, leaderEpoch: (this.#roles.get(index)?.leaderEpoch ?? 0) + 1 })
    applyRoles(this.#plane, this.#roles)
  }

  async #recreate(createsAgain: boolean): Promise<void> {
    this.#plane.inject(deleteTopicsApi, 5, { topicNames: ['u'], timeoutMs: 1_000 })
    await this.#plane.settle()
    expect(this.#plane.partitions.find('u', 0)).toBeUndefined()
    if (createsAgain) await this.#plane.createTopic('u', INDEXES.length)
  }

  /** Ends all errors, because a request with an error does not wait. */
  async #heal(): Promise<void> {
    const leaderless = INDEXES.filter(index => this.#roles.get(index)?.leader === -1)
    this.#deniedTopics.clear()
    this.#elect(leaderless, 1)
    if (this.#plane.partitions.find('u', 0) === undefined) await this.#plane.createTopic('u', INDEXES.length)
    for (const entry of this.#entries)
      entry.position = { ...entry.position, currentLeaderEpoch: -1, lastFetchedEpoch: -1 }
    this.#consume()
  }
}

test('a connection with a remembered request gets the responses of a new connection', async () => {
  const reads = vi.spyOn(PartitionReads.prototype, 'read')
  let responseCount = 0
  const steps = fc.array(step, { minLength: 20, maxLength: 40 })
  const property = fc.property(fc.nat(1), steps, async (isolationLevel, all) => {
    const denied = new Set<string>()
    const access = {
      ...OPEN_ACCESS,
      isAllowed: (op: string, _: string, name: string) => op !== 'READ' || !denied.has(name)
    }
    const plane = await openWith(INDEXES.length, { accessOf: () => () => access })
    await plane.createTopic('u', INDEXES.length)
    const run = new Run(plane, denied, isolationLevel)
    for (const each of all) await run.take(each)
    run.close()
    expect([watcherCount(plane), plane.pool.takenBytes, plane.bugs]).toEqual([0, 0, []])
    responseCount += plane.metrics.cells.topicFetchRequests.child('t').value * 2
  })
  await fc.assert(property, { numRuns: 30 })
  // Half of the responses are the model's, so this means that many of the others were not read.
  expect(reads.mock.calls.length).toBeLessThan(0.85 * responseCount)
  reads.mockRestore()
})
