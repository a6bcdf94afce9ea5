// The stored state of share partitions against a simple model, through fencing, retries, restarts and compaction.
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord } from '@streambus/protocol/group-records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  progressTombstone,
  ShareStateManager,
  startRecord
} from '../../../../src/coordinator/group/share-state/share-state-manager.ts'
import { ShareStateStore } from '../../../../src/coordinator/group/share-state/share-state-store.ts'
import type { CoordinatorResult, TimerOperation } from '../../../../src/coordinator/runtime/shard.ts'
import { CoordinatorError } from '../../../../src/rpc/coordinator-error.ts'
import type {
  ShareLoad,
  ShareLoadResponse,
  SharePage,
  SharePartitionId,
  ShareProgress,
  ShareWrite
} from '../../../../src/rpc/share-state.ts'

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const IDS = ['a', 'a 0'].map(groupId => ({ groupId, topicId: TOPIC_ID, partition: 0 }))
const [ID] = IDS as [SharePartitionId]

/** The manager and the store over a log of encoded records. */
class Shard {
  log: ReturnType<typeof encodeGroupRecord>[] = []
  readonly deletedTopics = new Set<string>()
  store!: ShareStateStore
  manager!: ShareStateManager
  #sweep: TimerOperation<GroupRecord> | null = null

  constructor() {
    this.restart()
  }

  restart(): void {
    this.store = new ShareStateStore()
    this.#sweep = null
    this.manager = new ShareStateManager({
      store: this.store,
      timers: { set: (_key, _delayMs, decide) => void (this.#sweep = decide) },
      topics: { wasDeleted: topicId => this.deletedTopics.has(topicId) },
      fates: { resetFromOffset: () => undefined, written: () => ({ records: [] }), reset: () => [] }
    })
    for (const { key, value } of this.log) this.#replay(decodeGroupRecord(key, value))
    this.manager.sweepIfNeeded()
  }

  /** Keeps the last record of each key among the first `count`, unless it is a tombstone. */
  compact(count: number): void {
    const head = this.log.slice(0, count)
    const isLive = ({ key, value }: Shard['log'][number], at: number): boolean =>
      value !== null && head.findLastIndex(other => other.key.equals(key)) === at
    this.log = [...head.filter(isLive), ...this.log.slice(count)]
  }

  apply<T>({ records, response }: CoordinatorResult<GroupRecord, T>): T {
    for (const record of records) {
      this.log.push(encodeGroupRecord(record))
      this.#replay(record)
    }
    return response
  }

  /** False if no sweep was due. */
  sweepOnce(): boolean {
    const sweep = this.#sweep
    this.#sweep = null
    if (sweep !== null) this.apply(sweep(0))
    return sweep !== null
  }

  load(request: ShareLoad): ShareLoadResponse {
    return this.apply(this.manager.load(request)) ?? this.load(request)
  }

  #replay(record: GroupRecord | null): void {
    if (record?.kind === 'share-page') this.store.replayPage(record)
    else if (record?.kind === 'share-progress') this.store.replayProgress(record)
    else expect.unreachable()
  }
}

interface Expected {
  ownerId: string | null
  sequence: number
  progress: ShareProgress
  readonly pages: Map<number, Uint8Array>
}

function errorOf(run: () => unknown): string {
  try {
    run()
    return 'NONE'
  } catch (error) {
    if (error instanceof CoordinatorError) return error.errorName
    throw error
  }
}

const progressAt = (offset: number): ShareProgress => {
  return { startOffset: offset, nextOffset: offset, unfinishedCount: 0, leaderEpoch: -1 }
}
const loadOf = (id: SharePartitionId, ownerId: string, fromSlot = 0) => ({ ...id, ownerId, leaderEpoch: 0, fromSlot })

const id = fc.constantFrom(...IDS)
const ownerId = fc.constantFrom('x', 'x', 'x', 'y')
const pages = fc.array(fc.record({ slot: fc.nat(4), bytes: fc.option(fc.uint8Array({ maxLength: 3 })) }), {
  maxLength: 3
})
const progress = fc.record(
  { startOffset: fc.nat(), nextOffset: fc.maxSafeNat(), unfinishedCount: fc.nat(), leaderEpoch: fc.nat(9) },
  { noNullPrototype: true }
)
const kind = <const Kind extends string>(name: Kind) => fc.constant(name)
const step = fc.oneof(
  {
    weight: 8,
    // `by` is the sequence increment: 1 is in order, less is a duplicate or late write, and more skips a write.
    arbitrary: fc.record({ kind: kind('write'), id, ownerId, pages, progress, by: fc.constantFrom(1, 1, 1, 0, -1, 2) })
  },
  { weight: 4, arbitrary: fc.record({ kind: kind('load'), id, ownerId, fromSlot: fc.constantFrom(0, 0, 0, 2) }) },
  fc.record({ kind: kind('reset'), id, offset: fc.nat() }),
  fc.record({ kind: kind('delete'), id }),
  fc.record({ kind: kind('sweep') }),
  fc.record({ kind: kind('restart'), compacted: fc.nat(60) })
)

function checkWrite(shard: Shard, expected: Expected | undefined, write: ShareWrite): void {
  const logLength = shard.log.length
  const error = errorOf(() => shard.apply(shard.manager.write(write, 0)))
  if (expected?.ownerId !== write.ownerId || write.sequence > expected.sequence + 1) {
    return expect([error, shard.log.length]).toEqual(['FENCED_STATE_EPOCH', logLength])
  }
  expect(error).toBe('NONE')
  expect(shard.log.length).toBeGreaterThan(logLength)
  if (write.sequence <= expected.sequence) return
  Object.assign(expected, { sequence: write.sequence, progress: write.progress })
  for (const { slot, bytes } of write.pages) {
    if (bytes === null) expected.pages.delete(slot)
    else expected.pages.set(slot, bytes)
  }
}

function checkLoad(shard: Shard, expected: Expected | undefined, request: ShareLoad): void {
  if (expected === undefined) return expect(errorOf(() => shard.load(request))).toBe('UNKNOWN_TOPIC_OR_PARTITION')
  if (expected.ownerId !== request.ownerId) {
    if (request.fromSlot > 0) return expect(errorOf(() => shard.load(request))).toBe('FENCED_STATE_EPOCH')
    Object.assign(expected, { ownerId: request.ownerId, sequence: 0 })
  }
  const all = Array.from(expected.pages, ([slot, bytes]) => ({ slot, bytes })).sort((a, b) => a.slot - b.slot)
  const wanted = all.filter(({ slot }) => slot >= request.fromSlot)
  expect(shard.load(request)).toEqual({ progress: expected.progress, pages: wanted, nextSlot: null })
}

test('the state equals the model after every request, restart and compaction, and no obsolete record stays', async () => {
  const property = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), steps => {
    const shard = new Shard()
    const model = new Map<SharePartitionId, Expected>()
    for (const each of [...IDS.map(first => ({ kind: 'reset', id: first, offset: -1 }) as const), ...steps]) {
      if (each.kind === 'write') {
        const sequence = (model.get(each.id)?.sequence ?? 0) + each.by
        checkWrite(shard, model.get(each.id), { ...each.id, ...each, sequence })
      } else if (each.kind === 'load')
        checkLoad(shard, model.get(each.id), loadOf(each.id, each.ownerId, each.fromSlot))
      else if (each.kind === 'sweep') shard.sweepOnce()
      else if (each.kind === 'restart') {
        shard.compact(each.compacted)
        shard.restart()
      } else {
        const record = each.kind === 'reset' ? startRecord(each.id, each.offset) : progressTombstone(each.id)
        shard.apply({ records: [record], response: undefined })
        shard.manager.sweepSoon()
        if (each.kind === 'delete') model.delete(each.id)
        else model.set(each.id, { ownerId: null, sequence: 0, progress: progressAt(each.offset), pages: new Map() })
      }
      for (const one of IDS) {
        const expected = model.get(one)
        const state = expected && { ...one, ...expected, pages: undefined }
        expect(shard.store.get(one)).toEqual(state)
        if (expected?.ownerId) expect(shard.store.pagesOf(one)).toEqual(expected.pages)
      }
    }
    while (shard.sweepOnce());
    shard.compact(shard.log.length)
    expect(shard.log).toHaveLength([...model.values()].reduce((sum, each) => sum + 1 + each.pages.size, 0))
  })
  await fc.assert(property, { numRuns: 200 })
})

test('planted: the coordinator accepts writes from a replaced owner', () => {
  const shard = new Shard()
  shard.apply({ records: [startRecord(ID, 0)], response: undefined })
  for (const owner of ['x', 'y']) shard.load(loadOf(ID, owner))
  const write = { ...ID, sequence: 1, progress: progressAt(5), pages: [] }
  const errors = ['x', 'y'].map(owner => errorOf(() => shard.manager.write({ ...write, ownerId: owner }, 0)))
  expect(errors).toEqual(['FENCED_STATE_EPOCH', 'NONE'])
})

/** Owner x has written 2,500 pages of 1,300 bytes, in descending order of their slots. */
function largeShard(): Shard {
  const shard = new Shard()
  shard.apply({ records: [startRecord(ID, 0)], response: undefined })
  shard.load(loadOf(ID, 'x'))
  const all = Array.from({ length: 2_500 }, (_, at): SharePage => ({ slot: 2_499 - at, bytes: new Uint8Array(1_300) }))
  shard.apply(shard.manager.write({ ...ID, ownerId: 'x', sequence: 1, progress: progressAt(0), pages: all }, 0))
  return shard
}

test('a large state is loaded in parts of about 256 KiB, by ascending slot', () => {
  const shard = largeShard()
  const slots: number[] = []
  for (let fromSlot: number | null = 0; fromSlot !== null;) {
    const loaded = shard.load(loadOf(ID, 'y', fromSlot))
    expect(loaded.pages.length).toBeLessThanOrEqual(200)
    slots.push(...loaded.pages.map(({ slot }) => slot))
    fromSlot = loaded.nextSlot
  }
  expect(slots).toEqual([...Array(2_500).keys()])
})

test('a restart during the sweep of a large reset does not revive the remaining pages', () => {
  const shard = largeShard()
  shard.apply({ records: [startRecord(ID, 7)], response: undefined })
  shard.manager.sweepSoon()
  shard.sweepOnce()
  shard.restart()
  expect(shard.store.pagesOf(ID).size).toBeGreaterThan(1_000)
  expect(shard.load(loadOf(ID, 'x'))).toEqual({ progress: progressAt(7), pages: [], nextSlot: null })
})

test('a shard that missed the deletion of a topic deletes its state when it is loaded', () => {
  const shard = largeShard()
  shard.deletedTopics.add(TOPIC_ID)
  shard.restart()
  while (shard.sweepOnce());
  expect([shard.store.get(ID), shard.store.pagesOf(ID).size]).toEqual([undefined, 0])
})

test('a page does not share memory with its request', () => {
  const shard = largeShard()
  const request = Buffer.alloc(65_536, 1)
  const page = { slot: 0, bytes: request.subarray(10, 13) }
  shard.apply(shard.manager.write({ ...ID, ownerId: 'x', sequence: 2, progress: progressAt(0), pages: [page] }, 0))
  request.fill(0)
  expect(new Uint8Array(shard.store.pagesOf(ID).get(0)?.buffer as ArrayBuffer)).toEqual(Uint8Array.of(1, 1, 1))
})
