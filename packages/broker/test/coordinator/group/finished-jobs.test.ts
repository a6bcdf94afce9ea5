import { type FateRange, fateRange } from '@streambus/protocol'
import type { FateRecord } from '@streambus/protocol/group-records'
import { ORIGIN_HEADER, RecordBatchBuilder, type RecordInput, readRecords } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Ledgers } from '../../../src/coordinator/group/fates/ledgers.ts'
import { DeadJobs, type DeadJobsOptions } from '../../../src/coordinator/group/finished-jobs/dead-jobs.ts'
import { selectFinished } from '../../../src/coordinator/group/finished-jobs/outcomes.ts'
import type { GroupShard } from '../../../src/coordinator/group/group-shard.ts'
import { encodePage, type InFlightRecord } from '../../../src/coordinator/group/share-state/in-flight-record.ts'
import { ShareStateStore } from '../../../src/coordinator/group/share-state/share-state-store.ts'
import { DataAccessError } from '../../../src/partition-access/partition-access.ts'
import { FATES_VERSION } from '../../../src/rpc/table.ts'

const ID = { groupId: 'g', topicId: 'W3NAq7NWEMjfVsJWoL_lGA', partition: 0 }
const SCOPE = { ...ID, topic: 't', deadLetterTopic: null, authorizeLetters() {}, deadlineMs: 1 }
const dead = (offset: number): FateRange => fateRange(offset, offset + 1, { fate: 'dead', reason: 'dead-lettered' })
const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

/** A coordinator's shard with small batches, and the log of a partition with `jobCount` finished jobs. */
function queueOf(jobCount: number, deadOffsets: readonly number[], unlistedDead = 0) {
  const ledgers = new Ledgers({
    timers: { setSweep() {} } as never,
    topics: { protocolVersion: FATES_VERSION },
    bytesMax: () => 16_000,
    isQueue: () => true,
    isReader: () => true
  })
  const write = (records: readonly FateRecord[]): void => void records.map(record => ledgers.replay(record))
  const ledger = ledgers.create(ID, 1, { topic: 't', isQueue: true, readOffset: jobCount, unlistedDead })
  for (const offset of deadOffsets) write(ledgers.edit(ledger, 1, edit => edit.put(dead(offset))))
  const shard = { ledgers, share: { store: new ShareStateStore() } } as unknown as GroupShard
  const log: RecordInput[] = range(jobCount).map(offset => ({ value: Buffer.from(`${offset}`), timestamp: 1 }))
  const faults = { losesResponse: false }
  const options = {
    clock: { monotonicMs: () => 0, wallMs: () => 1 },
    runtime: {
      async execute(
        _key: string,
        run: (shard: GroupShard, nowMs: number) => { records: FateRecord[]; response: never }
      ) {
        const { records, response } = run(shard, 1)
        write(records)
        return response
      }
    },
    reader: {
      offsets: async () => [{ highWatermark: log.length }],
      async read() {
        const builder = new RecordBatchBuilder()
        for (const record of log) builder.append(record)
        return { batches: builder.build(), logStartOffset: 0, nextOffset: log.length, uncommitted: [] }
      }
    },
    writer: {
      async append({ batch }: { batch: Buffer }) {
        log.push(...readRecords(batch))
        if (faults.losesResponse) throw new DataAccessError('REQUEST_TIMED_OUT', 'the response is lost', true)
      }
    }
  } as unknown as DeadJobsOptions
  // Each request has a new coordinator, so only the ledger carries state.
  const resolve = (action: 'retry' | 'discard') =>
    new DeadJobs(options).resolve(
      SCOPE,
      { partition: 0, fromOffset: 0, toOffset: 1e9 },
      { action, isAll: true, clientId: 'c' }
    )
  const copies = () =>
    log.slice(jobCount).map(({ headers }) => String(headers?.find(({ key }) => key === ORIGIN_HEADER)?.value))
  return { shard, ledger, faults, resolve, copies }
}

test.for(['retry', 'discard'] as const)(
  'after a failure between copy and mark, a %s finds the copies',
  async action => {
    const { ledger, faults, resolve, copies } = queueOf(4, [1, 3])
    faults.losesResponse = true
    await expect(resolve('retry')).rejects.toThrow('the response is lost')
    expect(ledger.deadCount).toBe(2)
    faults.losesResponse = false
    expect(await resolve(action)).toEqual({ count: action === 'retry' ? 2 : 0, problem: null, rest: null })
    expect(copies()).toEqual(['t-0@1', 't-0@3'])
    expect(ledger.ranges).toMatchObject([4, 5].map(linkOffset => ({ reason: 'retried', linkOffset })))
    expect(ledger.head.retryOffset).toBe(-1)
  }
)

test.for([
  ['retry', 'retried', 7],
  ['discard', 'discarded', 0]
] as const)('a %s of more jobs than fit into one batch keeps every range', async ([action, reason, unlisted]) => {
  const offsets = range(300).map(n => 2 * n)
  const { ledger, resolve } = queueOf(600, offsets, 7)
  expect(await resolve(action)).toMatchObject({ count: 307 - unlisted, rest: null })
  expect(ledger.ranges).toMatchObject(offsets.map(fromOffset => ({ fromOffset, reason })))
  expect(ledger.deadCount).toBe(unlisted)
})

test('selections in steps have each job with a selected outcome once, newest first', async () => {
  const states = fc.array(fc.constantFrom('completed', 'dead', 'waiting'), { maxLength: 60 })
  const property = fc.property(
    states,
    fc.subarray(['completed', 'dead']),
    fc.integer({ min: 1, max: 9 }),
    (all, selected, countMax) => {
      const offsetsIn = (names: string[]): number[] => range(all.length).filter(at => names.includes(all[at] as string))
      const { shard } = queueOf(all.length, offsetsIn(['dead']))
      const progress = { ownerId: 'o', sequence: 1, startOffset: 0, nextOffset: all.length }
      shard.share.store.replayProgress({ ...ID, value: progress } as never)
      for (const [slot, offsets] of Map.groupBy(offsetsIn(['waiting']), offset => 9 - Math.floor(offset / 7))) {
        const fields = (offset: number) => ({
          offset,
          key: offset % 2,
          sinceMs: 9,
          dueMs: 300 * (offset % 3),
          memberHash: 0
        })
        const failure = (offset: number) => ({
          deliveryCount: 1,
          lostCount: offset % 2,
          error: offset % 4 ? null : { message: 'é', stack: '' }
        })
        const records = offsets.map(
          offset => ({ ...fields(offset), ...failure(offset), archiveCause: null }) as InFlightRecord
        )
        const bytes = encodePage(records, { format: 2, bytesMax: 100_000 })
        shard.share.store.replayPage({ ...ID, slot, value: { bytes } } as never)
      }
      const found: [number, string][] = []
      for (let toOffset = 1e9; toOffset > 0;) {
        const query = { outcomes: new Set(selected), span: [0, toOffset], countMax, logStartOffset: 0 } as const
        const { jobs, lowOffset } = selectFinished(shard, ID, query)
        found.unshift(...jobs.map(({ offset, outcome }): [number, string] => [offset, outcome]).reverse())
        toOffset = lowOffset
      }
      expect(found).toEqual(offsetsIn(selected).map(offset => [offset, all[offset]]))
    }
  )
  await fc.assert(property)
})
