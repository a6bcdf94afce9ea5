// Checks that a round of balancing evens out the brokers' bytes. The sizes are inflated; see balance-disks.ts.
import type { MetadataImage, PartitionImage } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import type { RunningSubsystems } from '../../parts.ts'
import { isBalanceable, rackCount, stayingIds, visibleTopics } from '../balance-checks.ts'
import { isLarge, LARGE_BYTES, mayLackSpace } from '../balance-disks.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

export function watchSizes({ cluster, local, machine, check, count }: WatchedBroker): void {
  // The balancer plans by size once per round, so the rule needs a round with known sizes and no outside changes.
  let round = { isDisturbed: false, inputs: new Set<string>() }
  let reader: RunningSubsystems['replicaSizes'] | undefined
  intercept(local.balancer, 'tick', tick => {
    if (!local.store.image.balance.isPending) round = { isDisturbed: false, inputs: new Set() }
    if (reader === undefined && machine.running !== null) {
      reader = machine.running.replicaSizes
      intercept(reader, 'of', async (read, brokerId, partitions) => {
        const { image } = local.store
        round.inputs.add(inputsOf(image))
        const sizes = await read(brokerId, partitions)
        round.isDisturbed ||= [...cluster.machines.values()].some(mayLackSpace)
        return partitions.map((partition, at) => {
          const { leader = -1, adding = [] } = image.topicById(partition.topicId)?.partitions[partition.index] ?? {}
          const size = sizes?.[at] ?? null
          round.isDisturbed ||= leader < 0 || (size === null && !adding.includes(brokerId))
          return size !== null && isLarge(partition) ? size + LARGE_BYTES : size
        })
      })
    }
    round.isDisturbed ||= reader === undefined
    tick()
  })
  intercept(local.cluster, 'reassign', (reassign, ...request) => {
    round.isDisturbed = true
    return reassign(...request)
  })
  intercept(local.cluster, 'rebalance', (run, decide) =>
    run(() => {
      const step = decide()
      const { image } = local.store
      round.isDisturbed ||= step?.reassignments.some(({ replicas }) => replicas === null) === true
      const isEnd = image.balance.isPending && step?.state.isPending === false
      if (!isEnd || round.isDisturbed || round.inputs.add(inputsOf(image)).size > 1) return step
      count('rounds with verified sizes')
      const [swap] = usefulSwaps(image)
      check(() => holds(swap === undefined, 'UNBALANCED', () => `a round of balancing ends, although ${swap}`))
      return step
    })
  )
}

/** The topics and their pins. The balancer's own moves do not change this text. */
function inputsOf(image: MetadataImage): string {
  return JSON.stringify(
    Array.from(image.topics(), ({ id, restoreId, partitions }) => [
      id,
      restoreId,
      partitions.map(each => each.isMovable)
    ])
  )
}

/** Describes each exchange of a large and a small replica of one topic that would even out two brokers' bytes. */
function* usefulSwaps(image: MetadataImage): Generator<string, undefined> {
  const largeHosts = [...image.topics()].flatMap(({ id: topicId, partitions }) =>
    partitions.flatMap(({ index, replicas }) => (isLarge({ topicId, index }) ? replicas : []))
  )
  const largeCount = (id: number): number => largeHosts.filter(host => host === id).length
  const canMove = (partition: PartitionImage, from: number, to: number): boolean => {
    const { replicas } = partition
    if (!isBalanceable(image, partition) || !replicas.includes(from) || replicas.includes(to)) return false
    return rackCount(image, replicas.with(replicas.indexOf(from), to)) >= rackCount(image, replicas)
  }
  for (const from of stayingIds(image)) {
    for (const to of stayingIds(image).filter(id => largeCount(from) - largeCount(id) > 1)) {
      for (const { id: topicId, name, partitions } of visibleTopics(image)) {
        const large = partitions.find(each => isLarge({ ...each, topicId }) && canMove(each, from, to))
        const small = partitions.find(each => !isLarge({ ...each, topicId }) && canMove(each, to, from))
        if (large !== undefined && small !== undefined)
          yield `brokers ${from} and ${to} should exchange partitions ${large.index} and ${small.index} of ${name}`
      }
    }
  }
}
