// Redrives that take several steps, fail midway or overlap. The CLI's tests cover the rest on a real broker.
import { deadLetterHeaders, RecordBatchBuilder } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  countOf,
  type DeadLetterReport,
  type DeadLetterStore,
  redriveDeadLetters
} from '../../src/dead-letters/index.ts'
import type { NewRecord } from '../../src/records/record-store.ts'

const JOB_COUNT = 12
const HOST = { monotonicMs: () => 0, pause: async () => {} }

/** Each dead letter has its job's offset, and may have a copy of its value. Each read returns three records. */
function fixture(letters: readonly (readonly [offset: number, isCopy: boolean])[]) {
  const job = (offset: number): NewRecord => ({ key: null, value: Buffer.from(`${offset}`), headers: [] })
  const origin = { topic: 'jobs', partition: 0, group: 'g', deliveryCount: 1, message: null, topicId: null, hops: 0 }
  const jobs = Array.from({ length: JOB_COUNT }, (_, offset) => job(offset))
  const dlq = letters.map(([offset, isCopy]) => ({
    key: null,
    value: isCopy ? job(offset).value : null,
    headers: deadLetterHeaders({ ...origin, offset })
  }))
  const logOf = (topic: string): NewRecord[] => (topic === 'jobs' ? jobs : dlq)
  const store: DeadLetterStore = {
    describe: async () => ({ id: null, partitionCount: 1 }),
    newProducerId: async () => 1,
    async offsets(topic) {
      const end = logOf(topic).length
      return [{ logStartOffset: 0, highWatermark: end, lastStableOffset: end, timestampOffset: null }]
    },
    async read({ topic, fromOffset }) {
      const builder = new RecordBatchBuilder()
      for (const record of logOf(topic).slice(fromOffset, fromOffset + 3)) builder.append({ ...record, timestamp: 0 })
      const batches = builder.build({ baseOffset: fromOffset })
      return { batches, nextOffset: fromOffset + builder.recordCount, logStartOffset: 0, uncommitted: [] }
    },
    append: async ({ records }) => ({ kind: 'written', baseOffset: jobs.push(...records) - records.length })
  }
  return { store, resent: () => jobs.slice(JOB_COUNT).map(({ value }) => Number(String(value))) }
}

async function redrive(store: DeadLetterStore): Promise<DeadLetterReport> {
  const query = { topic: 'dlq', partition: null, start: { kind: 'oldest' }, find: '', place: 'anywhere' } as const
  const all = { until: null, ends: null, group: null, sourceTopic: null, includesUnverified: false, isDryRun: false }
  const reports: DeadLetterReport[] = []
  for await (const report of redriveDeadLetters({ query, ...all }, store, HOST)) reports.push(report)
  return reports.at(-1) as DeadLetterReport
}

test('every job is sent once, whichever write of an earlier run failed, and whether or not it arrived', () => {
  const letters = fc.array(fc.tuple(fc.nat(JOB_COUNT - 1), fc.boolean()), { maxLength: 20 })
  const property = fc.property(letters, fc.nat(5), fc.boolean(), async (selected, failingAt, hasArrived) => {
    const { store, resent } = fixture(selected)
    let appends = 0
    const append: DeadLetterStore['append'] = async request => {
      if (appends++ !== failingAt) return store.append(request)
      if (hasArrived) await store.append(request)
      return { kind: 'unconfirmed', reason: 'timed out' }
    }
    const first = await redrive({ ...store, append })
    expect(appends).toBeLessThanOrEqual(failingAt + 1)
    expect(first.letters.reduce((sum, { count }) => sum + count, 0)).toBe(selected.length)
    const second = await redrive(store)
    expect(countOf(second, 'sent') + countOf(second, 'redriven')).toBe(selected.length)
    expect(resent().toSorted((a, b) => a - b)).toEqual(
      [...new Set(selected.map(([offset]) => offset))].toSorted((a, b) => a - b)
    )
  })
  return fc.assert(property)
})

test('two redrives that send the same jobs at the same time stop after one step', async () => {
  const { store, resent } = fixture(Array.from({ length: JOB_COUNT }, (_, offset) => [offset, true]))
  const reports = await Promise.all([redrive(store), redrive(store)])
  const failed = { outcome: 'failed', count: 9, reason: expect.stringContaining('Another redrive') }
  for (const { letters } of reports) expect(letters).toMatchObject([{ outcome: 'sent', count: 3 }, failed])
  expect(resent()).toEqual([0, 1, 2, 0, 1, 2])
})
