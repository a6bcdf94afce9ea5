// A producer with two batches in flight during a promotion.
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { builderOf, initProducerId, produce } from '../../../../../faults/safety/producers.ts'
import { labelOf } from '../../../../../faults/safety/session.ts'
import { holds } from '../../../../kit/violation.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { type Model, partitionIn } from '../model.ts'
import { leaderOf } from './logs.ts'

/** The read-only topic has rejected the first batch. The second arrives after the promotion, and must wait. */
export async function sendSecondBatch(model: Model, cluster: SimCluster, ledger: PartitionLedger): Promise<void> {
  const replica = leaderOf(cluster, ledger)
  const partition = partitionIn(cluster, ledger)
  const { leader } = cluster.partition(partition) ?? {}
  const session = cluster.session()
  const producer = { ...(await initProducerId(session, null)), baseSequence: 1 }
  // Requests in flight do not survive a restart of the leader.
  const isSameLeader = (): boolean => replica?.isClosed === false && cluster.machine(leader ?? -1).life === life
  const life = cluster.machines.get(leader ?? -1)?.life
  if (!replica?.readOnlyMirror || leaderOf(cluster, ledger) !== replica) return session.end('kill')
  while (isSameLeader() && replica.readOnlyMirror !== null) await cluster.sleep(50)
  if (isSameLeader()) {
    const entry = ledger.newEntry(model.random, { outcome: 'committing' })
    const request = { records: builderOf([entry], session.clock.wallMs()).build(producer), transactionalId: null }
    const attempt = (): ReturnType<typeof produce> => produce(session, partition, request, leader)
    // A leader with a new epoch rejects the first attempt in any topic.
    const { error } = await attempt()
      .catch(attempt)
      .catch(() => ({ error: null }))
    holds(error !== 'NONE' || !isSameLeader(), 'REORDERED', () => `${labelOf(ledger)} accepts the second batch first`)
  }
  session.end('kill')
}
