// Checks each decision of the replica balancer: when a round starts and ends, and which moves it starts and cancels.
import type { PartitionImage } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import type { BalanceStep, MetadataRecord, Reassignment } from '../../parts.ts'
import { improvements, isBalancingEnabled, rackCount, stayingIds } from '../balance-checks.ts'
import { mayLackSpace } from '../balance-disks.ts'
import { intercept, isLive, keyOf, SLACK_MS, type WatchedBroker } from './watched-broker.ts'

/** The balancer observes its moves for this long before it doubles the throttle. */
const THROTTLE_WINDOW_MS = 10_000

export function watchBalancer(broker: WatchedBroker): void {
  const { local, check } = broker
  // A round need not cover the topics and assignments that have changed since its last plan.
  let isPlanCurrent = true
  intercept(local.queue, 'run', (run, event, decide, onRejected) => {
    const checkedDecide: typeof decide = () => {
      const decision = decide()
      const { records } = decision
      check(() => checkRoundStart(broker, records))
      const isCreation = event === 'create_topics' || event === 'create_partitions'
      if (isCreation) check(() => checkPlacement(broker, records))
      const balance = records.find(record => record.type === 'balance')
      // Without a plan, or with queued moves, the balancer plans again before it ends the round.
      if (balance !== undefined) isPlanCurrent ||= balance.remaining?.moves !== balance.moves.length
      else if (records.some(({ type }) => isCreation || event === 'reassign' || type.startsWith('topic')))
        isPlanCurrent = false
      return decision
    }
    return run(event, checkedDecide, onRejected)
  })
  intercept(local.cluster, 'rebalance', (run, decide) =>
    run(() => {
      const step = decide()
      if (step !== null) check(() => checkStep(broker, step))
      if (step?.state.isPending === false && isPlanCurrent) check(() => checkRoundEnd(broker))
      return step
    })
  )
}

/** The throttle exceeds the configured rate only while moves run, and at most doubles in each window. */
export function watchThrottle({ local, cluster, check }: WatchedBroker): void {
  let windowStartMs = cluster.nowMs
  intercept(local.cluster, 'rebalance', (run, decide) =>
    run(() => {
      const step = decide()
      if (step === null) return step
      const [before, { moves, throttleFactor }] = [local.store.image.balance, step.state]
      if (before.moves.length === 0) windowStartMs = cluster.nowMs
      const mayDouble = cluster.nowMs + SLACK_MS >= windowStartMs + THROTTLE_WINDOW_MS
      const factorMax = moves.length === 0 ? 1 : before.throttleFactor * (mayDouble ? 2 : 1)
      const what = `the balancer sets its throttle to ${throttleFactor} times the rate; the limit is ${factorMax}`
      check(() => holds(throttleFactor <= factorMax, 'THROTTLE', () => what))
      if (throttleFactor > before.throttleFactor) windowStartMs = cluster.nowMs
      return step
    })
  )
}

/** A new broker starts a round. A restart, a failover or a replaced disk does not. */
function checkRoundStart({ local, model }: WatchedBroker, records: readonly MetadataRecord[]): void {
  const { image } = local.store
  const { isPending } = records.find(record => record.type === 'balance') ?? image.balance
  if (records.some(record => record.type === 'broker' && !image.brokers.has(record.nodeId))) {
    const hasMovable = [...image.topics()].some(({ partitions }) => partitions.some(({ isMovable }) => isMovable))
    holds(isPending || !hasMovable, 'UNBALANCED', () => 'a broker joins, and no round of balancing starts')
  } else if (isPending && !image.balance.isPending)
    holds(model.balance.isRoundRequested, 'NEEDLESS_MOVE', () => 'a round of balancing starts without a cause')
}

/** A new partition avoids the leaving brokers if the others suffice. */
function checkPlacement(broker: WatchedBroker, records: readonly MetadataRecord[]): void {
  const staying = stayingIds(broker.local.store.image)
  if (!staying.some(id => isLive(broker, id))) return
  for (const record of records) {
    if (record.type !== 'partition' || record.partitionEpoch > 0 || record.replicas.length > staying.length) continue
    const avoidsLeaving = record.replicas.every(id => staying.includes(id))
    holds(avoidsLeaving, 'BAD_MOVE', () => `a new partition is on a leaving broker: ${JSON.stringify(record)}`)
  }
}

function checkStep(broker: WatchedBroker, { reassignments, state }: BalanceStep): void {
  const { local, plan } = broker
  const { image } = local.store
  for (const each of reassignments) checkMove(broker, each)
  const running = [...image.topics()].flatMap(({ id: topicId, partitions }) =>
    partitions
      .filter(({ adding = [], removing = [] }) => adding.length + removing.length > 0)
      .map(partition => ({ ...partition, topicId }))
  )
  const own = running.filter(each => image.balance.moves.some(move => keyOf(move) === keyOf(each)))
  for (const partition of own.filter(each => each.isMovable === true && hasLostTarget(broker, each))) {
    const isKept = state.moves.some(move => keyOf(move) === keyOf(partition))
    const isCancelled = reassignments.some(each => keyOf(each) === keyOf(partition))
    holds(!isKept || isCancelled, 'BAD_MOVE', () => 'a move to a leaving or full broker is not cancelled')
  }
  const startedCount = reassignments.filter(({ replicas }) => replicas !== null).length
  if (startedCount > 0) {
    holds(own.length === running.length, 'NEEDLESS_MOVE', () => 'the balancer does not wait for another reassignment')
    const total = running.length + startedCount
    holds(total <= plan.movesMax, 'BAD_MOVE', () => `${total} moves run, and the limit is ${plan.movesMax}`)
  }
}

function checkRoundEnd({ local, count }: WatchedBroker): void {
  const { image } = local.store
  if (!image.balance.isPending) return
  count('verified rounds of balancing')
  const [improvement] = improvements(image)
  holds(improvement === undefined, 'UNBALANCED', () => `a round of balancing ends, although ${improvement}`)
}

function checkMove(broker: WatchedBroker, { topicId, index, replicas: target }: Reassignment): void {
  const { local, model, count } = broker
  const { image } = local.store
  const before = image.topicById(topicId)?.partitions[index] as PartitionImage
  const rule = (condition: boolean, invariant: string, what: string): void =>
    holds(condition, invariant, () => `the balancer ${what}: ${JSON.stringify({ before, target, ...image.balance })}`)
  const { replicas } = before
  const { isPending, leavingIds } = image.balance
  const isDrain = replicas.some(id => leavingIds.includes(id))
  const ledger = model.topics.get(topicId)?.partitions[index]
  const isPinned = before.isMovable !== true || (ledger !== undefined && model.balance.pins.get(ledger) === true)
  count(target === null ? 'cancelled moves' : isDrain ? 'drain moves' : 'balancing moves')
  rule(isDrain || !isPinned, 'PINNED', 'changes an explicit assignment')
  if (target === null) {
    const isLowOnSpace = (before.adding ?? []).some(id => mayLackSpace(broker.cluster.machines.get(id)))
    return rule(isLowOnSpace || hasLostTarget(broker, before), 'BAD_MOVE', 'cancels a move without a cause')
  }

  const areAllLive = [...image.brokers.keys()].every(id => isLive(broker, id))
  rule(areAllLive, 'NEEDLESS_MOVE', 'starts a move while a broker is down')
  if (isDrain) {
    const isExact = replicas.every(id => target.includes(id) === stayingIds(image).includes(id))
    rule(isExact, 'NEEDLESS_MOVE', 'does not replace exactly the replicas on leaving brokers')
  } else rule(isPending && isBalancingEnabled(broker, image), 'NEEDLESS_MOVE', 'is paused, or has no round')
  rule(target.length === replicas.length, 'BAD_MOVE', 'changes the replication factor')
  const adding = target.filter(id => !replicas.includes(id))
  rule(!hasLostTarget(broker, { adding }), 'BAD_MOVE', 'adds a replica to a leaving or full broker')
  const racksMin = Math.min(rackCount(image, replicas), rackCount(image, stayingIds(image)))
  rule(rackCount(image, target) >= racksMin, 'RACKS', 'moves a partition to fewer racks')
}

/** Whether a new replica is on a broker that is full, leaving or unregistered. */
function hasLostTarget({ local }: WatchedBroker, { adding = [] }: Pick<PartitionImage, 'adding'>): boolean {
  const { image } = local.store
  return adding.some(id => !stayingIds(image).includes(id) || image.brokers.get(id)?.isFull === true)
}
