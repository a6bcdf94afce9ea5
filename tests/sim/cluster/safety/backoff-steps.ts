// Changes a partition while a follower's fetcher has lost its fetch session and backs off.
import { type Machine, nameOf } from '../machine.ts'
import type { Scene, Step } from './scene.ts'

/** The change comes halfway through the connection resets, when the backoff has grown to over 100 ms. */
const RESETS = { count: 200, intervalMs: 2 }

export function backoffSteps(scene: Scene): Step[] {
  const { cluster, plan, model, ledger } = scene
  const leader = cluster.partition(ledger)?.leader
  // A fetcher closes when it loses its last partition.
  const sharesFetcher = model.partitions.some(each => each !== ledger && cluster.partition(each)?.leader === leader)
  return [
    [sharesFetcher ? 4 : 0, 'connections', () => removeReplica(scene)],
    [sharesFetcher ? 4 : 0, 'reassign', () => removeReplica(scene)],
    [plan.mayLoseUnflushed ? 3 : 0, null, () => requireFsync(scene)]
  ]
}

async function removeReplica(scene: Scene): Promise<void> {
  const { cluster, operator, topic, ledger } = scene
  const follower = findFollower(scene)
  if (follower === undefined) return
  await duringBackoff(scene, follower, () => {
    const { replicas = [] } = cluster.partition(ledger) ?? {}
    const others = replicas.filter(id => id !== follower.id && cluster.machines.has(id))
    if (others.length > 0) operator.reassign(topic, ledger, others)
  })
}

/** The topic stops using `flush.policy=os` while the follower has records that are not fsynced. */
async function requireFsync(scene: Scene): Promise<void> {
  const { cluster, workload, operator, topic, ledger } = scene
  if (topic.configs['flush.policy'] !== 'os') operator.setFlushPolicy(topic)
  await cluster.sleep(200)
  const follower = findFollower(scene)
  if (follower === undefined || follower.isHanging) return
  cluster.trace.add(`FAULT: the fsyncs of ${nameOf(follower.id)} hang briefly`)
  const endHang = follower.hangSyncs(`${ledger.topic.name}-${ledger.index}/`)
  workload.append(ledger, 1)
  await cluster.sleep(50)
  await duringBackoff(scene, follower, () => operator.setFlushPolicy(topic))
  endHang()
}

/** A running follower in the ISR. */
function findFollower({ cluster, ledger }: Scene): Machine | undefined {
  const { leader, isr = [] } = cluster.partition(ledger) ?? {}
  return [...cluster.machines.values()].find(
    ({ id, isServing, isLeaving, life }) =>
      id !== leader && isr.includes(id) && isServing && !isLeaving && life?.isPaused === false
  )
}

async function duringBackoff({ cluster, ledger, count }: Scene, { id }: Machine, change: () => void): Promise<void> {
  const [follower, leader] = [nameOf(id), nameOf(cluster.partition(ledger)?.leader ?? -1)]
  count('change during a fetch backoff')
  cluster.trace.add(`FAULT: the connections between ${follower} and ${leader} are reset repeatedly`)
  for (let left = RESETS.count; left > 0; left--) {
    for (const connection of cluster.tcp.between(follower, leader)) connection.reset()
    if (left === RESETS.count / 2) change()
    await cluster.sleep(RESETS.intervalMs)
  }
}
