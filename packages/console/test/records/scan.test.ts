// A scan finds every match once, wherever a response ends and the next one continues. The model is a plain filter.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type RecordQuery, readQuery } from '../../src/records/query.ts'
import type { ScanResult } from '../../src/records/record-json.ts'
import { scan } from '../../src/records/scan.ts'
import { memoryLogs, type TestRecord, withOutages } from './memory-logs.ts'

const record = fc.record({
  timeMs: fc.integer({ min: 1, max: 50 }),
  key: fc.option(fc.constantFrom('ab', 'xx'), { nil: null }),
  value: fc.constantFrom('a', 'abc', 'xyz')
})
const partitions = fc.array(fc.array(record, { maxLength: 25 }), { minLength: 1, maxLength: 4 })

let nowMs = 0
const host = { wallMs: () => 2, monotonicMs: () => (nowMs += 3), pause: () => Promise.resolve() }

/** Follows the cursor to the end; returns 'partition@offset' of each record found, in order. */
async function all(source: ReturnType<typeof memoryLogs>, query: Record<string, string>): Promise<string[]> {
  const found: string[] = []
  let from = query['from'] ?? ''
  for (let responses = 0; responses < 200; responses++) {
    const selected = readQuery(new URLSearchParams({ topic: 'orders', ...query, from })) as RecordQuery
    let last: ScanResult<string> | null = null
    for await (const part of scan(selected, source, host, (each, index) => `${index}@${each.offset}`)) {
      found.push(...part.records)
      last = part
    }
    if (last === null || last.isAll) return found
    from = last.cursor
  }
  throw new Error('it does not end')
}

function expected(data: readonly (readonly TestRecord[])[], isWanted: (record: TestRecord) => boolean): string[] {
  return data.flatMap((records, index) =>
    records.flatMap((each, offset) => (isWanted(each) ? [`${index}@${offset}`] : []))
  )
}

describe('every match, once', () => {
  test.each(['newest', 'oldest'])('from the %s on', async from => {
    const limit = fc.integer({ min: 1, max: 9 })
    const batchSize = fc.integer({ min: 1, max: 7 })
    await fc.assert(
      fc.property(partitions, batchSize, limit, fc.constantFrom('', 'ab'), async (data, size, count, find) => {
        const found = await all(memoryLogs(data, size), { from, find, limit: String(count) })
        const wanted = expected(data, ({ key, value }) => value.includes(find) || key?.includes(find) === true)
        expect(found.toSorted()).toEqual(wanted.toSorted())
      })
    )
  })
})

test('the newest are those with the latest times, over all partitions', async () => {
  const ascending = partitions.map(data => data.map(records => records.toSorted((a, b) => a.timeMs - b.timeMs)))
  await fc.assert(
    fc.property(ascending, fc.integer({ min: 1, max: 9 }), async (data, limit) => {
      const selected = readQuery(new URLSearchParams({ topic: 'orders', limit: String(limit) })) as RecordQuery
      const times: number[] = []
      for await (const { records } of scan(selected, memoryLogs(data, 3), host, each => each.timestamp)) {
        times.push(...records)
      }
      const latest = data.flat().map(({ timeMs }) => timeMs)
      expect(times).toEqual(latest.toSorted((a, b) => b - a).slice(0, limit))
    })
  )
})

test('selects by time, offset and search field', async () => {
  const data = [
    [
      { timeMs: 10, key: 'ab', value: 'x' },
      { timeMs: 20, key: null, value: 'ab' },
      { timeMs: 30, key: 'ab', value: 'ab' }
    ]
  ]
  const source = memoryLogs(data, 2)
  expect(await all(source, { from: 'time:15' })).toEqual(['0@1', '0@2'])
  expect(await all(source, { from: 'time:31' })).toEqual([])
  expect(await all(source, { from: 'offset:2' })).toEqual(['0@2'])
  expect(await all(source, { from: 'oldest', find: 'ab', in: 'key' })).toEqual(['0@0', '0@2'])
  expect(await all(source, { from: 'oldest', find: 'ab', in: 'value' })).toEqual(['0@1', '0@2'])
})

test.each(['newest', 'oldest', 'time:20', 'offset:3'])('from %s, outages lose and repeat no record', async from => {
  const outages = fc.array(fc.boolean(), { maxLength: 30 })
  await fc.assert(
    fc.property(partitions, outages, fc.integer({ min: 1, max: 9 }), async (data, script, count) => {
      const query = { from, limit: String(count) }
      const left = [...script]
      const found = await all(
        withOutages(memoryLogs(data, 3), () => left.pop() === true),
        query
      )
      expect(found.toSorted()).toEqual((await all(memoryLogs(data, 3), query)).toSorted())
    })
  )
})

test.each(['newest', 'oldest'])('from %s, an unavailable partition is named and the others are shown', async from => {
  const data = [0, 1, 2].map(() => [{ timeMs: 1, key: null, value: 'a' }])
  const store = withOutages(memoryLogs(data, 1), partition => partition === 1)
  const query = readQuery(new URLSearchParams({ topic: 'orders', from })) as RecordQuery
  const lines = await Array.fromAsync(scan(query, store, host, (_, partition) => partition))
  expect(lines.flatMap(line => line.records).toSorted((a, b) => a - b)).toEqual([0, 2])
  expect(lines.at(-1)).toMatchObject({ isAll: false, unavailable: [{ partition: 1, reason: 'it has no leader' }] })
})

test('a batch that cannot be decoded is named and skipped', async () => {
  const store = memoryLogs([['a', 'b', 'c'].map(value => ({ timeMs: 1, key: null, value }))], 1)
  const read: typeof store.read = async request => {
    const result = await store.read(request)
    // The end of the second batch, which is compressed.
    if (typeof result !== 'string' && request.fromOffset === 0) result.batches.fill(255, result.batches.length - 12)
    return result
  }
  const query = readQuery(new URLSearchParams({ topic: 'orders', from: 'oldest' })) as RecordQuery
  const lines = await Array.fromAsync(scan(query, { ...store, read }, host, each => each.offset))
  expect(lines.flatMap(line => line.records)).toEqual([0, 2])
  expect(lines.flatMap(line => line.undecodable)).toEqual([
    { partition: 0, reason: expect.stringContaining('offsets 1 to 1 cannot be decoded') }
  ])
})

test('a live tail shows new records, skips a flood, and follows partitions that return or are added', async () => {
  const recordAt = (timeMs: number): TestRecord => ({ timeMs, key: null, value: 'v' })
  const data = [[recordAt(1)], [recordAt(1)]]
  let isDown = true
  const store = withOutages(memoryLogs(data, 10), partition => isDown && partition === 1)
  const query = readQuery(new URLSearchParams({ topic: 'orders', from: 'end', live: '1' })) as RecordQuery
  const lines = scan(query, store, host, (each, partition) => `${partition}@${each.offset}`)
  const next = async (): Promise<unknown> => (await lines.next()).value
  expect(await next()).toMatchObject({ records: [], unavailable: [{ partition: 1 }] })
  data[0]?.push(recordAt(2))
  expect(await next()).toMatchObject({ records: ['0@1'], skipped: 0 })
  data[1]?.push(recordAt(2))
  data.push([recordAt(3)])
  isDown = false
  expect(await next()).toMatchObject({ records: ['1@1', '2@0'], unavailable: [] })
  for (let index = 0; index < 1000; index++) data[0]?.push(recordAt(3))
  expect(await next()).toMatchObject({ skipped: 800 })
  await lines.return()
})

test.each([
  [{ partition: 'x' }, 'The partition must be a non-negative integer.'],
  [{ from: 'offset:-1' }, 'The offset must be a non-negative integer.'],
  [{ from: 'time:soon' }, 'The time is invalid.']
])('%j is rejected with a message', (query, problem) => {
  expect(readQuery(new URLSearchParams({ topic: 'orders', ...query }))).toBe(problem)
})
