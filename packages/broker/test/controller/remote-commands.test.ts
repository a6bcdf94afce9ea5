import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Commands } from '../../src/controller/controller.ts'
import { changeRemoteLogs, claimStore, type RemoteChange, recordCut } from '../../src/controller/remote-commands.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import type { MetadataRecord } from '../../src/metadata/records.ts'
import { type RemoteSegment, segmentIndexAt } from '../../src/metadata/remote-table.ts'
import type { LeaderChange } from '../../src/tiered/remote-commits.ts'

const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const storeId = 'store'

function segment(baseOffset: number, endOffset: number, sequence: number, origin?: string): RemoteSegment {
  const fields = { nonce: 7, sizeBytes: 10 * (endOffset - baseOffset), indexBytes: 1, maxTimestampMs: 1, lastEpoch: 0 }
  return { baseOffset, endOffset, sequence, ...fields, ...(origin !== undefined && { origin }) }
}

/** One partition, and a controller that applies each command at once. */
class Fixture {
  readonly image = new MetadataState()
  readonly controller = {
    image: this.image,
    execute: async (_event, decide) => {
      const { records, respond } = decide()
      this.apply(...records)
      return respond()
    }
  } as Pick<Commands, 'image' | 'execute'>
  leaderEpoch = -1
  #uncleanEpoch: number | undefined

  constructor() {
    this.apply({ type: 'topic', name: 't', id: topicId }, { type: 'remote-store', storeId })
    this.elect(false)
  }

  get log() {
    return this.image.remote.logOf(topicId, 0)
  }

  apply(...records: readonly MetadataRecord[]): void {
    this.image.applyAll(records)
    this.image.publish()
  }

  elect(isUnclean: boolean): void {
    const leaderEpoch = ++this.leaderEpoch
    if (isUnclean) this.#uncleanEpoch = leaderEpoch
    const unclean = this.#uncleanEpoch !== undefined && { uncleanEpoch: this.#uncleanEpoch }
    const roles = { leader: 1, leaderEpoch, partitionEpoch: leaderEpoch, replicas: [1], isr: [1], ...unclean }
    this.apply({ type: 'partition', topicId, index: 0, ...roles })
  }

  change(...changes: readonly (LeaderChange & Partial<Pick<RemoteChange, 'topicId' | 'leaderEpoch'>>)[]) {
    const { leaderEpoch } = this
    return changeRemoteLogs(
      this.controller,
      changes.map(change => ({ topicId, index: 0, leaderEpoch, ...change }))
    )
  }

  append(baseOffset: number, endOffset: number, sequence = this.log?.sequence ?? 0, origin?: string) {
    return this.change({ kind: 'append', storeId, segment: segment(baseOffset, endOffset, sequence, origin) })
  }

  restored(): MetadataState {
    const copy = new MetadataState()
    copy.restore(this.image.records())
    return copy
  }
}

test('a change needs the topic, the leader epoch and the store, and is the only one of its partition', async () => {
  const rig = new Fixture()
  const append = { kind: 'append', storeId, segment: segment(0, 5, 0) } as const
  expect(
    await rig.change(
      { ...append, topicId: 'other' },
      { ...append, leaderEpoch: 1 },
      { ...append, storeId: 'former' },
      append,
      { kind: 'trim', offset: 3 }
    )
  ).toEqual(['UNKNOWN_TOPIC_ID', 'FENCED_LEADER_EPOCH', 'INVALID_REQUEST', 'NONE', 'INVALID_REQUEST'])
  expect(await rig.change(append)).toEqual(['INVALID_REQUEST'])
  expect(rig.log).toMatchObject({ startOffset: 0, endOffset: 5, sizeBytes: 50, segments: [append.segment] })
})

test('a snapshot splits a long log into records, and a deleted topic has no remote log', async () => {
  const rig = new Fixture()
  for (let offset = 0; offset < 900; offset += 2) await rig.append(offset, offset + 2)
  await rig.change({ kind: 'trim', offset: 3 })
  expect(rig.image.records().filter(({ type }) => type === 'remote-log')).toHaveLength(3)
  expect(rig.restored().remote.logOf(topicId, 0)).toEqual(rig.log)
  expect([0, 3, 4, 899, 900].map(offset => segmentIndexAt(rig.log?.segments ?? [], offset))).toEqual([
    0, 0, 1, 448, 449
  ])
  rig.apply({ type: 'topic-removed', topicId })
  expect([...rig.image.remote.all()]).toEqual([])
})

test('a store is replaced only while it has no segments, and only the current one records a cut', async () => {
  const rig = new Fixture()
  await rig.append(0, 5)
  await claimStore(rig.controller, 'next', storeId)
  await recordCut(rig.controller, storeId, 9)
  await recordCut(rig.controller, 'next', 10)
  expect(rig.restored().remote.store).toEqual({ storeId, lastCutMs: 9 })
  await rig.change({ kind: 'trim', offset: 5 })
  await claimStore(rig.controller, 'raced', null)
  await claimStore(rig.controller, 'next', storeId)
  expect(rig.image.remote.store).toEqual({ storeId: 'next' })
})

const step = fc.record({
  kind: fc.constantFrom('append', 'append', 'append', 'trim', 'clear', 'copied', 'elect'),
  /** The step's offset, relative to the remote end offset. */
  shift: fc.oneof(fc.constant(0), fc.integer({ min: -12, max: 3 })),
  length: fc.integer({ min: 0, max: 5 }),
  /** A stale sequence, or an unclean election. */
  isFaulty: fc.integer({ min: 0, max: 3 }).map(value => value === 0)
})
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never

/** A reference model that tracks only which object holds each readable offset. */
class Model {
  holders = new Map<number, { readonly id: number; readonly baseOffset: number; origin: string | undefined }>()
  start = 0
  end = 0

  /** Returns false if the change is rejected. `id` identifies an appended segment. */
  apply({ kind, length, isFaulty }: Step, offset: number, id: number): boolean {
    if (kind === 'append') {
      const fits = this.holders.size === 0 ? offset + length > this.end : offset === this.end
      if (isFaulty || length === 0 || !fits) return false
      if (this.holders.size === 0) this.start = Math.max(this.start, offset)
      this.end = offset + length
      const holder = { id, baseOffset: offset, origin: 'old' }
      for (let at = offset; at < this.end; at++) this.holders.set(at, holder)
    } else if (kind === 'trim') {
      this.start = Math.max(this.start, offset)
      this.end = Math.max(this.end, this.start)
    } else if (kind === 'clear') {
      this.end = this.start
    } else for (const holder of this.holders.values()) if (holder.baseOffset < offset) holder.origin = undefined
    this.holders = new Map([...this.holders].filter(([at]) => at >= this.start && at < this.end))
    return true
  }
}

function expectEqual({ log }: Fixture, model: Model): void {
  const { startOffset = 0, endOffset = 0, segments = [], sizeBytes = 0 } = log ?? {}
  const holders = segments.flatMap(({ baseOffset, endOffset: end, sequence: id, origin }) => {
    const from = Math.max(baseOffset, startOffset)
    expect(end).toBeGreaterThan(from)
    return Array.from({ length: end - from }, (_, at) => [from + at, { id, baseOffset, origin }])
  })
  expect([startOffset, endOffset, holders]).toEqual([model.start, model.end, [...model.holders]])
  expect(sizeBytes).toBe(segments.reduce((sum, each) => sum + each.sizeBytes, 0))
}

test('any sequence of changes matches a model of offsets, also after a snapshot', () =>
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async steps => {
      const [rig, model] = [new Fixture(), new Model()]
      for (const each of steps) {
        const { kind, shift, length, isFaulty } = each
        if (kind === 'elect') {
          rig.elect(isFaulty)
          continue
        }
        const { sequence = 0, endOffset = 0 } = rig.log ?? {}
        const offset = Math.max(0, endOffset + shift)
        const results = await (kind === 'append'
          ? rig.append(offset, offset + length, isFaulty ? sequence - 1 : sequence, 'old')
          : rig.change({ kind, offset, storeId }))
        expect(results).toEqual([model.apply(each, offset, sequence) ? 'NONE' : 'INVALID_REQUEST'])
        expectEqual(rig, model)
        // The collector relies on this: an upload for an earlier end can never be committed.
        if (model.end !== endOffset) expect(rig.log?.sequence).toBeGreaterThan(sequence)
      }
      expect(rig.restored().remote.logOf(topicId, 0)).toEqual(rig.log)
    }),
    { seed: 39, numRuns: 200 }
  ))
