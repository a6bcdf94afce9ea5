import { Log, LogCorrupt } from '@streambus/storage-log'
import { afterEach, expect, test, vi } from 'vitest'
import { GroupShard, MarkerWriter, PendingOffsets, TransactionShard, Watermark } from '../broker-parts.ts'
import { simulateTransactions } from './simulate-transactions.ts'
import type { TransactionBroker } from './transaction-broker.ts'

// Plants bugs, to prove that the simulation's checks detect them.

const SEEDS_MAX = 30

afterEach(() => vi.restoreAllMocks())

async function expectFound(prepare?: (broker: TransactionBroker) => void): Promise<void> {
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const violation = await simulateTransactions(seed, prepare).then(
      found => found.violation,
      // The bug also counts as detected if recovery finds that durable records are missing.
      error => (error instanceof LogCorrupt ? { invariant: 'R1' } : Promise.reject(error))
    )
    if (violation === null) continue
    expect(violation.invariant).toMatch(/^(R\d|order)/)
    return
  }
  expect.unreachable(`not found in ${SEEDS_MAX} seeds`)
}

test('a decision that a power cut takes after it was answered', async () => {
  await expectFound(({ disk }) => void disk.lieAboutSyncs('.journal'))
})

test('readers of committed records who see what is undecided', async () => {
  vi.spyOn(Watermark.prototype, 'lastStableOffset').mockImplementation(function (this: Watermark) {
    return this.highWatermark
  })
  await expectFound()
})

test('readers who are not told what was aborted', async () => {
  vi.spyOn(Log.prototype, 'abortedTransactions').mockReturnValue([])
  await expectFound()
})

test('a new instance that does not fence the one before', async () => {
  const { init } = TransactionShard.prototype
  vi.spyOn(TransactionShard.prototype, 'init').mockImplementation(function (
    this: TransactionShard,
    id,
    request,
    nowMs
  ) {
    const present = this.find(id)
    if (present === undefined) return init.call(this, id, request, nowMs)
    return { records: [], response: { producerId: present.producerId, producerEpoch: present.producerEpoch } }
  })
  await expectFound()
})

test('a coordinator that forgets at its start what it has decided', async () => {
  const { loaded } = TransactionShard.prototype
  vi.spyOn(TransactionShard.prototype, 'loaded').mockImplementation(function (this: TransactionShard) {
    const write = vi.spyOn(MarkerWriter.prototype, 'write').mockReturnValue(new Promise(() => {}))
    loaded.call(this)
    write.mockRestore()
  })
  await expectFound()
})

test('a partition that is never told how the transaction has ended', async () => {
  const { write } = MarkerWriter.prototype
  vi.spyOn(MarkerWriter.prototype, 'write').mockImplementation(function (this: MarkerWriter, transaction, epoch) {
    const partitions = new Map(
      [...transaction.partitions].map(([topic, ids]) => [topic, new Set([...ids].slice(0, 2))])
    )
    return write.call(this, { ...transaction, partitions }, epoch)
  })
  await expectFound()
})

test('an abort that is told as a commit', async () => {
  const { write } = MarkerWriter.prototype
  vi.spyOn(MarkerWriter.prototype, 'write').mockImplementation(function (this: MarkerWriter, transaction, epoch) {
    return write.call(this, { ...transaction, state: 'PrepareCommit' }, epoch)
  })
  await expectFound()
})

test('a producer that keeps its epoch from one transaction to the next', async () => {
  vi.spyOn(TransactionShard.prototype, 'endWithEpoch').mockImplementation(function (
    this: TransactionShard,
    id,
    producer,
    { isCommit, nowMs }
  ) {
    const { response, ...decision } = this.end(id, producer, isCommit, nowMs)
    return { ...decision, response: response === 'ended' ? producer : response }
  })
  await expectFound()
})

test('partitions that join a transaction in memory only', async () => {
  const { add } = TransactionShard.prototype
  vi.spyOn(TransactionShard.prototype, 'add').mockImplementation(function (this: TransactionShard, ...request) {
    const decision = add.apply(this, request)
    const known = this.find(request[0])
    if (known?.state !== 'Ongoing') return decision
    for (const record of decision.records) this.replay(record)
    return { ...decision, records: [] }
  })
  await expectFound()
})

test('offsets that take effect before their transaction is committed', async () => {
  const { replay } = GroupShard.prototype
  vi.spyOn(GroupShard.prototype, 'replay').mockImplementation(function (this: GroupShard, record, writtenMs) {
    replay.call(this, record, writtenMs, -1)
  })
  await expectFound()
})

test('offsets of an aborted transaction that take effect', async () => {
  const { end } = PendingOffsets.prototype
  vi.spyOn(PendingOffsets.prototype, 'end').mockImplementation(function (this: PendingOffsets, producerId) {
    return end.call(this, producerId, true)
  })
  await expectFound()
})

test('offsets that are forgotten when their transaction is committed', async () => {
  vi.spyOn(PendingOffsets.prototype, 'end').mockReturnValue([])
  await expectFound()
})

test('a transaction that nobody ends when its producer is gone', async () => {
  const { loaded } = TransactionShard.prototype
  vi.spyOn(TransactionShard.prototype, 'loaded').mockImplementation(function (this: TransactionShard) {
    for (const { transactionalId, startedMs, ...rest } of this.transactions()) {
      this.replay({ transactionalId, transaction: { ...rest, transactionalId, startedMs: startedMs + 3_600_000 } })
    }
    loaded.call(this)
  })
  await expectFound()
})
