// Runs random member actions, clock advances and mid-write failovers, and checks them against the confirmed results.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { acksOf, type Member, openShareFixture, range, type ShareFixture } from './share-fixture.ts'

type AckType = 'accept' | 'release' | 'reject'
type Step = (ledger: Ledger) => Promise<void> | void

class Ledger {
  readonly fixture: ShareFixture
  readonly records: { key: string | null; dueMs: number }[] = []
  readonly held: number[][] = [[], [], []]
  #workers: Member[] = []
  /** An accept was sent for these offsets, and may have taken effect. */
  readonly #accepted = new Set<number>()
  /** The offsets whose accept or reject was confirmed. */
  readonly #confirmed = new Set<number>()

  /** A cancellation of these offsets was confirmed, or its result is unknown. */
  readonly #cancelled = new Set<number>()

  constructor(fixture: ShareFixture) {
    this.fixture = fixture
  }

  isFinished(offset: number): boolean {
    return (
      this.#accepted.has(offset) ||
      this.#cancelled.has(offset) ||
      this.fixture.letters.some(letter => letter.startsWith(`${offset} `))
    )
  }

  async failOver(): Promise<void> {
    const { fixture } = this
    fixture.coordinator.writesLeft = Number.POSITIVE_INFINITY
    fixture.broker.shares.close()
    fixture.failOver()
    this.#workers = await Promise.all(this.held.map((_, at) => fixture.member(`w${at}`)))
  }

  add(records: readonly { key: string | null; delay: number }[]): Promise<void> {
    this.records.push(...records.map(({ key, delay }) => ({ key, dueMs: this.fixture.clock.wallMs() + delay })))
    return this.fixture.add(records)
  }

  async fetch(member: number, maxRecords: number): Promise<void> {
    const offsets = await (this.#workers[member] as Member).fetch({ maxRecords, isolatesSuspects: member === 1 })
    for (const offset of offsets) {
      const key = this.records[offset]?.key
      expect(this.#confirmed.has(offset), `${offset} was finished`).toBe(false)
      expect(this.records[offset]?.dueMs).toBeLessThanOrEqual(this.fixture.clock.wallMs())
      const earlier = this.records.findLastIndex((each, at) => at < offset && each.key === key)
      if (this.fixture.settings.isKeyOrdered && key !== null && earlier >= 0)
        expect(this.isFinished(earlier)).toBe(true)
    }
    this.held[member] = [...new Set([...(this.held[member] ?? []), ...offsets])].sort((a, b) => a - b)
  }

  async cancel(from: number, every: number): Promise<void> {
    for (const offset of range(from, this.records.length)
      .filter(at => (at - from) % every === 0)
      .slice(0, 8)) {
      const isCancelled = await this.fixture.partition.cancel(offset).catch(() => null)
      if (isCancelled !== false) this.#cancelled.add(offset)
      if (isCancelled === null) return
      if (!isCancelled) continue
      expect(this.held.flat()).not.toContain(offset)
      this.#confirmed.add(offset)
    }
  }

  /** The member still believes that it holds its records. */
  async reconnect(member: number): Promise<void> {
    this.#workers[member]?.disconnect()
    await this.fixture.settle()
    await this.failOver()
  }

  /** Returns the member's records with a retry delay, or for −1 as unstarted. */
  async giveBack(member: number, retryDelayMs: number): Promise<void> {
    const { startOffset } = this.fixture.coordinator.stateOf(0).progress
    const offsets = (this.held[member]?.splice(0) ?? []).filter(offset => offset >= startOffset)
    const acks = acksOf(retryDelayMs < 0 ? 'unstarted' : 'release', offsets, { retryDelayMs })
    const dueMs = this.fixture.clock.wallMs() + retryDelayMs
    if ((await this.#workers[member]?.acknowledge(acks)) !== 'NONE') return
    for (const offset of offsets) Object.assign(this.records[offset] ?? {}, { dueMs })
  }

  async acknowledge(member: number, ackType: AckType, every: number): Promise<void> {
    const held = this.held[member] ?? []
    const offsets = held.filter((_, at) => at % every === 0)
    this.held[member] = held.filter((_, at) => at % every !== 0)
    const error = await (this.#workers[member] as Member)[ackType](...offsets)
    if (ackType === 'accept' && error !== 'INVALID_RECORD_STATE')
      for (const offset of offsets) this.#accepted.add(offset)
    if (ackType !== 'release' && error === 'NONE') for (const offset of offsets) this.#confirmed.add(offset)
  }
}

/** fast-check prints the label of a step in a counterexample. */
function stepOf<Args extends unknown[]>(
  name: string,
  args: fc.Arbitrary<Args>,
  run: (ledger: Ledger, ...args: Args) => Promise<void> | void
): fc.Arbitrary<Step> {
  return args.map(values =>
    Object.assign((ledger: Ledger) => run(ledger, ...values), { toString: () => `${name} ${JSON.stringify(values)}` })
  )
}

const record = fc.record({ key: fc.constantFrom(null, 'a', 'b', 'c'), delay: fc.constantFrom(0, 0, 3000, 50_000) })
const add = stepOf(
  'add',
  fc.tuple(fc.array(record, { minLength: 1, maxLength: 4 }), fc.constantFrom(1, 40)),
  (ledger, records, times) => ledger.add(range(0, times).flatMap(() => records))
)
const fetch = stepOf('fetch', fc.tuple(fc.nat(2), fc.constantFrom(1, 5, 200)), (ledger, ...args) =>
  ledger.fetch(...args)
)
const ackType = fc.constantFrom<AckType>('accept', 'release', 'reject')
const acknowledge = stepOf('acknowledge', fc.tuple(fc.nat(2), ackType, fc.constantFrom(1, 2, 3)), (ledger, ...args) =>
  ledger.acknowledge(...args)
)
const advance = stepOf('advance', fc.tuple(fc.constantFrom(100, 4000, 31_000)), ({ fixture }, byMs) =>
  fixture.advance(byMs)
)
const failAfter = stepOf('fail after writes', fc.tuple(fc.nat(3)), ({ fixture }, count) => {
  fixture.coordinator.writesLeft = count
})
const cancel = stepOf('cancel', fc.tuple(fc.nat(6), fc.constantFrom(1, 3, 30)), (ledger, ...args) =>
  ledger.cancel(...args)
)
const reconnect = stepOf('reconnect', fc.tuple(fc.nat(2)), (ledger, member) => ledger.reconnect(member))
const giveBack = stepOf('give back', fc.tuple(fc.nat(2), fc.constantFrom(-1, 0, 500_000)), (ledger, ...args) =>
  ledger.giveBack(...args)
)
const step = fc.oneof(
  add,
  { weight: 3, arbitrary: fetch },
  { weight: 3, arbitrary: acknowledge },
  advance,
  failAfter,
  cancel,
  reconnect,
  giveBack
)

test('no record is lost, early, out of order, or delivered after a confirmed acknowledgement or cancellation', async () => {
  const property = fc.property(fc.boolean(), fc.array(step, { size: 'medium' }), async (isKeyOrdered, steps) => {
    const settings = { isKeyOrdered, isDelayEnabled: true, backoffMs: 500, deadLetterTopic: 'dlq.t' }
    const fixture = await openShareFixture(settings, { writeBytesMax: 1 })
    const ledger = new Ledger(fixture)
    await ledger.failOver()
    for (const run of steps) {
      await run(ledger)
      if (fixture.coordinator.writesLeft < 0) await ledger.failOver()
    }
    await ledger.failOver()
    ledger.held[0] = []
    for (let round = 0; (await fixture.stats()).startOffset < ledger.records.length; round++) {
      expect(round).toBeLessThan(2000)
      await ledger.fetch(0, 500)
      if (ledger.held[0]?.length === 0) await fixture.advance(60_000)
      else await ledger.acknowledge(0, 'accept', 1)
    }
    expect(range(0, ledger.records.length).filter(offset => !ledger.isFinished(offset))).toEqual([])
    expect(await fixture.stats()).toMatchObject({ ready: 0, delayed: 0, backingOff: 0, blockedByKey: 0 })
    expect(fixture.events).not.toHaveProperty('failed')
  })
  await fc.assert(property, { numRuns: 40 })
})
