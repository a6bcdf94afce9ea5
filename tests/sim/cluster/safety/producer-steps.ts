// Producers that lose responses or change leaders, and then react as real clients do.
import { PipelinedProducer } from '../../../faults/safety/pipelined-producer.ts'
import { builderOf, initProducerId, produce, TransactionalProducer } from '../../../faults/safety/producers.ts'
import { nameOf } from '../machine.ts'
import { blockLinks } from './network-steps.ts'
import type { Scene, Step } from './scene.ts'

/** Long enough for a failover. */
const ISOLATION_MS = 6_000

export function producerSteps(scene: Scene): Step[] {
  return [
    [2, null, () => scene.workload.tasks.start('a stream of batches', () => writeStream(scene))],
    // This producer identifies topics by name, and so would write to a re-created topic.
    [scene.workload.writesByName ? 5 : 0, 'transactions', () => abortBlindly(scene)],
    [2, 'crashes', () => changeLeaderOfNewProducer(scene)]
  ]
}

/** Writes to two partitions for a while, sometimes with a new producer, and loses some responses. */
async function writeStream(scene: Scene): Promise<void> {
  const { cluster, random, plan, model, workload, ledger } = scene
  const ledgers = [ledger, random.pick([ledger, ...model.partitions])]
  scene.count('streams of batches')
  for (let left = random.between(3, 8); left > 0; left--) {
    if (random.chance(0.3)) workload.replaceProducer()
    for (const each of ledgers) workload.write(each, random.between(1, 5))
    await cluster.sleep(random.between(0, 2 * plan.delayMsMax + plan.diskMsMax))
    if (random.chance(0.3)) workload.loseResponses(random.pick(ledgers))
    await cluster.sleep(random.pick([0, 0, 20, 100]))
  }
  if (random.chance(0.3)) await giveUpBatch(scene)
}

/** KafkaJS gives up a batch whose response is lost, and gives its sequence number to the next one. */
async function giveUpBatch({ cluster, random, oracle, workload, ledger }: Scene): Promise<void> {
  const session = workload.openSession()
  const producer = { ...(await initProducerId(session, null)), baseSequence: 0 }
  for (const timestamp of [session.clock.wallMs() - 1, session.clock.wallMs()]) {
    if (ledger.isAbandoned) break
    const entry = ledger.newEntry(random, null)
    const request = { records: builderOf([entry], timestamp).build(producer), transactionalId: null }
    const result = await produce(session, ledger, request).catch(() => null)
    if (result?.error !== 'NONE' || ledger.mayLackBatches || oracle.faultyId >= 0) continue
    // The leader can tell the batches apart only if its local log has the first.
    const isLocal = cluster.ids.every(id => oracle.historyOf(ledger).stateOf(id).startOffset <= result.baseOffset)
    if (isLocal) ledger.acknowledged([entry], result.baseOffset)
  }
  session.end('kill')
}

/** librdkafka aborts before it has retried its batches, and commits the next transaction with the same epoch. */
async function abortBlindly(scene: Scene): Promise<void> {
  const { cluster, random, plan, has, workload, ledger } = scene
  const session = workload.openSession()
  const size = random.between(1, 3)
  const sizes = Array.from({ length: random.pick([1, 1, 2, 5]) }, () => random.pick([size, size, 1, 3]))
  const lossMs = random.pick([null, null, random.between(0, 3 * plan.delayMsMax + plan.diskMsMax)])
  // With equal timestamps, the leader does not compare the records. It could not tell a late request from a retry.
  const timestamp = lossMs === null ? session.clock.wallMs() : undefined
  const producer = new TransactionalProducer({ ...session, timestamp }, session.name, 1)
  const written = producer.writeAndDisconnect(ledger, sizes, lossMs).then(() => true)
  const isWritten = await Promise.race([written, cluster.sleep(1_500)])
  const { leader = -1 } = cluster.partition(ledger) ?? {}
  // The leader misses the abort marker, and the producer does not learn of the failover.
  const mayFailOver = (has('partitions') || has('crashes')) && cluster.machines.has(leader)
  const isIsolated = isWritten && mayFailOver && lossMs === null && sizes[0] === size
  if (isIsolated) blockLinks(scene, leader, [ISOLATION_MS])
  scene.count('transactions (abort without a response)')
  const ended = written.then(async () => {
    await producer.end('abort')
    await producer.write(ledger, size, leader)
    await producer.end('commit')
    session.end('kill')
  })
  workload.tasks.start('a transaction after an abort', () => ended)
  if (isIsolated) await Promise.race([ended, cluster.sleep(ISOLATION_MS)])
}

/** A new Java producer's first batch is stuck on its way to a leader that stops. The next go to its successor. */
async function changeLeaderOfNewProducer({ cluster, processes, workload, ledger, count }: Scene): Promise<void> {
  const session = workload.openSession()
  const producer = new PipelinedProducer(session, 'java')
  const connecting = producer.init().then(() => session.client.leader(ledger.topic.name, ledger.index))
  const leader = await Promise.race([connecting.catch(() => null), cluster.sleep(500)])
  if (!leader || !cluster.machines.has(leader.nodeId)) return session.end('kill')
  count('a leader change during the first batches')
  cluster.trace.add(`FAULT: the first batch of ${session.name} does not reach ${nameOf(leader.nodeId)}`)
  const link = [session.name, nameOf(leader.nodeId)] as const
  cluster.network.cut(...link)
  cluster.network.cut(link[1], link[0])
  const first = producer.write(ledger, 1)
  workload.tasks.start('the first batches of a producer', async () => {
    for (let left = 40; left > 0 && cluster.partition(ledger)?.leader === leader.nodeId; left--) await cluster.sleep(25)
    await cluster.sleep(50)
    session.client.avoid(leader.connection.address)
    session.client.forget()
    const second = producer.hasFailed(ledger) ? null : producer.write(ledger, 1)
    await cluster.sleep(300)
    cluster.network.restore(...link)
    cluster.network.restore(link[1], link[0])
    await Promise.all([first, second])
    session.end('kill')
  })
  await processes.stop([leader.nodeId], 'graceful')
  processes.start(leader.nodeId)
}
