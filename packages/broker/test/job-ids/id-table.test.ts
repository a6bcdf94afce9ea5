import { KeyHash } from '@streambus/storage-log'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { IdTable } from '../../src/job-ids/id-table.ts'

/** Puts all ids into one shard and one probe sequence. */
class CollidingHash extends KeyHash {
  override update(bytes: Buffer, from: number, to: number): void {
    super.update(bytes, from, to)
    this.words.fill(7, 0, 3)
  }
}

const step = fc.record({ id: fc.nat(150), offset: fc.nat(), timeMs: fc.nat(100), kind: fc.nat(40) })

test.each([KeyHash, CollidingHash])('behaves like a Map through resizes and expiry (%#)', async Hash => {
  const property = fc.property(fc.array(step, { maxLength: 300, size: 'max' }), steps => {
    const table = new IdTable(new Hash([1, 2, 3, 4]))
    const model = new Map<number, { offset: number; timeMs: number }>()
    for (const { id, offset, timeMs, kind } of steps) {
      const known = model.get(id) ?? { offset: -1, timeMs: -1 }
      expect(table.get(Buffer.from(`${id}`), timeMs)).toBe(known.timeMs >= timeMs ? known.offset : null)
      table.put(Buffer.from(`${id}`), offset, timeMs)
      model.set(id, { offset: Math.max(offset, known.offset), timeMs: Math.max(timeMs, known.timeMs) })
      if (kind !== 20) continue
      Array.from(table.expire(timeMs, offset))
      for (const [key, entry] of model) if (entry.timeMs < timeMs || entry.offset < offset) model.delete(key)
    }
    expect(table.size).toBe(model.size)
  })
  await fc.assert(property, { numRuns: 30 })
})
