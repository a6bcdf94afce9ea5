// The records that the secondary cluster must keep although its source no longer has them.
import { DELETION_PROTECTION } from '@streambus/protocol'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { IdempotentProducer } from '../../../../../faults/safety/producers.ts'
import type { ReadRecord } from '../../../../../faults/safety/read-replica.ts'
import { labelOf, type PartitionRef } from '../../../../../faults/safety/session.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { deleteRecords } from '../events.ts'
import { type Model, partitionIn } from '../model.ts'
import { control } from '../operator.ts'
import { leaderOf } from './logs.ts'

/** Long enough for an unprotected copy to follow the source's log start, also on a standby. */
const DELETION_MS = 3_000

/** A copy with deletion protection must not follow DeleteRecords at the source. */
export async function deleteWhileProtected(model: Model): Promise<void> {
  const { primary, secondary, sim } = model
  const ledger = model.topics[1]?.ledgers[0] as PartitionLedger
  const session = primary.session()
  model.count('protected copies')
  await secondary.admin.setConfig(ledger.topic, DELETION_PROTECTION, 'true')
  await new IdempotentProducer(session, ledger).write(2)
  await sim.caughtUp(ledger.topic.name, secondary)
  const records = ledger.required()
  await deleteRecords(model, ledger, ledger.endOffset)
  await secondary.sleep(DELETION_MS)
  await expectKept(model, ledger, records)
  await secondary.admin.setConfig(ledger.topic, DELETION_PROTECTION, 'false')
  session.end('kill')
}

/** Copies a topic again. The saved topic must have the records that the former copy has served. */
export async function recopy(model: Model, name: string): Promise<void> {
  const copy = partitionIn(model.secondary, { topic: { name, id: '' }, index: 0 })
  // Until the topic is saved, compaction may remove the other records.
  const latest = new Map((await recordsOf(model.secondary, copy)).map(record => [record.key, record]))
  const records = [...latest.values()].filter(({ value }) => value !== null)
  await control(model, 'recopy', [name])
  const savedName = `${name.slice(0, 230)}-saved-${Buffer.from(copy.topic.id, 'base64url').toString('hex', 0, 4)}`
  await expectKept(model, { topic: { name: savedName, id: '' }, index: 0 }, records)
}

function expectKept(model: Model, partition: PartitionRef, records: readonly ReadRecord[]): Promise<void> {
  return model.eventually('COPY_DELETED', async () => {
    const ids = new Set((await recordsOf(model.secondary, partition)).map(({ id }) => id))
    const lost = records.find(({ id }) => !ids.has(id))
    return lost === undefined ? null : `${labelOf(partition)} lacks offset ${lost.offset}`
  })
}

/** Empty while the partition has no leader. */
async function recordsOf(cluster: SimCluster, partition: PartitionRef): Promise<readonly ReadRecord[]> {
  return leaderOf(cluster, partition) ? (await cluster.read(partitionIn(cluster, partition))).records : []
}
