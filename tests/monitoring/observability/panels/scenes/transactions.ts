// Scenes of the dashboard test: a hanging transaction, and a producer that writes after its transaction has ended.
import { beginTransaction } from '@streambus/testkit'
import { transactionScenarios } from '../../../../../tools/drill/transactions.ts'
import type { Scene } from '../scene.ts'
import type { Stage } from '../stage.ts'

const HANGING_MS = 5_000

async function hang({ broker, say }: Stage): Promise<void> {
  const { bootstrap, adminUrl, pid } = broker
  const signal = AbortSignal.timeout(HANGING_MS)
  const drill = transactionScenarios.find(({ name }) => name === 'hanging-transaction')
  await drill?.run({ bootstrap, adminUrl, pid, fill: null, signal, say })
}

async function writeLate({ broker }: Stage): Promise<void> {
  const place = { transactionalId: 'late', topic: 'archive', partitions: [0] }
  const transaction = await beginTransaction(broker.bootstrap, place)
  await transaction.end(true)
  const isTaken = await transaction.write().then(
    () => true,
    () => false
  )
  if (isTaken) throw new Error('a batch of no transaction was taken')
}

export const transactionScenes: readonly Scene[] = [
  { name: 'a transaction that nobody ends', run: hang },
  { name: 'a batch behind the end of its transaction', run: writeLate }
]
