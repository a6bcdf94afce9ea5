import { type FateRange, fateRange } from '@streambus/protocol'
import { decodeGroupRecord, encodeGroupRecord, type FateRecord } from '@streambus/protocol/group-records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Ledger } from '../../../../src/coordinator/group/fates/ledger.ts'
import { type LedgerEdit, partOf } from '../../../../src/coordinator/group/fates/ledger-edit.ts'
import {
  DELETED_LEDGERS_MAX,
  FATE_RETENTION_MS,
  Ledgers,
  RANGES_MAX
} from '../../../../src/coordinator/group/fates/ledgers.ts'
import { timeOf, withMove } from '../../../../src/coordinator/group/fates/position-times.ts'
import { FATES_VERSION } from '../../../../src/rpc/table.ts'

const ID = { groupId: 'g', topicId: 'W3NAq7NWEMjfVsJWoL_lGA', partition: 0 }
const OFFSETS = Array.from({ length: 40 }, (_, offset) => offset)
const SKIPPED = { fate: 'skipped', reason: 'reset', clientId: 'tool' } as const
const DEAD = { fate: 'dead', reason: 'dead-lettered' } as const

/** The ledgers of a shard whose log is compacted at once. */
function shardOf(bytesMax = 1_000_000) {
  const state = {
    nowMs: 1,
    isReader: true,
    exists: true,
    sweep: null as ((nowMs: number) => { records: FateRecord[] }) | null
  }
  const timers = {
    setSweep: (_key: string, delayMs: number, operation: typeof state.sweep) =>
      void (state.sweep = delayMs === 0 ? operation : null),
    runningAgeMs: (sinceMs: number) => state.nowMs - sinceMs
  }
  const open = () =>
    new Ledgers({
      timers: timers as never,
      topics: { protocolVersion: FATES_VERSION },
      bytesMax: () => bytesMax,
      isQueue: () => (state.exists ? true : null),
      isReader: () => state.isReader
    })
  const log = new Map<string, ReturnType<typeof encodeGroupRecord>>()
  const ledgers = open()
  const write = (records: readonly FateRecord[]): void => {
    const encoded = records.map(record => encodeGroupRecord(record))
    expect(encoded.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)).toBeLessThan(bytesMax)
    for (const each of encoded) {
      const key = Buffer.from(each.key).toString('hex')
      log.delete(key)
      if (each.value !== null) log.set(key, each)
    }
    for (const record of records) ledgers.replay(record)
  }
  const ledger = ledgers.create(ID, state.nowMs, { topic: 't', isQueue: true })
  ledgers.loaded()
  return {
    state,
    ledgers,
    ledger,
    log,
    edit: (change: (edit: LedgerEdit) => void) => write(ledgers.edit(ledger, state.nowMs, change, true)),
    sweep() {
      for (ledgers.sweepSoon(); state.sweep !== null;) write(state.sweep(state.nowMs).records)
    },
    reload() {
      const loaded = open()
      for (const { key, value } of log.values()) loaded.replay(decodeGroupRecord(key, value) as FateRecord)
      return loaded.get(ID)
    }
  }
}

function fateAt(ledger: Ledger | undefined, offset: number): string | null {
  const range = ledger?.rangeAt(offset)
  return range === undefined ? null : describe(partOf(range, offset, offset + 1))
}

function describe({ fate, clientId, linkOffset }: FateRange): string {
  return `${fate} ${clientId} ${linkOffset}`
}

const spans = fc
  .tuple(fc.nat(39), fc.integer({ min: 1, max: 12 }))
  .map(([from, size]) => [from, Math.min(40, from + size)])
const changes = fc.tuple(fc.constantFrom('skip', 'dead', 'dead', 'clear'), spans, fc.nat(2))

test('a ledger has the last fate of each offset, or says that it is unknown, also after a reload', async () => {
  const edits = fc.array(fc.array(changes, { maxLength: 6 }), { maxLength: 12 })
  const property = fc.property(edits, fc.constantFrom(2_200, 1_000_000), (all, bytesMax) => {
    const shard = shardOf(bytesMax)
    const model = new Map<number, string | null>()
    for (const own of all) {
      shard.edit(edit => {
        edit.moveTo(40)
        for (const [kind, [from = 0, to = 0], shift] of own) {
          const link = kind === 'dead' && { linkPartition: 0, linkOffset: from + shift }
          const range = { ...fateRange(from, to, kind === 'dead' ? DEAD : SKIPPED), ...link }
          if (kind === 'clear') edit.clear(from, to)
          else edit.put(range)
          for (const offset of OFFSETS.slice(from, to))
            model.set(offset, kind === 'clear' ? null : describe(partOf(range, offset, offset + 1)))
        }
      })
    }
    if (all.length === 0) return
    shard.sweep()
    for (const ledger of [shard.ledger, shard.reload() as Ledger]) {
      const isKnown = (offset: number) => offset >= ledger.head.knownOffset || fateAt(ledger, offset) !== null
      const known = OFFSETS.filter(isKnown)
      expect(known.map(offset => fateAt(ledger, offset))).toEqual(known.map(offset => model.get(offset) ?? null))
      expect(shard.log.size).toBe(1 + ledger.ranges.length)
      if (bytesMax < 1_000_000) continue
      expect(known).toEqual(OFFSETS)
      expect(ledger.deadCount).toBe([...model.values()].filter(each => each?.startsWith('dead')).length)
    }
  })
  await fc.assert(property, { numRuns: 300 })
})

test('at the limit, the oldest ranges become totals, and dead jobs go last and still count', () => {
  const shard = shardOf()
  const put = (index: number, fate: typeof DEAD | typeof SKIPPED) => (edit: LedgerEdit) => {
    for (let at = index * 1_000; at < (index + 1) * 1_000; at++) edit.put(fateRange(2 * at, 2 * at + 1, fate))
  }
  for (let index = 0; index <= RANGES_MAX / 1_000; index++) shard.edit(put(index, index === 5 ? SKIPPED : DEAD))
  shard.sweep()
  const { ranges, deadCount, head } = shard.ledger
  expect(ranges.length).toBeLessThan(RANGES_MAX)
  expect(ranges.filter(({ fate }) => fate === 'skipped')).toEqual([])
  expect([deadCount, head.unlistedDead, ranges[0]?.fromOffset]).toEqual([RANGES_MAX, 1_000, 2_000])
})

test('an edit that exceeds a batch keeps the dead jobs that it has not touched', () => {
  const shard = shardOf(4_000)
  for (let at = 0; at < 100; at += 2) shard.edit(edit => edit.put(fateRange(at, at + 1, DEAD)))
  shard.edit(edit => {
    edit.clear(6, Number.POSITIVE_INFINITY)
    edit.rewind(6)
  })
  shard.edit(edit => {
    for (let at = 10; at < 200; at += 2) edit.put(fateRange(at, at + 1, SKIPPED))
  })
  shard.sweep()
  const { ranges, deadCount, head } = shard.reload() as Ledger
  expect(ranges.filter(({ fate }) => fate === 'dead').map(({ fromOffset }) => fromOffset)).toEqual([0, 2, 4])
  expect([deadCount, head.knownOffset]).toEqual([3, (ranges[3]?.fromOffset ?? 0) - 1])
})

test('only the latest ledgers of deleted topics stay', () => {
  const { ledgers, sweep } = shardOf()
  for (let partition = 1; partition <= DELETED_LEDGERS_MAX + 2; partition++)
    ledgers.create({ ...ID, partition }, 1, { topic: 't', isQueue: true, deletedMs: partition })
  sweep()
  expect([0, 1, 2, 3].map(partition => ledgers.get({ ...ID, partition }) !== undefined)).toEqual([
    true,
    false,
    false,
    true
  ])
})

test('ranges expire, and so does the ledger of a topic that is no longer read', () => {
  const shard = shardOf()
  shard.edit(edit => {
    edit.put(fateRange(3, 5, DEAD))
    edit.count('dead', 2)
  })
  shard.state.nowMs = FATE_RETENTION_MS
  shard.sweep()
  expect(shard.ledger.deadCount).toBe(2)
  shard.state.nowMs++
  shard.sweep()
  expect(shard.reload()).toMatchObject({ ranges: [], deadCount: 0, head: { knownOffset: 5, totals: { dead: 2 } } })
  shard.state.isReader = false
  shard.sweep()
  expect(shard.log.size).toBe(0)
})

test('the ledger of a deleted group leaves nothing in the log', () => {
  const shard = shardOf()
  shard.edit(edit => edit.put(fateRange(3, 5, SKIPPED)))
  shard.state.exists = false
  shard.sweep()
  expect(shard.log.size).toBe(0)
})

test('the time at which a position last passed an offset lies within the reported bounds, in a fixed space', async () => {
  const moves = fc.array(fc.tuple(fc.integer({ min: -6, max: 9 }), fc.nat(5_000)), { maxLength: 150, size: 'max' })
  const property = fc.property(moves, all => {
    let [times, position, nowMs] = [[] as number[], 0, 0]
    const passedMs: number[] = []
    for (const [distance, delayMs] of all) {
      nowMs += delayMs
      position = Math.max(0, position + distance)
      times = withMove(times, position, nowMs)
      while (passedMs.length < position) passedMs.push(nowMs)
      passedMs.length = position
    }
    expect(times.length).toBeLessThanOrEqual(72)
    expect(timeOf(times, position)).toBeNull()
    const isWithin = (timeMs: number, offset: number) => {
      const { earliestMs = Number.NaN, latestMs = Number.NaN } = timeOf(times, offset) ?? {}
      return earliestMs <= timeMs && timeMs <= latestMs
    }
    expect(passedMs.findIndex((timeMs, offset) => !isWithin(timeMs, offset))).toBe(-1)
  })
  await fc.assert(property, { numRuns: 200 })
})
