import { transactionFindings } from '@streambus/diagnosis'
import { offsetCommitApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import * as fc from 'fast-check'
import { beforeEach, expect, test } from 'vitest'
import type { TransactionView } from '../../../src/cluster-view/broker-view.ts'
import { longTransactions } from '../../../src/cluster-view/lag/transaction-activity.ts'
import { type DataPlane, openDataPlane } from '../../data-plane.ts'
import { GroupClient } from '../../handlers/group-client.ts'

const NO_PRODUCER = -1

let plane: DataPlane
const sequences = new Map<number, number>()
beforeEach(openPlane)

async function openPlane(): Promise<void> {
  plane = await openDataPlane()
  plane.lag.start()
  sequences.clear()
  await plane.createTopic('t')
  new GroupClient(plane).findCoordinator()
  await plane.settle()
}

/** Appends a batch as if the coordinator had verified it. Without a producer, the batch is not transactional. */
async function write(count: number, producerId = 7): Promise<void> {
  const leader = plane.leader('t')
  const builder = new RecordBatchBuilder()
  for (let i = 0; i < count; i++) builder.append({ value: Buffer.from('x'), timestamp: plane.clock.wallMs() })
  const baseSequence = sequences.get(producerId) ?? 0
  sequences.set(producerId, baseSequence + count)
  const { admission } = leader.replica.log.transactionOf(producerId)
  const isPlain = producerId === NO_PRODUCER
  const batch = builder.build(isPlain ? {} : { producerId, producerEpoch: 0, baseSequence, isTransactional: true })
  leader.commitLater(leader.appendFromClient(batch, 11, isPlain ? undefined : admission))
  await plane.settle()
}

async function end(isCommit: boolean, producerId = 7): Promise<void> {
  const leader = plane.leader('t')
  const marker = { producerId, producerEpoch: 0, isCommit, coordinatorEpoch: 0, timestamp: 1 }
  leader.commitLater(leader.appendMarker(marker))
  await plane.settle()
}

async function commit(committedOffset: number): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: null }]
  const topics = [{ name: 't', partitions }]
  plane.inject(offsetCommitApi, 9, { groupId: 'g', generationIdOrMemberEpoch: -1, memberId: '', topics })
  await plane.settle()
}

async function lagAfter(ms: number) {
  plane.clock.advance(ms)
  await plane.settle()
  const found = await plane.lag.groups.one('g')
  const [partition] = found?.partitions ?? []
  return [found?.lag, found?.lagSeconds, found?.status, partition?.isHeldBack]
}

/** Commits ten times, 10 s apart, which fills the commit window. */
async function reads(step: (round: number) => Promise<void>): Promise<void> {
  for (let round = 0; round < 10; round++) {
    await step(round)
    plane.clock.advance(10_000)
  }
}

test('a group that has read every record has no lag, despite trailing markers and aborted records', async () => {
  await reads(async round => {
    await write(1)
    await end(true)
    // Many clients commit the last record's offset + 1, which leaves the transaction marker unread.
    await commit(round * 2 + 1)
  })
  expect(await lagAfter(0)).toEqual([0, 0, 'OK', false])
  await write(1)
  await end(true)
  expect(await lagAfter(1_000)).toEqual([1, 1, 'OK', false])
  await commit(21)
  await write(2)
  await end(false)
  expect(await lagAfter(3_600_000)).toEqual([0, 0, 'OK', false])
  await write(1)
  await end(true)
  expect(await lagAfter(5_000)).toEqual([1, 5, 'OK', false])
  expect(await lagAfter(600_000)).toEqual([1, 605, 'STOP', false])
})

test('a group that waits for an open transaction is not STOP, and lags by the age of that transaction', async () => {
  await reads(async round => {
    await write(1)
    await end(true)
    await commit(round * 2 + 2)
  })
  await write(2)
  expect(await lagAfter(1_200_000)).toEqual([2, 1_200, 'OK', true])
  await end(true)
  expect(await lagAfter(1_000)).toEqual([2, 1_201, 'OK', false])
  expect(await lagAfter(600_000)).toEqual([2, 1_801, 'STOP', false])
})

test('a group that repeats its offset while transactions abort is OK, even just after a new record', async () => {
  await write(1)
  await end(true)
  await reads(async () => {
    await write(3)
    await end(false)
    await commit(2)
    expect(await lagAfter(0)).toEqual([0, 0, 'OK', false])
  })
  await write(1)
  await end(true)
  expect(await lagAfter(2_000)).toEqual([1, 2, 'OK', false])
})

type Step =
  | { readonly do: 'write'; readonly producerId: number; readonly count: number }
  | { readonly do: 'end'; readonly producerId: number; readonly isCommit: boolean }
  | { readonly do: 'commit'; readonly to: number }

const producers = fc.constantFrom(7, 8, 9)
const STEPS: fc.Arbitrary<Step> = fc.oneof(
  fc.record({
    do: fc.constant('write'),
    producerId: fc.oneof(producers, fc.constant(NO_PRODUCER)),
    count: fc.integer({ min: 1, max: 3 })
  }),
  fc.record({ do: fc.constant('end'), producerId: producers, isCommit: fc.boolean() }),
  fc.record({ do: fc.constant('commit'), to: fc.nat(1_000) })
)

test('the lag is the number of records that the group will receive if the open transactions commit', async () => {
  const run = async (steps: readonly Step[]): Promise<void> => {
    await openPlane()
    /** The content of each offset: a readable record, a record of an open transaction, or neither. */
    let log: ('record' | 'nothing' | number)[] = []
    let committed = 0
    await commit(committed)
    for (const step of steps) {
      if (step.do === 'write') {
        const { producerId, count } = step
        await write(count, producerId)
        log.push(...Array(count).fill(producerId === NO_PRODUCER ? 'record' : producerId))
      } else if (step.do === 'end') {
        await end(step.isCommit, step.producerId)
        log = log.map(each => (each !== step.producerId ? each : step.isCommit ? 'record' : 'nothing'))
        log.push('nothing')
      } else await commit((committed = step.to % (log.length + 1)))
      const wanted = log.slice(committed).filter(each => each !== 'nothing').length
      expect((await lagAfter(0))[0]).toBe(wanted)
    }
  }
  await fc.assert(fc.property(fc.array(STEPS, { minLength: 10, maxLength: 40 }), run), { numRuns: 30 })
})

test('records behind a trailing marker are lag, also when no time is left to read the log', async () => {
  await write(1)
  await end(true)
  await commit(1)
  expect(await lagAfter(0)).toEqual([0, 0, 'OK', false])
  await write(5)
  await end(true)
  const query = { group: 'g', topic: 't', partition: 0, committedOffset: 1 }
  const [backlog] = await plane.lag.services.measureBacklogs([query], { withAges: true, budgetMs: 0 })
  expect(backlog?.records).toBeGreaterThanOrEqual(5)
})

test('a transaction blocks a group wrongly only once its producer has stopped writing to it', async () => {
  const [topics, startedMs] = [new Map([['t', new Set([0])]]), plane.clock.wallMs()]
  const open = { transactionalId: 'job', state: 'Ongoing', producerId: 7, partitions: topics, startedMs, timeoutMs: 1 }
  const after = async (seconds: number, producerId: number) => {
    for (let second = 0; second < seconds; second += 10) {
      await write(1, producerId)
      await commit(0)
      await lagAfter(10_000)
    }
    const nowMs = plane.clock.wallMs()
    const transactions = await longTransactions([open as unknown as TransactionView], plane.lag.backlogs, nowMs)
    const [{ isHint, next } = {}] = transactionFindings(transactions, [], nowMs)
    const { reason, isHealthy } = (await plane.lag.groups.one('g')) ?? {}
    return { cause: reason?.cause, isHealthy, isHint, advisesAbort: /abort/i.test(`${next} ${reason?.next}`) }
  }
  expect(await after(1_000, 7)).toEqual({ cause: null, isHealthy: true, isHint: false, advisesAbort: false })
  expect(await after(30, 8)).toMatchObject({ cause: 'consumer-blocked', isHint: true, advisesAbort: true })
})
