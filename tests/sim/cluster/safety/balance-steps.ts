// The steps of the feature `balance`: they give the balancer work, and disturb the moves that it starts.
import { shuffled } from '../../kit/random.ts'
import { holds } from '../../kit/violation.ts'
import { clusterLeave } from '../parts.ts'
import { balanceProblem } from './balance-checks.ts'
import type { DiskFaults } from './disk-fault.ts'
import { drawVictim, type Scene, type Step } from './scene.ts'

/** Longer than the time for which all brokers must be live before a round of balancing starts. */
const ROUND_START_MS = 14_000
/** Enough for a broker to run out of disk space three times. */
const REFILLS_MS = 40_000
const JOIN_MS = 3_000
const POLL_MS = 10
const INTERVAL_SETTING = 'replica.rebalance.interval.ms'
/** On a healthy network, `cluster leave` notices a broker's registration within this time. */
const NOTICE_MS = 1_000

export function balanceSteps(scene: Scene, disks: DiskFaults): Step[] {
  const { random, operator, topic } = scene
  return [
    [4, 'balance', () => disturbMove(scene, disks)],
    [3, 'balance', () => limitTarget(scene, disks)],
    [1, 'balance', () => join(scene)],
    [1, 'balance', () => longOutage(scene)],
    [1, 'balance', () => operator.setBalancing(random.chance(0.5))],
    [1, 'balance', () => operator.unpin(random.pick([topic, topic, null]))],
    [2, 'balance', () => operator.assignTopic(topic)],
    [2, 'balance', () => restartDuringDrain(scene, disks)],
    [1, 'balance', () => operator.cancelDrains()],
    [1, 'balance', () => operator.leave(drawVictim(scene))]
  ]
}

/** Resolves with false if `isDone` is still false after `timeoutMs`, which another fault may cause. */
async function waitFor({ cluster }: Scene, timeoutMs: number, isDone: () => boolean): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < timeoutMs && !isDone(); waitedMs += POLL_MS) await cluster.sleep(POLL_MS)
  return isDone()
}

/** Waits for the new broker, so that disk faults and other placements can overlap with the moves to it. */
async function join(scene: Scene): Promise<void> {
  const { cluster, operator } = scene
  if (operator.join() === null) return
  const hasJoined = (): boolean => cluster.healthProblem({ isExempt: () => true }) === null
  if (await waitFor(scene, JOIN_MS, hasJoined)) operator.isChangingMembers = false
}

/** A broker is down for so long that a pending round would otherwise start. */
async function longOutage(scene: Scene): Promise<void> {
  const { cluster, processes } = scene
  const id = drawVictim(scene)
  await processes.stop([id])
  await cluster.sleep(cluster.image.balance.isPending ? ROUND_START_MS : JOIN_MS)
  processes.start(id)
}

/** Causes a move, and injects a fault or an admin operation while it runs. */
async function disturbMove(scene: Scene, disks: DiskFaults): Promise<void> {
  const { cluster, random, model, processes, operator, workload, count } = scene
  if (random.chance(0.7)) disks.endPressure()
  cluster.reconnect()
  processes.start(...cluster.ids)
  for (const ledger of model.partitions) workload.append(ledger, random.between(0, 3))
  if (!cluster.image.balance.isPending && random.chance(0.7)) await join(scene)
  if (balanceProblem(scene) === null) operator.drain(drawVictim(scene))
  await waitFor(scene, JOIN_MS, () => operator.tasks.problem() === null)
  await waitFor(scene, ROUND_START_MS, () => cluster.image.balance.moves.length > 0 || balanceProblem(scene) === null)
  const [move] = cluster.image.balance.moves
  const topic = model.topics.get(move?.topicId ?? '')
  const ledger = topic?.partitions[move?.index ?? -1]
  if (topic === undefined || ledger === undefined) return
  const { leader = -1, adding: [target = leader] = [] } = cluster.partition(ledger) ?? {}
  if (!cluster.machines.has(target)) return
  count('disturbed moves')
  workload.write(ledger, 2)
  await random.pick<() => Promise<void> | void>([
    () => processes.stop([cluster.controllerId ?? leader]),
    () => processes.stop([random.pick([leader, target])]),
    () => disks.addPressure('full disk', target),
    () => operator.drain(target),
    () => operator.reassign(topic, ledger),
    // The balancer may have planned a move of this partition that it has not started yet.
    () => operator.reassign(topic, random.pick(topic.partitions)),
    () => operator.createTopic(),
    () => operator.setBalancing(false),
    () => join(scene)
  ])()
  await cluster.sleep(random.pick([0, 1_000]))
}

/** A broker with little disk space joins, or is to take over replicas from a leaving broker. */
async function limitTarget(scene: Scene, disks: DiskFaults): Promise<void> {
  const { cluster, random, model, processes, operator, workload } = scene
  const { isPending, leavingIds, moves } = cluster.image.balance
  // A decision that is under way has read the disk's former space.
  if (isPending || leavingIds.length + moves.length > 0 || operator.tasks.problem() !== null) return
  cluster.reconnect()
  processes.start(...cluster.ids)
  for (const ledger of model.partitions) workload.append(ledger, 1)
  const [target = -1, leaving] = shuffled(random, cluster.ids)
  const joinedId = leaving === undefined || random.chance(0.6) ? operator.join() : null
  disks.addPressure(random.pick(['small disk', 'small disk', 'disk quota', 'full disk']), joinedId ?? target)
  if (joinedId === null && leaving !== undefined) operator.drain(leaving)
  await cluster.sleep(JOIN_MS)
  const isSettled = (): boolean => cluster.image.balance.lowSpaceIds !== undefined || balanceProblem(scene) === null
  await waitFor(scene, ROUND_START_MS + REFILLS_MS, isSettled)
}

/**
 * Runs `cluster leave --unclean` for one or two brokers of a healthy cluster, and restarts the first during the drain.
 * No partition was offline when the command began, so the oracle allows no unclean election.
 */
async function restartDuringDrain(scene: Scene, disks: DiskFaults): Promise<void> {
  const { cluster, random, plan, processes, operator, topic, ledger, count } = scene
  if (cluster.ids.some(id => cluster.machine(id).isLeaving)) return
  if (cluster.ids.length < 3 || plan.version !== null || disks.troubled.some(id => id >= 0)) return
  cluster.reconnect()
  processes.start(...cluster.ids)
  const ids = shuffled(random, cluster.ids).slice(0, random.pick([1, 2, 2]))
  const id = ids[0] as number
  // With a single replica, the partition is offline during the restart.
  if (random.chance(0.4)) operator.reassign(topic, ledger, [id])
  const isIdle = (): boolean => (operator.tasks.problem() ?? cluster.healthProblem({ isBusy: true })) === null
  if (!(await waitFor(scene, JOIN_MS, isIdle)) || cluster.image.balance.leavingIds.length > 0) return
  // Suspends the moves, because a real drain takes much longer than a restart.
  await cluster.admin.setConfig(null, INTERVAL_SETTING, '60000')
  const isRegistered = (): boolean => cluster.image.brokers.has(id)
  let rejoinedMs = Number.POSITIVE_INFINITY
  cluster.trace.add(`OPERATOR: leave --unclean ${ids.join()}`)
  operator.isChangingMembers = true
  for (const each of ids) cluster.machine(each).isLeaving = true
  const options = { unclean: true, restartWait: random.pick([0, 0, 0, 10_000]) }
  const command = cluster.runCommand(clusterLeave, [ids.join()], options).then(hasLeft => {
    const isMissed = hasLeft && isRegistered() && cluster.nowMs > rejoinedMs + NOTICE_MS
    holds(!isMissed, 'REJOINED', () => `cluster leave succeeds, although broker ${id} has joined again`)
  })
  if (await waitFor(scene, JOIN_MS, () => cluster.image.balance.leavingIds.includes(id))) {
    count('restart during a drain')
    await cluster.stop('kill', id)
    const isRemoved = await waitFor(scene, random.pick([0, JOIN_MS, JOIN_MS]), () => !isRegistered())
    if (isRemoved) await cluster.sleep(random.pick([0, NOTICE_MS, NOTICE_MS]))
    cluster.start(id)
    if (isRemoved && (await waitFor(scene, JOIN_MS, isRegistered))) rejoinedMs = cluster.nowMs
  }
  operator.tasks.start(`leave ${ids.join()}`, async () => {
    await cluster.admin.setConfig(null, INTERVAL_SETTING, null)
    await command
    for (const each of ids.toReversed()) while (!(await cluster.leave(each))) await cluster.sleep(1_000)
  })
}
