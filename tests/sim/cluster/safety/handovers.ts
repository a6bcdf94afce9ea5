// Planned leader changes under an acks=1 producer, which must lose no acknowledged record. The only fault is a lack
// of disk space on the followers, because a failover may lose such records.
import { KEEP_JOBS_SETTING } from '@streambus/protocol'
import type { PartitionRef } from '../../../faults/safety/session.ts'
import { shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { AcksOneProducer } from '../acks-one-producer.ts'
import type { Context } from './context.ts'

const SEED_CHANCE = 0.25
const FULL_FOLLOWERS_CHANCE = 0.5
/** Longer than a follower with a full disk stays in the ISR. */
const FULL_MS = 4_000
const OPERATIONS = ['controlled shutdown', 'preferred election', 'reassignment'] as const
type Operation = (typeof OPERATIONS)[number]

/** Call it on a healthy cluster. */
export async function checkHandovers({ cluster, oracle, plan, count }: Context): Promise<void> {
  const random = cluster.random.fork('handovers')
  if (cluster.ids.length < 2 || !random.chance(SEED_CHANCE)) return
  const healed = (): Promise<void> => cluster.healed({ isMirrorBusy: true, mayHang: oracle.hasUncleanElection })
  const assignment = [shuffled(random, cluster.ids).slice(0, random.between(2, 3))]
  const configs = { 'min.insync.replicas': String(random.between(1, 2)) }
  const partition = { topic: await cluster.admin.createTopic({ name: 'handover', assignment, configs }), index: 0 }
  await healed()
  const operation = random.pick(OPERATIONS)
  count(`handovers (${operation})`)
  cluster.trace.add(`HANDOVER: ${operation}`)
  const hasFullFollowers =
    operation === 'controlled shutdown' && plan.version === null && random.chance(FULL_FOLLOWERS_CHANCE)
  const freeSpace = hasFullFollowers ? await fillFollowers({ cluster, count }, partition) : []
  const producer = new AcksOneProducer(cluster, partition, plan.delayMsMax)
  await (hasFullFollowers ? cluster.sleep(FULL_MS) : producer.progress())
  await changeLeader({ cluster, random }, partition, operation)
  await producer.stop()
  for (const free of freeSpace) free()
  cluster.start(...cluster.ids)
  await healed()
  const { lost, reordered } = await producer.outcome()
  holds(lost.length === 0, 'HANDOVER', () => `a ${operation} loses the acks=1 records ${lost.join()}`)
  holds(reordered.length === 0, 'HANDOVER', () => `a ${operation} reorders the acks=1 records ${reordered.join()}`)
  await cluster.admin.deleteTopic(partition.topic)
}

/** The followers of a queue stop copying before their disks are completely full. Returns the repairs. */
async function fillFollowers(
  { cluster, count }: Pick<Context, 'cluster' | 'count'>,
  partition: PartitionRef
): Promise<(() => void)[]> {
  count('handovers with full followers')
  await cluster.admin.setConfig(partition.topic, KEEP_JOBS_SETTING, 'true')
  const { leader = -1, replicas = [] } = cluster.partition(partition) ?? {}
  const repairs = replicas.filter(id => id !== leader).map(id => cluster.machine(id).fillDisk('/nothing/'))
  await cluster.sleep(FULL_MS)
  return repairs
}

async function changeLeader(
  { cluster, random }: Pick<Context, 'cluster' | 'random'>,
  partition: PartitionRef,
  operation: Operation
): Promise<void> {
  const { leader = -1, replicas = [] } = cluster.partition(partition) ?? {}
  const followers = replicas.filter(id => id !== leader)
  if (operation === 'controlled shutdown') return cluster.stop('graceful', leader)
  if (operation === 'preferred election') {
    await cluster.admin.reassign(partition, [...followers, leader])
    await cluster.admin.elect(partition)
    return
  }
  const others = shuffled(random, cluster.ids).filter(id => id !== leader)
  await cluster.admin.reassign(partition, others.slice(0, replicas.length))
  // A throttled replica may catch up only after the producer has stopped.
  for (let left = 100; left > 0 && cluster.partition(partition)?.leader === leader; left--) await cluster.sleep(10)
}
