// The in-flight table, its pages and the heap, against simple models.
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  decodePage,
  encodePage,
  fingerprint,
  type InFlightRecord,
  PAGE_RECORDS_MAX
} from '../../src/coordinator/group/share-state/in-flight-record.ts'
import { InFlightTable } from '../../src/share/in-flight-table.ts'
import { OffsetHeap } from '../../src/share/offset-heap.ts'
import { range } from './share-fixture.ts'

const ENCODING = { format: 2, bytesMax: 128 * 1024 } as const

const orZero = (arbitrary: fc.Arbitrary<number>) => fc.oneof(fc.constant(0), arbitrary)
const upTo48Bits = fc.integer({ min: 1, max: 2 ** 48 - 1 })
const record = fc.record({
  offset: fc.maxSafeNat(),
  key: orZero(upTo48Bits),
  sinceMs: fc.oneof(fc.constant(5), upTo48Bits),
  dueMs: fc.oneof(fc.constantFrom(0, 5), upTo48Bits),
  deliveryCount: fc.nat(200),
  memberHash: orZero(upTo48Bits),
  archiveCause: fc.constantFrom(null, 'rejected', 'exhausted', 'invalid_delay'),
  error: fc.option(fc.record({ message: fc.string({ unit: 'binary', minLength: 1 }), stack: fc.string() })),
  lostCount: fc.nat(200),
  isProtected: fc.boolean(),
  mayBeHeld: fc.boolean()
})

const recordAt = (offset: number): InFlightRecord => ({
  offset,
  key: 0,
  sinceMs: 1,
  dueMs: 0,
  deliveryCount: 0,
  memberHash: 0,
  archiveCause: null,
  error: null,
  lostCount: 0,
  isProtected: false,
  mayBeHeld: false
})

test('a page keeps every field', async () => {
  const page = fc.uniqueArray(record, { minLength: 1, maxLength: PAGE_RECORDS_MAX, selector: ({ offset }) => offset })
  await fc.assert(
    fc.property(page, records => {
      records.sort((a, b) => a.offset - b.offset)
      expect(decodePage(encodePage(records, ENCODING))).toEqual(records)
    })
  )
})

test('the stored format does not change', () => {
  const [key, memberHash] = [fingerprint(Buffer.from('key')), fingerprint(Buffer.from('member'))]
  const records: InFlightRecord[] = [
    { ...recordAt(300), key, memberHash, deliveryCount: 2, sinceMs: 1_700_000_000_000, dueMs: 1_700_000_009_000 },
    { ...recordAt(302), sinceMs: 1_600_000_000_000, dueMs: 1_600_000_000_000, archiveCause: 'rejected' }
  ]
  expect(Buffer.from(encodePage(records, { ...ENCODING, format: 1 })).toString('hex')).toBe(
    '010fac0280a0abfef962ec90d7c0a68d06a89696ffbc3102c3c397d79297113002ff9fb787e905'
  )
  const extended = [
    { ...recordAt(3), error: { message: 'a', stack: 'bc' }, lostCount: 2, isProtected: true, mayBeHeld: true }
  ]
  expect(Buffer.from(encodePage(extended, ENCODING)).toString('hex')).toBe('02800f0302020161026263')
  expect(Buffer.from(encodePage(extended, { ...ENCODING, format: 1 })).toString('hex')).toBe('01000302')
})

test.each([6000, 131_072, 1_000_000])('error texts keep a page within %i bytes, in whole characters', bytesMax => {
  const error = { message: '€'.repeat(5000), stack: '€'.repeat(5000) }
  const bytes = encodePage(
    range(0, PAGE_RECORDS_MAX).map(offset => ({ ...recordAt(offset), error })),
    { format: 2, bytesMax }
  )
  expect(bytes.length).toBeLessThanOrEqual(bytesMax)
  for (const each of decodePage(bytes))
    expect(`${each.error?.message} ${each.error?.stack}`).toMatch(/^€{1,341} €{0,1365}$/)
})

test('arbitrary bytes are a page or a RangeError', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(1, 2), fc.uint8Array(), (format, bytes) => {
      try {
        expect(decodePage(Uint8Array.of(format, ...bytes)).length).toBeGreaterThan(0)
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError)
      }
    })
  )
})

function recordsOf(table: InFlightTable): InFlightRecord[] {
  const records: InFlightRecord[] = []
  for (let page = table.pageFrom(0); page.length > 0; page = table.pageFrom((page.at(-1) as InFlightRecord).offset + 1))
    records.push(...page)
  return records
}

type StepField = 'append' | 'keepEvery' | 'from' | 'count' | 'update' | 'writeBytes'

test('after any write, the stored pages list each record once, and after the last one exactly the table', async () => {
  const step: fc.Arbitrary<Partial<Record<StepField, number>>> = fc.oneof(
    fc.record({ append: fc.integer({ min: 1, max: 200 }) }),
    fc.record({ keepEvery: fc.integer({ min: 2, max: 80 }), from: fc.nat(600), count: fc.nat(300) }),
    fc.record({ update: fc.nat() }),
    fc.record({ writeBytes: fc.constantFrom(1, 300, 100_000) })
  )
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), steps => {
      const table = new InFlightTable(() => ENCODING)
      const model = new Map<number, InFlightRecord>()
      const stored = new Map<number, Uint8Array | null>()
      let nextOffset = 0
      let storedOffset = 0
      const write = (bytesMax: number) => {
        for (const { slot, bytes } of table.takeChanges(bytesMax, 0)) stored.set(slot, bytes)
        if (table.changedPages === 0) storedOffset = nextOffset
        const restored = new InFlightTable(() => ENCODING)
        Array.from(restored.restore([...stored].sort(([a], [b]) => a - b).map(([slot, bytes]) => ({ slot, bytes }))))
        const records = recordsOf(restored)
        const offsets = new Set(records.map(({ offset }) => offset))
        expect(offsets.size).toBe(restored.size)
        expect([...model.keys()].filter(offset => offset < storedOffset && !offsets.has(offset))).toEqual([])
        return records
      }
      for (const { append = 0, keepEvery = 1, from = 0, count = 0, update = -1, writeBytes } of steps) {
        for (const offset of range(nextOffset, (nextOffset += append))) {
          table.append(recordAt(offset))
          model.set(offset, recordAt(offset))
        }
        const offsets = [...model.keys()]
        for (const offset of offsets.slice(from, from + count)) {
          if (offset % keepEvery !== 0 && model.delete(offset)) table.delete(recordAt(offset))
        }
        const updated = update < 0 ? undefined : model.get(offsets[update % offsets.length] ?? -1)
        if (updated !== undefined)
          table.update(Object.assign(table.get(updated.offset) as InFlightRecord, { memberHash: ++updated.memberHash }))
        if (writeBytes !== undefined) write(writeBytes)
      }
      expect(JSON.stringify(write(Number.POSITIVE_INFINITY))).toBe(JSON.stringify([...model.values()]))
    }),
    { numRuns: 60 }
  )
})

test('a few waiting records among many finished ones take few pages and slots', () => {
  const table = new InFlightTable(() => ENCODING)
  const slots = new Set()
  for (let from = 0; from < 64_000; from += 640) {
    for (const offset of range(from, from + 640)) table.append(recordAt(offset))
    for (const offset of range(from, from + 640)) if (offset % 100 !== 0) table.delete(recordAt(offset))
    for (const { slot } of table.takeChanges(100_000, 0)) slots.add(slot)
  }
  expect(table.size).toBe(640)
  expect(slots.size).toBeLessThan(40)
})

test('the heap returns offsets by priority', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(1000)), fc.nat(20), (priorities, below) => {
      const heap = new OffsetHeap()
      for (const [offset, priority] of priorities.entries()) heap.push(priority, offset)
      heap.removeBelow(below)
      const popped = range(0, heap.size).map(() => priorities[heap.pop()])
      expect(popped).toEqual(priorities.slice(below).sort((a, b) => a - b))
    })
  )
})

test('the heap skips removed offsets, which can be pushed again', async () => {
  const steps = fc.array(
    fc.tuple(fc.constantFrom('push', 'push', 'push', 'remove', 'move', 'move', 'pop'), fc.nat(50)),
    {
      size: 'medium'
    }
  )
  const property = fc.property(steps, list => {
    const heap = new OffsetHeap()
    const model = new Map<number, number>()
    for (const [offset, [action, value]] of list.entries()) {
      const chosen = [...model.keys()][value % model.size]
      if (action === 'push' || chosen === undefined) {
        heap.push(value, offset)
        model.set(offset, value)
      } else if (action === 'pop') expect(model.delete(heap.pop())).toBe(true)
      else {
        heap.remove(model.get(chosen) as number, chosen)
        model.delete(chosen)
        if (action === 'move') {
          heap.push(value % 3, chosen)
          model.set(chosen, value % 3)
        }
      }
      expect([heap.size, heap.firstPriority, heap.lowestOffset]).toEqual([
        model.size,
        Math.min(...model.values()),
        Math.min(...model.keys())
      ])
    }
  })
  await fc.assert(property)
})
