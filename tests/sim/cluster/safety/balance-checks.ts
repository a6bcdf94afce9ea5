// Defines a balanced cluster without the planner's code: no single move would improve it, and the balancer is idle.
import { labelOf } from '../../../faults/safety/session.ts'
import type { MetadataImage, PartitionImage, TopicImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import { BALANCING_VERSION } from '../parts.ts'
import type { Context } from './context.ts'

export const BALANCE_SWITCH = 'auto.replica.rebalance.enable'

/** By default, balancing is on in a new cluster and off in an upgraded one. */
export function isBalancingEnabled({ plan }: Context, image: MetadataImage): boolean {
  const value = image.configsOf('broker', '').get(BALANCE_SWITCH) ?? String(plan.version === null)
  return value === 'true' && image.protocolVersion >= BALANCING_VERSION
}

/** The registered brokers that are not marked as leaving. */
export function stayingIds({ brokers, balance }: MetadataImage): number[] {
  return [...brokers.keys()].filter(id => !balance.leavingIds.includes(id))
}

export function rackCount({ brokers }: MetadataImage, ids: readonly number[]): number {
  return new Set(ids.map(id => brokers.get(id)?.rack ?? id)).size
}

/** The balancer does not move a topic that is being restored. */
export function visibleTopics(image: MetadataImage): TopicImage[] {
  return [...image.topics()].filter(({ restoreId }) => restoreId === undefined)
}

/** Whether a round may move the partition: it is not pinned, and has no replica on a leaving broker. */
export function isBalanceable(image: MetadataImage, { isMovable, replicas }: PartitionImage): boolean {
  return isMovable === true && replicas.every(id => stayingIds(image).includes(id))
}

/** Describes the work that the balancer has left. Null if it has none, or only a paused round. */
export function balanceProblem(context: Context): string | null {
  const { image } = context.cluster
  const { moves, isPending, leavingIds } = image.balance
  if (moves.length > 0) return 'a move of the balancer does not complete'
  if (isPending && isBalancingEnabled(context, image)) return 'a round of balancing does not end'
  const needsDrain = ({ replicas }: PartitionImage): boolean =>
    replicas.some(id => leavingIds.includes(id)) && replicas.length <= stayingIds(image).length
  const topic = visibleTopics(image).find(({ partitions }) => partitions.some(needsDrain))
  return topic === undefined ? null : `${topic.name} keeps a replica on a leaving broker`
}

/** Checks that exactly the explicit assignments are pinned, whatever elections, snapshots and restarts came since. */
export function checkPins({ cluster, model }: Context): void {
  for (const [ledger, isPinned] of model.balance.pins) {
    const partition = cluster.partition(ledger)
    const isExpected = partition === undefined || isPinned !== (partition.isMovable === true)
    holds(isExpected, 'PINNED', () => `${labelOf(ledger)} is ${isPinned ? 'not ' : 'needlessly '}pinned`)
  }
}

/** Describes each move of one replica or preferred leader that would improve the balance. */
export function* improvements(image: MetadataImage): Generator<string, undefined> {
  const staying = stayingIds(image)
  const all = [...image.topics()].flatMap(({ partitions }) => partitions)
  for (const topic of visibleTopics(image)) {
    /** Whether a move between the brokers evens out the topic, or evens out the totals at no cost to the topic. */
    const evensOut = (from: number, to: number, idsOf: (partition: PartitionImage) => readonly number[]): boolean => {
      const gapIn = (partitions: readonly PartitionImage[]): number =>
        partitions.flatMap(idsOf).reduce((gap, id) => gap + Number(id === from) - Number(id === to), 0)
      return gapIn(topic.partitions) > 1 || (gapIn(topic.partitions) === 1 && gapIn(all) > 1)
    }
    for (const { index, replicas } of topic.partitions.filter(each => isBalanceable(image, each))) {
      const label = labelOf({ topic, index })
      for (const [at, from] of replicas.entries()) {
        if (evensOut(replicas[0] as number, from, each => each.replicas.slice(0, 1)))
          yield `broker ${from} should be the preferred leader of ${label}`
        for (const to of staying.filter(id => !replicas.includes(id))) {
          const rackGain = rackCount(image, replicas.with(at, to)) - rackCount(image, replicas)
          if (rackGain > 0 || (rackGain === 0 && evensOut(from, to, each => each.replicas)))
            yield `${label} should move from broker ${from} to ${to}`
        }
      }
    }
  }
}
