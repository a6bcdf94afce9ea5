// Counts offline, under-replicated and under-min-ISR partitions from the metadata, for this broker and for the cluster.
import type { PartitionImage, TopicImage } from '../metadata/image.ts'
import { effectiveMinInSync, type MinInSyncSetting } from '../metadata/min-in-sync.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { PartitionHealth, ReplicaCounts } from './broker-view.ts'

export interface ReportingBroker {
  readonly nodeId: number
  readonly isController: boolean
  /**
   * The brokers whose process has exited. Set only while no active controller is known, because the metadata then keeps
   * listing them as leaders. Brokers that merely time out do not count: this broker may be the isolated one.
   */
  readonly exitedWithoutController?: ReadonlySet<number> | null
}

/** This broker's contribution to the cluster-wide partition counts. */
export function countReplicas(
  topics: Iterable<TopicImage>,
  partitions: ReplicaManager,
  observer: ReportingBroker
): ReplicaCounts {
  const steps = replicaCountSteps(topics, partitions, observer)
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value
}

/** `countReplicas` with a step for each topic. */
export function* replicaCountSteps(
  topics: Iterable<TopicImage>,
  partitions: ReplicaManager,
  observer: ReportingBroker
): Generator<void, ReplicaCounts> {
  const { nodeId, isController, exitedWithoutController = null } = observer
  const isOffline = offlinePredicate(partitions, observer)
  const countsOthers = isController || exitedWithoutController !== null
  // Offline replicas are counted separately.
  const corrupt = [...partitions.corruptPartitions()].filter(({ replica }) => replica?.corruption != null).length
  const leaderCounts = { led: 0, offline: 0, underReplicated: 0, underMinIsr: 0, atMinIsr: 0 }
  const counts = {
    ...leaderCounts,
    preferred: 0,
    preferredLed: 0,
    behind: 0,
    corrupt,
    laggingBrokers: new Set<number>()
  }
  for (const topic of topics) {
    for (const state of topic.partitions) {
      const { index, leader, replicas, isr } = state
      const isLeader = leader === nodeId
      if ((isLeader || countsOthers) && isOffline(topic, state)) counts.offline++
      if (replicas[0] === nodeId) {
        counts.preferred++
        if (isLeader) counts.preferredLed++
      }
      if (leader >= 0 && !isLeader && replicas.includes(nodeId) && !isr.includes(nodeId)) counts.behind++
      if (leader >= 0 && isr.length < replicas.length) {
        for (const id of replicas) if (!isr.includes(id) && !state.adding?.includes(id)) counts.laggingBrokers.add(id)
      }
      if (!isLeader) continue
      const partition = partitions.find(topic.name, index)
      if (partition !== undefined) counts.led++
      if (isr.length < replicas.length) counts.underReplicated++
      const minIsr = partition === undefined ? 1 : effectiveMinInSync(partition.settings.minInsyncReplicas, state)
      if (isr.length < minIsr) counts.underMinIsr++
      else if (isr.length === minIsr && replicas.length > 1) counts.atMinIsr++
    }
    yield
  }
  return counts
}

/** Counts the cluster's partitions by health. An offline partition counts only in `total` and `offline`. */
export function countPartitions(
  topics: Iterable<TopicImage>,
  partitions: ReplicaManager,
  observer: ReportingBroker & { readonly minInSyncOf: (topic: TopicImage) => MinInSyncSetting }
): PartitionHealth {
  const isOffline = offlinePredicate(partitions, observer)
  const counts = { total: 0, offline: 0, underMinIsr: 0, underReplicated: 0 }
  for (const topic of topics) {
    counts.total += topic.partitions.length
    let setting: MinInSyncSetting | undefined
    for (const state of topic.partitions) {
      if (isOffline(topic, state)) counts.offline++
      else if (state.isr.length < state.replicas.length) {
        counts.underReplicated++
        if (setting === undefined) setting = observer.minInSyncOf(topic)
        if (state.isr.length < effectiveMinInSync(setting, state)) counts.underMinIsr++
      }
    }
  }
  return counts
}

function offlinePredicate(
  partitions: ReplicaManager,
  { nodeId, exitedWithoutController }: ReportingBroker
): (topic: TopicImage, partition: PartitionImage) => boolean {
  const offlineLogs = new Set([...partitions.offline()].map(({ topic, index }) => `${topic}-${index}`))
  return ({ name }, { index, leader }) =>
    leader === nodeId
      ? offlineLogs.has(`${name}-${index}`)
      : leader === -1 || exitedWithoutController?.has(leader) === true
}
