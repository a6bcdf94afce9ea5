// An import replaces a share partition's state in several writes, and a crash may end it after any of them.
import { ZERO_UUID } from '@streambus/protocol'
import { decodeSection, encodeSection, importedProgress, type QueueRecord } from '@streambus/protocol/group-records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { replaceSection, sectionRecords } from '../../../src/coordinator/group/queue-sections.ts'
import {
  decodePage,
  encodePage,
  type InFlightRecord
} from '../../../src/coordinator/group/share-state/in-flight-record.ts'
import { ShareStateStore } from '../../../src/coordinator/group/share-state/share-state-store.ts'

const ID = { groupId: 'g', topicId: ZERO_UUID, partition: 0 }
const OFFSETS = Array.from({ length: 40 }, (_, offset) => offset)
const IDLE = { key: 0, sinceMs: 0, dueMs: 0, deliveryCount: 0, memberHash: 0, lostCount: 0 }
const NO_FLAGS = { archiveCause: null, error: null, isProtected: false, mayBeHeld: false }

/** Unfinished offsets, in pages of a random size whose slots begin at a random number. */
const states = fc
  .tuple(fc.subarray(OFFSETS), fc.integer({ min: 1, max: 4 }), fc.nat(3))
  .map(([offsets, size, firstSlot]) => {
    const pages = Array.from(
      Map.groupBy(offsets, offset => Math.floor(offset / size)),
      ([index, own]): QueueRecord => {
        const records = own.map((offset): InFlightRecord => ({ offset, ...IDLE, ...NO_FLAGS }))
        const bytes = Buffer.from(encodePage(records, { format: 2, bytesMax: 1_000 }))
        return { kind: 'share-page', ...ID, slot: firstSlot + index, value: { bytes } }
      }
    )
    const progress = {
      startOffset: offsets[0] ?? OFFSETS.length,
      nextOffset: OFFSETS.length,
      unfinishedCount: offsets.length
    }
    return { offsets, bytes: encodeSection([...pages, importedProgress(ID, progress)]) }
  })

test('after every write, no unfinished job counts as finished and no pages overlap; the last one gives the wanted state', async () => {
  const property = fc.property(states, states, fc.integer({ min: 1, max: 600 }), (before, wanted, bytesMax) => {
    const store = new ShareStateStore()
    const shard = { share: { store, creation: () => [] }, ledgers: { deletion: () => [] } } as never
    const write = (bytes: Buffer, limit: number): boolean => {
      const { records, response } = replaceSection(shard, ID, decodeSection(ID, bytes), limit)
      for (const record of records) {
        if (record.kind === 'share-page') store.replayPage(record)
        if (record.kind === 'share-progress') store.replayProgress(record)
      }
      return response
    }
    write(before.bytes, Infinity)
    for (let isDone = false, left = 200; !isDone; left--) {
      expect(left).toBeGreaterThan(0)
      isDone = write(wanted.bytes, bytesMax)
      const { startOffset = 0, nextOffset = 0 } = store.get(ID)?.progress ?? {}
      const pages = Array.from(store.pagesOf(ID).values(), page => decodePage(page).map(({ offset }) => offset))
      const listed = pages.sort((a, b) => (a[0] ?? 0) - (b[0] ?? 0)).flat()
      expect(listed).toEqual([...new Set(listed)].sort((a, b) => a - b))
      const isUnfinished = (offset: number): boolean =>
        offset >= nextOffset || (offset >= startOffset && listed.includes(offset))
      expect(wanted.offsets.filter(offset => !isUnfinished(offset))).toEqual([])
    }
    expect(encodeSection(sectionRecords(shard, ID))).toEqual(wanted.bytes)
  })
  await fc.assert(property, { numRuns: 500 })
})
