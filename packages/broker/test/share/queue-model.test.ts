// Random workers, time and failovers in the middle of writes, against a ledger of what was confirmed.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { jobsIn, openQueueRig, range } from './queue-rig.ts'

const job = fc.record({ key: fc.constantFrom(null, 'a', 'b', 'c'), delay: fc.constantFrom(0, 0, 3000, 50_000) })
const worker = fc.nat(2)
const step = fc.oneof(
  fc.record({ add: fc.array(job, { minLength: 1, maxLength: 4 }), times: fc.constantFrom(1, 40) }),
  { weight: 3, arbitrary: fc.record({ worker, maxRecords: fc.constantFrom(1, 5, 200) }) },
  {
    weight: 3,
    arbitrary: fc.record({ worker, type: fc.constantFrom('accept', 'release', 'reject'), every: fc.nat(2) })
  },
  fc.record({ advanceMs: fc.constantFrom(100, 4000, 31_000) }),
  fc.record({ failAfterWrites: fc.nat(3) })
)

class Ledger {
  jobs = []
  /** Offsets whose accept was sent, and those whose accept or reject was confirmed. */
  accepted = new Set()
  confirmed = new Set()

  constructor(rig) {
    this.rig = rig
  }

  isFinished(offset) {
    return this.accepted.has(offset) || this.rig.letters.some(letter => letter.startsWith(`${offset} `))
  }

  async fetch(worker, maxRecords) {
    const offsets = jobsIn(await worker.send({ maxRecords })).map(({ offset }) => offset)
    for (const offset of offsets) {
      const { key, dueMs } = this.jobs[offset]
      expect(this.confirmed.has(offset), `${offset} was finished`).toBe(false)
      expect(dueMs).toBeLessThanOrEqual(this.rig.clock.wallMs())
      const earlier = this.jobs.findLastIndex((each, at) => at < offset && each.key === key)
      if (this.rig.settings.isKeyOrdered && key !== null && earlier >= 0) expect(this.isFinished(earlier)).toBe(true)
    }
    worker.held = [...new Set([...worker.held, ...offsets])].sort((a, b) => a - b)
  }

  async acknowledge(worker, type, every) {
    const offsets = worker.held.filter((_, at) => at % every === 0)
    worker.held = worker.held.filter(offset => !offsets.includes(offset))
    const error = await worker[type](...offsets)
    if (type === 'accept' && error !== 'INVALID_RECORD_STATE') for (const offset of offsets) this.accepted.add(offset)
    if (type !== 'release' && error === 'NONE') for (const offset of offsets) this.confirmed.add(offset)
  }
}

test('no job is lost, early, out of order, or redelivered after its confirmed acknowledgement', async () => {
  const property = fc.asyncProperty(fc.boolean(), fc.array(step, { size: 'medium' }), async (isKeyOrdered, steps) => {
    const settings = { isKeyOrdered, isDelayEnabled: true, backoffMs: 500, deadLetterTopic: 'dlq.t' }
    const rig = await openQueueRig(settings, { writeBytesMax: 1 })
    const ledger = new Ledger(rig)
    const workers = []
    const reconnect = async () => {
      rig.coordinator.writesLeft = Number.POSITIVE_INFINITY
      rig.broker.shares.close()
      rig.failOver()
      for (const at of range(0, 3))
        workers[at] = Object.assign(await rig.worker(`w${at}`), { held: workers[at]?.held ?? [] })
    }
    await reconnect()
    for (const { add, times, worker: at, maxRecords, type, every, advanceMs, failAfterWrites } of steps) {
      if (add !== undefined) {
        const jobs = range(0, times).flatMap(() => add)
        ledger.jobs.push(...jobs.map(({ key, delay }) => ({ key, dueMs: rig.clock.wallMs() + delay })))
        await rig.add(jobs)
      }
      if (maxRecords !== undefined) await ledger.fetch(workers[at], maxRecords)
      if (type !== undefined) await ledger.acknowledge(workers[at], type, every + 1)
      if (advanceMs !== undefined) await rig.advance(advanceMs)
      if (rig.coordinator.writesLeft < 0) await reconnect()
      if (failAfterWrites !== undefined) rig.coordinator.writesLeft = failAfterWrites
    }
    await reconnect()
    const [last] = workers
    for (let round = 0; (await rig.stats()).startOffset < ledger.jobs.length; round++) {
      expect(round).toBeLessThan(2000)
      last.held = []
      await ledger.fetch(last, 500)
      if (last.held.length === 0) await rig.advance(60_000)
      else await ledger.acknowledge(last, 'accept', 1)
    }
    expect(range(0, ledger.jobs.length).filter(offset => !ledger.isFinished(offset))).toEqual([])
    expect(rig.events.failed).toBeUndefined()
  })
  await fc.assert(property, { numRuns: 40 })
})
