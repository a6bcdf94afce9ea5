// Random members, time and failovers in the middle of writes, against a ledger of what was confirmed.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { openQueueRig, type QueueRig, range, type Worker } from './share-fixture.ts'

type Verb = 'accept' | 'release' | 'reject'
type Step = (ledger: Ledger) => Promise<void> | void

class Ledger {
  readonly rig: QueueRig
  readonly jobs: { key: string | null; dueMs: number }[] = []
  readonly held: number[][] = [[], [], []]
  #workers: Worker[] = []
  /** An accept was sent for these offsets, and may have taken effect. */
  readonly #accepted = new Set<number>()
  /** The offsets whose accept or reject was confirmed. */
  readonly #confirmed = new Set<number>()

  constructor(rig: QueueRig) {
    this.rig = rig
  }

  isFinished(offset: number): boolean {
    return this.#accepted.has(offset) || this.rig.letters.some(letter => letter.startsWith(`${offset} `))
  }

  async failOver(): Promise<void> {
    const { rig } = this
    rig.coordinator.writesLeft = Number.POSITIVE_INFINITY
    rig.broker.shares.close()
    rig.failOver()
    this.#workers = await Promise.all(this.held.map((_, at) => rig.worker(`w${at}`)))
  }

  add(jobs: readonly { key: string | null; delay: number }[]): Promise<void> {
    this.jobs.push(...jobs.map(({ key, delay }) => ({ key, dueMs: this.rig.clock.wallMs() + delay })))
    return this.rig.add(jobs)
  }

  async fetch(worker: number, maxRecords: number): Promise<void> {
    const offsets = await (this.#workers[worker] as Worker).fetch({ maxRecords })
    for (const offset of offsets) {
      const key = this.jobs[offset]?.key
      expect(this.#confirmed.has(offset), `${offset} was finished`).toBe(false)
      expect(this.jobs[offset]?.dueMs).toBeLessThanOrEqual(this.rig.clock.wallMs())
      const earlier = this.jobs.findLastIndex((each, at) => at < offset && each.key === key)
      if (this.rig.settings.isKeyOrdered && key !== null && earlier >= 0) expect(this.isFinished(earlier)).toBe(true)
    }
    this.held[worker] = [...new Set([...(this.held[worker] ?? []), ...offsets])].sort((a, b) => a - b)
  }

  async acknowledge(worker: number, verb: Verb, every: number): Promise<void> {
    const held = this.held[worker] ?? []
    const offsets = held.filter((_, at) => at % every === 0)
    this.held[worker] = held.filter((_, at) => at % every !== 0)
    const error = await (this.#workers[worker] as Worker)[verb](...offsets)
    if (verb === 'accept' && error !== 'INVALID_RECORD_STATE') for (const offset of offsets) this.#accepted.add(offset)
    if (verb !== 'release' && error === 'NONE') for (const offset of offsets) this.#confirmed.add(offset)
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

const job = fc.record({ key: fc.constantFrom(null, 'a', 'b', 'c'), delay: fc.constantFrom(0, 0, 3000, 50_000) })
const add = stepOf(
  'add',
  fc.tuple(fc.array(job, { minLength: 1, maxLength: 4 }), fc.constantFrom(1, 40)),
  (ledger, jobs, times) => ledger.add(range(0, times).flatMap(() => jobs))
)
const fetch = stepOf('fetch', fc.tuple(fc.nat(2), fc.constantFrom(1, 5, 200)), (ledger, ...args) =>
  ledger.fetch(...args)
)
const verb = fc.constantFrom<Verb>('accept', 'release', 'reject')
const acknowledge = stepOf('acknowledge', fc.tuple(fc.nat(2), verb, fc.constantFrom(1, 2, 3)), (ledger, ...args) =>
  ledger.acknowledge(...args)
)
const advance = stepOf('advance', fc.tuple(fc.constantFrom(100, 4000, 31_000)), ({ rig }, byMs) => rig.advance(byMs))
const failAfter = stepOf('fail after writes', fc.tuple(fc.nat(3)), ({ rig }, count) => {
  rig.coordinator.writesLeft = count
})
const step = fc.oneof(add, { weight: 3, arbitrary: fetch }, { weight: 3, arbitrary: acknowledge }, advance, failAfter)

test('no record is lost, early, out of order, or redelivered after its confirmed acknowledgement', async () => {
  const property = fc.asyncProperty(fc.boolean(), fc.array(step, { size: 'medium' }), async (isKeyOrdered, steps) => {
    const settings = { isKeyOrdered, isDelayEnabled: true, backoffMs: 500, deadLetterTopic: 'dlq.t' }
    const rig = await openQueueRig(settings, { writeBytesMax: 1 })
    const ledger = new Ledger(rig)
    await ledger.failOver()
    for (const run of steps) {
      await run(ledger)
      if (rig.coordinator.writesLeft < 0) await ledger.failOver()
    }
    await ledger.failOver()
    ledger.held[0] = []
    for (let round = 0; (await rig.stats()).startOffset < ledger.jobs.length; round++) {
      expect(round).toBeLessThan(2000)
      await ledger.fetch(0, 500)
      if (ledger.held[0]?.length === 0) await rig.advance(60_000)
      else await ledger.acknowledge(0, 'accept', 1)
    }
    expect(range(0, ledger.jobs.length).filter(offset => !ledger.isFinished(offset))).toEqual([])
    expect(rig.events).not.toHaveProperty('failed')
  })
  await fc.assert(property, { numRuns: 40 })
})
