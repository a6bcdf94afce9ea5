// `beginTransaction` against a broker.
import { expect, test } from 'vitest'
import { beginTransaction, startBroker } from '../src/index.ts'

test('a write after the end is rejected, and begins no new transaction', async () => {
  await using broker = await startBroker({ memory: true, topics: ['t'] })
  const transaction = await beginTransaction(broker.bootstrap, { transactionalId: 'late', topic: 't', partitions: [0] })
  await transaction.write()
  await transaction.end(true)
  await expect.poll(() => broker.records('t')).toHaveLength(2)
  await expect(transaction.write()).rejects.toThrow('INVALID_TXN_STATE')
})
