import { expect, test } from 'vitest'
import { batchOf, openDataPlane } from '../data-plane.ts'

const PRODUCER = { producerId: 7, producerEpoch: 0 }

function batch(baseSequence: number): Buffer {
  return batchOf(['a'], { ...PRODUCER, baseSequence, isTransactional: true })
}

async function setup() {
  const plane = await openDataPlane({ syncs: 'manual' })
  const sync = async (): Promise<void> => {
    for (let turn = 0; turn < 5; turn++) {
      plane.disk.completeSyncs()
      await new Promise(setImmediate)
    }
  }
  const created = plane.createTopic('t')
  await sync()
  await created
  const leader = plane.leader('t')
  const end = (isCommit: boolean) => {
    const marker = { ...PRODUCER, isCommit, coordinatorEpoch: 0, timestamp: 1 }
    const appended = leader.appendMarker(marker)
    leader.commitLater(appended)
  }
  const begin = (baseSequence = 0, admission = leader.replica.log.transactionOf(7).admission) =>
    leader.commitLater(leader.appendFromClient(batch(baseSequence), 11, admission))
  return { sync, leader, replica: leader.replica, end, begin }
}

test('records of a transaction are stable once its marker is committed, not when it is written', async () => {
  const { sync, replica, end, begin } = await setup()
  begin()
  await sync()
  expect([replica.highWatermark, replica.lastStableOffset]).toEqual([1, 0])
  end(true)
  expect([replica.highWatermark, replica.lastStableOffset]).toEqual([1, 0])
  await sync()
  expect([replica.highWatermark, replica.lastStableOffset]).toEqual([2, 2])
})

test('a transaction begins only with a verification that no marker has invalidated', async () => {
  const { leader, end, begin } = await setup()
  expect(() => leader.appendFromClient(batch(0), 11)).toThrow('no transaction open')
  const { admission } = leader.replica.log.transactionOf(7)
  end(false)
  expect(() => begin(0, admission)).toThrow('no transaction open')
  begin()
  // The transaction is open now, so later batches need no verification.
  leader.appendFromClient(batch(1), 11)
  expect(leader.replica.log.logEndOffset).toBe(3)
})
