// Picks the partition on which an episode concentrates: one of the model, or one that has a workload's state.
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { labelOf } from '../../../faults/safety/session.ts'
import type { Context } from './context.ts'
import { replicationFactorOf, Setting, type TopicModel } from './model.ts'
import type { Feature } from './plan.ts'
import type { Scene } from './scene.ts'

const STATE_CHANCE = 0.5
/** The features whose events write, delete or reconfigure the partition's records, which only the model tracks. */
const NEEDS_MODEL: readonly Feature[] = [
  'unclean',
  'delete-records',
  'compaction',
  'transactions',
  'consumers',
  'topics',
  'configs',
  'protection',
  'undelete',
  'restore',
  'journal'
]

export function drawFocus(
  { cluster, model, random, has, count }: Context,
  ledger: PartitionLedger,
  stateTopicNames: readonly string[]
): Pick<Scene, 'ledger' | 'topic' | 'has'> {
  const isOnState = stateTopicNames.length > 0 && random.chance(STATE_CHANCE)
  const image = isOnState ? cluster.image.topicByName(random.pick(stateTopicNames)) : undefined
  if (image === undefined) return { ledger, topic: model.topics.get(ledger.topic.id) as TopicModel, has }
  const ref = { name: image.name, id: image.id }
  // The simulator's own producers and checks skip an abandoned partition.
  const partitions = image.partitions.map(({ index }) =>
    Object.assign(new PartitionLedger({ topic: ref, index }, false), { isAbandoned: true })
  )
  const fewestReplicas = Math.min(...image.partitions.map(replicationFactorOf))
  const state = { minIsr: new Setting(null), fewestReplicas, running: new Set<never>(), isDeleted: false }
  const focus = random.pick(partitions)
  count("episodes on a workload's state")
  cluster.trace.add(`FOCUS on ${labelOf(focus)}`)
  return {
    ledger: focus,
    topic: { ref, configs: {}, partitions, ...state },
    has: feature => has(feature) && !NEEDS_MODEL.includes(feature)
  }
}
