// The feature `wide`: a topic with many partitions is created, rolls all its segments at once, and is deleted. A
// producer of another topic must not notice, and a failover must not wait for that work.

import { RecordBatchBuilder } from '@streambus/protocol/records'
import { produce } from '../../../faults/safety/producers.ts'
import { type PartitionRef, retrying } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { failOverDuringChange } from '../slow-change.ts'
import type { Context } from './context.ts'
import type { Processes } from './processes.ts'

/** To keep a seed short, each partition stands for 200 on a disk whose fsyncs take 3 ms. */
const WIDE = { name: 'wide', partitions: 12, fsyncMs: 600 }
/** A segment has space for one record. */
const SEGMENT = { bytes: 1_024, valueBytes: 600 }
/** Covers the client's backoff after a failover, and a few round trips. */
const WRITE_MS_MAX = 500
const WRITE_PAUSE_MS = 150

/** Call it on a healthy cluster. */
export async function checkRoutineWork(context: Context, processes: Processes): Promise<void> {
  const { cluster, oracle, random, count } = context
  count('wide topics')
  // The leader is not the controller, so that its failover needs no Raft election.
  const ids = cluster.ids.toSorted((a, b) => Number(a === cluster.controllerId) - Number(b === cluster.controllerId))
  const replicas = ids.slice(-3)
  const configs = { 'min.insync.replicas': '1', 'segment.bytes': String(SEGMENT.bytes) }
  const bystander = await cluster.admin.createTopic({
    name: 'bystander',
    assignment: [replicas],
    configs: { 'min.insync.replicas': '1' }
  })
  await cluster.healed({ mayHang: oracle.hasUncleanElection })
  const watcher = new Watcher(context, processes, { topic: bystander, index: 0 })
  const failover = cluster.voterIds.length < 3 ? null : random.pick(['creation', 'deletion'] as const)
  const assignment = Array.from({ length: WIDE.partitions }, () => replicas)
  const create = () => cluster.admin.createTopic({ name: WIDE.name, assignment, configs })
  const topic = await watcher.during('the creation', create, failover === 'creation')
  const writeAll = () =>
    Promise.all(assignment.map((_, index) => cluster.produce({ topic, index }, ['x'.repeat(SEGMENT.valueBytes)])))
  await writeAll()
  await watcher.during('the segment rolls', writeAll, false)
  const { leader = -1 } = cluster.partition({ topic, index: WIDE.partitions - 1 }) ?? {}
  if (failover !== null && leader >= 0 && leader !== cluster.controllerId && random.chance(0.5)) {
    count('failover during a change of settings')
    await failOverDuringChange(cluster, topic, leader)
    processes.start(leader)
    await cluster.healed({ mayHang: oracle.hasUncleanElection })
  }
  await watcher.during('the deletion', () => cluster.admin.deleteTopic(topic), failover === 'deletion')
  await cluster.admin.deleteTopic(bystander)
}

/** Writes to one partition, and judges the cluster by what that producer sees. */
class Watcher {
  readonly #context: Context
  readonly #processes: Processes
  readonly #partition: PartitionRef
  readonly #session: ReturnType<Context['cluster']['session']>

  constructor(context: Context, processes: Processes, partition: PartitionRef) {
    this.#context = context
    this.#processes = processes
    this.#partition = partition
    this.#session = context.cluster.session()
  }

  /** Runs `work` while the wide topic's fsyncs are slow. With `hasFailover`, the partition's leader is killed. */
  async during<T>(what: string, work: () => Promise<T>, hasFailover: boolean): Promise<T> {
    const { cluster, oracle, plan } = this.#context
    await this.#write()
    cluster.trace.add(`WIDE: ${what}`)
    const machines = [...cluster.machines.values()]
    for (const { disk } of machines) disk.slowFiles = { path: `/${WIDE.name}-`, fsyncMs: WIDE.fsyncMs }
    let isDone = false
    const result = work().finally(() => (isDone = true))
    const { leader = -1 } = cluster.partition(this.#partition) ?? {}
    const victims = hasFailover && leader !== cluster.controllerId ? [leader] : []
    await cluster.sleep(4 * (plan.delayMsMax + plan.diskMsMax))
    await this.#processes.stop(victims, 'kill')
    const limitMs = WRITE_MS_MAX + 8 * (plan.delayMsMax + plan.diskMsMax)
    do {
      const sentMs = cluster.nowMs
      await this.#write()
      const tookMs = cluster.nowMs - sentMs
      holds(tookMs <= limitMs, 'STALLED', () => `during ${what} of a wide topic, a write to another takes ${tookMs} ms`)
      await cluster.sleep(WRITE_PAUSE_MS)
    } while (!isDone)
    for (const { disk } of machines) disk.slowFiles = null
    this.#processes.start(...victims)
    await cluster.healed({ mayHang: oracle.hasUncleanElection })
    return result
  }

  async #write(): Promise<void> {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.from('x'), timestamp: this.#session.clock.wallMs() })
    const batch = { records: builder.build(), transactionalId: null }
    const { error } = await retrying(this.#session, () => produce(this.#session, this.#partition, batch))
    holds(error === 'NONE', 'REJECTED', () => `a batch is rejected with ${error}`)
  }
}
