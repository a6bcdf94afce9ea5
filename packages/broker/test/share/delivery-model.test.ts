// Runs random member actions, clock advances and mid-write failovers, and checks them against the confirmed results.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Member, openShareFixture, range, type ShareFixture } from './share-fixture.ts'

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

  constructor(fixture: ShareFixture) {
    this.fixture = fixture
  }

  isFinished(offset: number): boolean {
    return this.#accepted.has(offset) || this.fixture.letters.some(letter => letter.startsWith(`${offset} `))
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
    const offsets = await (this.#workers[member] as Member).fetch({ maxRecords })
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
const step = fc.oneof(add, { weight: 3, arbitrary: fetch }, { weight: 3, arbitrary: acknowledge }, advance, failAfter)

test('no record is lost, early, out of order, or redelivered after its confirmed acknowledgement', async () => {
  const property = fc.asyncProperty(fc.boolean(), fc.array(step, { size: 'medium' }), async (isKeyOrdered, steps) => {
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
    expect(fixture.events).not.toHaveProperty('failed')
  })
  await fc.assert(property, { numRuns: 40 })
})
