// The model of a session is the sessionless fetch: both must leave a consumer with the same records and offsets.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type DataPlane, valuesIn } from '../../data-plane.ts'
import {
  applyRoles,
  openWith,
  type PartitionResult,
  partitionsOf,
  SessionConsumer,
  summaryOf,
  WRITES,
  Writer,
  watcherCount
} from './consumers.ts'

const INDEXES = [0, 1, 2]
const WAIT_MS = 100
const KINDS = [...WRITES, 'elect', 'resign', 'forget', 'seek', 'consume', 'fetch', 'fetch', 'park', 'park'] as const
const step = fc.record({ kind: fc.constantFrom(...KINDS), index: fc.constantFrom(...INDEXES), amount: fc.nat(3) })
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

class Run {
  readonly #plane: DataPlane
  readonly #consumer: SessionConsumer
  readonly #isolationLevel: number
  readonly #roles = new Map(INDEXES.map(index => [index, { leader: 1, leaderEpoch: 0 }]))
  readonly #writer = new Writer()
  /** The latest report of each partition. */
  readonly #known = new Map<number, PartitionResult>()

  constructor(plane: DataPlane, version: number, isolationLevel: number) {
    this.#plane = plane
    this.#consumer = new SessionConsumer(plane, INDEXES, version)
    this.#isolationLevel = isolationLevel
  }

  async take({ kind, index, amount }: Step, next: Step): Promise<void> {
    const consumer = this.#consumer
    if (kind === 'fetch') this.fetch()
    else if (kind === 'park') await this.#park(next)
    else if (kind === 'forget') consumer.forget(index)
    else if (kind === 'seek')
      consumer.seek(index, amount, { currentLeaderEpoch: amount - 1, lastFetchedEpoch: amount - 2 })
    else if (kind === 'consume') this.#consume()
    else await this.#change({ kind, index, amount })
  }

  fetch(): void {
    const isolationLevel = this.#isolationLevel
    const reported = partitionsOf(this.#consumer.fetch({ isolationLevel }))
    this.#compare(reported, partitionsOf(this.#consumer.sendSessionless({ isolationLevel }).body))
  }

  close(): void {
    this.#consumer.fetch({ sessionEpoch: -1 })
  }

  #consume(): void {
    this.fetch()
    for (const index of INDEXES) {
      const replica = this.#plane.partitions.find('t', index)
      this.#consumer.seek(
        index,
        replica?.readableEndOffset(this.#isolationLevel === 1 ? 'committed' : 'uncommitted') ?? 0
      )
    }
  }

  /** Both fetches must complete at the same time, too. */
  async #park(during: Step): Promise<void> {
    this.#consume()
    this.fetch()
    const options = { isolationLevel: this.#isolationLevel, maxWaitMs: WAIT_MS }
    const [incremental, full] = [this.#consumer.send(options), this.#consumer.sendSessionless(options)]
    await this.#change(during)
    expect(incremental.outcome).toBe(full.outcome)
    this.#plane.clock.advance(WAIT_MS)
    await this.#plane.settle()
    expect([incremental.body?.errorCode, summaryOf(full.body).length]).toEqual([0, INDEXES.length])
    this.#compare(partitionsOf(incremental.body), partitionsOf(full.body))
  }

  #compare(reported: readonly PartitionResult[], expected: readonly PartitionResult[]): void {
    const byIndex = new Map(reported.map(partition => [partition.partitionIndex, partition]))
    for (const partition of expected) {
      const { partitionIndex: index, errorCode, records, divergingEpoch } = partition
      const isNeeded = errorCode !== 0 || valuesIn(records).length > 0 || divergingEpoch.epoch >= 0
      const known = byIndex.get(index) ?? (isNeeded ? undefined : withoutRecords(this.#known.get(index)))
      expect(known).toEqual(byIndex.has(index) ? partition : withoutRecords(partition))
      if (known !== undefined) this.#known.set(index, known)
      byIndex.delete(index)
    }
    expect([...byIndex.keys()]).toEqual([])
  }

  async #change({ kind, index, amount }: Step): Promise<void> {
    const leader = this.#plane.partitions.leader('t', index)
    if (kind === 'elect' || kind === 'resign') {
      const leaderEpoch = (this.#roles.get(index)?.leaderEpoch ?? 0) + 1
      this.#roles.set(index, { leader: kind === 'elect' ? 1 : -1, leaderEpoch })
      applyRoles(this.#plane, this.#roles)
    } else if (typeof leader !== 'string') this.#writer.write(leader, kind, amount)
    await this.#plane.settle()
  }
}

function withoutRecords(partition: PartitionResult | undefined): PartitionResult | undefined {
  return partition && { ...partition, records: null, abortedTransactions: null }
}

test('a consumer in a session sees what a sessionless one sees', async () => {
  const steps = fc.array(step, { minLength: 20, maxLength: 60 })
  const property = fc.property(fc.constantFrom(12, 17), fc.nat(1), steps, async (version, isolationLevel, all) => {
    const plane = await openWith(INDEXES.length)
    const run = new Run(plane, version, isolationLevel)
    for (const [at, each] of all.entries()) await run.take(each, all[at + 1] ?? each)
    run.fetch()
    run.close()
    expect([watcherCount(plane), plane.pool.takenBytes, plane.bugs]).toEqual([0, 0, []])
  })
  await fc.assert(property, { numRuns: 40 })
})
