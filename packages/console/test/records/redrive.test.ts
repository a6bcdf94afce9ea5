// A redrive copies each record once and reports exactly that, whatever fails and from whichever cursor it resumes.
import { ORIGIN_HEADER, RecordBatchBuilder } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type RecordQuery, readQuery } from '../../src/records/query.ts'
import type { RedriveProgress } from '../../src/records/record-json.ts'
import type { NewRecord, RecordStore } from '../../src/records/record-store.ts'
import { type RedriveRequest, redrive } from '../../src/records/redrive.ts'
import { readCursor } from '../../src/records/redrive-cursor.ts'
import { memoryLogs, type TestRecord, withOutages } from './memory-logs.ts'

const DATA: readonly TestRecord[] = Array.from({ length: 30 }, (_, index) => {
  return { timeMs: 1 + index, key: index % 3 === 0 ? null : `k${index % 5}`, value: index % 2 === 0 ? 'bad' : 'good' }
})
const DAY_MS = 86_400_000

type Fault = 'none' | 'rejected' | 'lost request' | 'lost response'
type Options = Partial<Omit<RedriveRequest, 'resume' | 'query'>> & { cursor?: string | undefined; find?: string }

/** The source `orders` with two partitions, and the target `copies` with three, which check sequences as a log does. */
class World {
  readonly source = [[...DATA], [...DATA]]
  readonly target: NewRecord[][] = [[], [], []]
  faults: Fault[] = []
  isInvalid = (_record: NewRecord): boolean => false
  isDown = (_partition: number): boolean => false
  isTargetCompacted = false
  logStartOffset = 0
  nowMs = 0
  audited = 0

  readonly #logs = withOutages(memoryLogs(this.source, 4), partition => this.isDown(partition))
  readonly #store: RecordStore = {
    ...this.#logs,
    partitionCount: topic => (topic === 'copies' ? 3 : this.#logs.partitionCount(topic)),
    producerExpirationMs: () => DAY_MS,
    read: async request => {
      const { logStartOffset } = this
      const read = await this.#logs.read({ ...request, fromOffset: Math.max(request.fromOffset, logStartOffset) })
      return typeof read === 'string' ? read : { ...read, logStartOffset }
    },
    producerPositions: async () =>
      this.target.map(({ length }) => (length === 0 ? null : { lastSequence: length - 1, lastOffset: length - 1 })),
    readBack: async (_, partition, baseOffset) => {
      const record = { ...(this.target[partition]?.[baseOffset] as NewRecord), timestamp: 1 }
      const batches = new RecordBatchBuilder().append(record).build({ baseOffset })
      const left = this.isTargetCompacted ? Buffer.alloc(0) : batches
      return { batches: left, nextOffset: baseOffset + 1, logStartOffset: 0, uncommitted: [] }
    },
    append: async ({ partition, records, producer }) => {
      const log = this.target[partition] as NewRecord[]
      const baseOffset = producer?.baseSequence ?? -1
      const fault = this.faults.pop() ?? 'none'
      if (fault === 'rejected') return { kind: 'failed', reason: fault }
      if (fault === 'lost request') return { kind: 'unconfirmed', reason: fault }
      if (records.some(this.isInvalid)) return { kind: 'invalid', reason: 'it has no schema' }
      if (baseOffset !== log.length) return { kind: 'out-of-sequence', reason: '' }
      log.push(...records)
      return fault === 'none' ? { kind: 'written', baseOffset } : { kind: 'unconfirmed', reason: fault }
    }
  }

  get origins(): string[][] {
    const originOf = ({ headers }: NewRecord): string => String(headers.find(({ key }) => key === ORIGIN_HEADER)?.value)
    return this.target.map(log => log.map(originOf))
  }

  get arrived(): number {
    return this.target.flat().length
  }

  /** Runs one redrive request. The clock advances only while the redrive pauses. */
  async request({ cursor, find = '', ...options }: Options = {}) {
    const query = readQuery(new URLSearchParams({ topic: 'orders', find })) as RecordQuery
    const resume = cursor === undefined ? null : readCursor(cursor)
    const defaults = { to: 'copies', perSecond: 50, isDryRun: false, skip: null, durationMs: DAY_MS }
    const now = (): number => this.nowMs
    const host = { monotonicMs: now, wallMs: now, pause: async (ms: number) => void (this.nowMs += ms) }
    const audit = (written: number): void => void (this.audited += written)
    const lines: RedriveProgress[] = []
    let problem: string | null = null
    try {
      for await (const line of redrive({ ...defaults, ...options, query, resume }, this.#store, host, audit))
        lines.push(line)
    } catch (error) {
      problem = (error as Error).message
    }
    return { lines, last: lines.at(-1) as RedriveProgress, problem }
  }

  async plan(options: Options = {}): Promise<string> {
    return (await this.request({ ...options, isDryRun: true })).lines[0]?.cursor ?? ''
  }
}

function expectEachOnce(world: World, find = ''): void {
  const wanted = [0, 1].flatMap(partition =>
    DATA.flatMap(({ value }, offset) => (value.includes(find) ? [`orders-${partition}@${offset}`] : []))
  )
  expect(world.origins.flat().toSorted()).toEqual(wanted.toSorted())
  for (const [partition, origins] of world.origins.entries()) {
    expect(origins).toEqual(wanted.filter(origin => origins.includes(origin)))
    for (const [at, { key, value }] of (world.target[partition] ?? []).entries()) {
      const original = DATA[Number(origins[at]?.split('@')[1])]
      expect([key?.toString() ?? null, value?.toString()]).toEqual([original?.key, original?.value])
    }
  }
}

test('each record arrives once and in order, after any faults and from any earlier cursor', async () => {
  const faults = fc.array(fc.constantFrom<Fault>('none', 'none', 'rejected', 'lost request', 'lost response'))
  const attempt = fc.record({
    faults,
    pick: fc.nat(),
    perSecond: fc.integer({ min: 10, max: 200 }),
    durationMs: fc.nat(900)
  })
  await fc.assert(
    fc.property(fc.array(attempt, { maxLength: 6 }), fc.constantFrom('', 'bad'), async (attempts, find) => {
      const world = new World()
      const cursors = [await world.plan({ find })]
      for (const { faults: script, pick, ...options } of attempts) {
        world.faults = [...script]
        const { lines, last } = await world.request({ ...options, find, cursor: cursors[pick % cursors.length] })
        cursors.push(...lines.map(line => line.cursor))
        expect(world.arrived).toBeGreaterThanOrEqual(last.sentTotal)
        expect(world.arrived).toBeLessThanOrEqual(last.sentTotal + last.unconfirmed)
      }
      world.faults = []
      const { last, problem } = await world.request({ find, cursor: cursors.at(-1) })
      expect([problem, last]).toMatchObject([null, { isAll: true, sentTotal: world.arrived, unconfirmed: 0 }])
      expectEachOnce(world, find)
    })
  )
})

test('the counts of successive responses add up, also after a lost response', async () => {
  const world = new World()
  world.faults = ['lost response', 'none', 'none', 'none']
  const first = await world.request()
  expect(first.problem).toMatch(/^The write to partition \d of copies is not confirmed: lost response\.$/)
  const second = await world.request({ cursor: first.last.cursor })
  expect(first.last.sent + second.last.sent).toBe(60)
})

test('two concurrent requests for one redrive write each record once', async () => {
  const world = new World()
  const cursor = await world.plan()
  await Promise.all([world.request({ cursor, perSecond: 30 }), world.request({ cursor, perSecond: 70 })])
  expectEachOnce(world)
  expect(world.audited).toBe(60)
})

test('a dry run writes nothing, and its cursor sends only the counted records', async () => {
  const world = new World()
  const { lines, last } = await world.request({ find: 'bad', isDryRun: true })
  expect([last.sent, world.arrived]).toEqual([30, 0])
  world.source[0]?.push({ timeMs: 99, key: null, value: 'bad, and later' })
  await world.request({ find: 'bad', cursor: lines[0]?.cursor })
  expectEachOnce(world, 'bad')
  const status = await world.request({ find: 'bad', cursor: lines[0]?.cursor, isDryRun: true })
  expect(status.last).toMatchObject({ sent: 0, sentTotal: 30 })
})

test('a series of short responses keeps the rate', async () => {
  const world = new World()
  let last = (await world.request({ perSecond: 20, durationMs: 0 })).last
  while (!last.isAll) last = (await world.request({ perSecond: 20, durationMs: 0, cursor: last.cursor })).last
  expectEachOnce(world)
  expect(world.nowMs).toBeGreaterThanOrEqual(3_000)
})

test('an invalid record is named, and can be skipped', async () => {
  const world = new World()
  world.isInvalid = ({ headers }) => String(headers.at(-1)?.value) === 'orders-1@7'
  const { last, problem } = await world.request({ perSecond: 1_000 })
  expect(problem).toBe('copies rejected the record at partition 1, offset 7 of orders: it has no schema.')
  expect(last).toMatchObject({ sent: world.arrived, rejected: { partition: 1, offset: 7 }, isAll: false })
  const resumed = await world.request({ cursor: last.cursor, skip: last.rejected })
  expect(resumed.last).toMatchObject({ sentTotal: 59, skipped: 1, isAll: true })
  expect(new Set(world.origins.flat()).size).toBe(59)
})

test('an unavailable source partition prevents the start, and interrupts a running redrive', async () => {
  const world = new World()
  const cursor = await world.plan()
  world.isDown = partition => partition === 1
  const problem = 'Partition 1 of orders is unavailable: it has no leader.'
  expect(await world.request()).toMatchObject({ lines: [], problem })
  expect(await world.request({ cursor })).toMatchObject({ last: { sent: 30, isAll: false }, problem })
})

test('offsets that retention deletes during a redrive are reported', async () => {
  const world = new World()
  const cursor = await world.plan()
  world.logStartOffset = 6
  expect((await world.request({ cursor })).last).toMatchObject({ sent: 48, expired: 12, isAll: true })
})

test.each<[string, (world: World) => Options]>([
  ['has been deleted', world => Object.assign(world, { isTargetCompacted: true }) && {}],
  ['producer.id.expiration.ms', world => Object.assign(world, { nowMs: 2 * DAY_MS }) && {}],
  ['another source, target or filter', () => ({ find: 'bad' })]
])('a resume that could create duplicates is rejected: %s', async (reason, change) => {
  const world = new World()
  const cursor = await world.plan()
  await world.request({ cursor, durationMs: 0 })
  const { arrived } = world
  expect((await world.request({ cursor, ...change(world) })).problem).toContain(reason)
  expect(world.arrived).toBe(arrived)
})

test('any other text is no cursor', async () => {
  await fc.assert(
    fc.property(fc.json(), text => readCursor(`redrive:${Buffer.from(text).toString('base64url')}`) === null)
  )
})
