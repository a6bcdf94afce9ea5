// Runs a topic restore: creates hidden topics, fills them, restores their groups, and publishes them together.
import { check, setConfigs } from '@streambus/client'
import { endTopicRestoreApi, restoreGroupOffsetsApi, restoreQueueStateApi } from '@streambus/protocol'
import { BrokerError, type Connection } from '@streambus/wire-client'
import type { OnBytes } from '../host.ts'
import { mapConcurrently } from '../network/copier.ts'
import { PartitionUpload } from './partition-upload.ts'
import { beginRestore, type TopicPlan } from './plan.ts'
import type { HiddenTopic, TargetCluster } from './target-cluster.ts'

/** How many partitions are sent at once. Large ones are limited by memory, and small ones by latency. */
const CONCURRENCY = { large: 4, small: 32 }
const SMALL_LOG_BYTES = 4 * 1024 * 1024
/** Keeps a request's records within one batch of `__consumer_offsets`. */
const OFFSETS_PER_REQUEST = 200

interface TopicRestore extends TopicPlan, HiddenTopic {
  readonly uploads: readonly PartitionUpload[]
}

/** After a failure, the topics stay hidden, and a run with the same plans continues where their logs end. */
export async function restoreTopics(
  plans: readonly TopicPlan[],
  target: TargetCluster,
  onBytes: OnBytes
): Promise<void> {
  const restores: TopicRestore[] = []
  for (const plan of plans) {
    const topic = { name: plan.name, topicId: await beginRestore(target, plan, false) }
    const uploads = plan.logs.map(
      (log, index) => new PartitionUpload({ target, topic, index, log, cutMs: plan.cutMs, onBytes })
    )
    restores.push({ ...plan, ...topic, uploads })
  }
  await uploadAll(target, restores)
  for (const restore of restores) {
    await restoreOffsets(target, restore)
    await restoreQueues(target, restore)
  }
  while (!(await publish(target, restores))) await uploadAll(target, restores)
}

async function uploadAll(target: TargetCluster, restores: readonly TopicRestore[]): Promise<void> {
  target.forget()
  const isSmall = restores.every(({ logs }) => logs.every(({ bytes }) => bytes <= SMALL_LOG_BYTES))
  const queue = restores.flatMap(({ uploads }) => uploads).values()
  await mapConcurrently(
    Array.from({ length: isSmall ? CONCURRENCY.small : CONCURRENCY.large }),
    async (_, hasFailed) => {
      for (const upload of queue) await upload.run(hasFailed)
    }
  )
}

async function restoreOffsets(target: TargetCluster, restore: TopicRestore): Promise<void> {
  for (const [groupId, remaining] of Map.groupBy(restore.offsets, each => each.groupId)) {
    // The sections have these offsets too, and a delayed request with them would discard the rest of the progress.
    if (restore.queues?.some(queue => queue.groupId === groupId && queue.sections.length > 0)) continue
    const isShareGroup = remaining.some(each => each.isShareGroup)
    while (remaining.length > 0) {
      const request = {
        groupId,
        isShareGroup,
        topicId: restore.topicId,
        offsets: remaining.splice(0, OFFSETS_PER_REQUEST)
      }
      await toCoordinator(target, restore, groupId, connection => connection.send(restoreGroupOffsetsApi, request))
    }
  }
}

async function restoreQueues(target: TargetCluster, restore: TopicRestore): Promise<void> {
  for (const { groupId, settings, sections } of restore.queues ?? []) {
    const group = { type: 'group', name: groupId } as const
    if (settings.size > 0)
      await target.retry(async () => setConfigs(await target.coordinator(groupId), group, settings))
    for (const section of sections) {
      const request = { groupId, topicId: restore.topicId, ...section }
      await toCoordinator(target, restore, groupId, connection => connection.send(restoreQueueStateApi, request))
    }
  }
}

function toCoordinator(
  target: TargetCluster,
  topic: HiddenTopic,
  groupId: string,
  send: (connection: Connection) => Promise<{ readonly errorCode: number }>
): Promise<void> {
  return target.retry(async () => {
    // Rejects if the restore was cancelled, for which the coordinator has only a retriable error.
    await target.leaderIds(topic)
    check(`group ${groupId}`, await send(await target.coordinator(groupId)))
  })
}

/** Resolves with false if a partition has a new leader, which must first confirm that its log is complete. */
function publish(target: TargetCluster, restores: readonly TopicRestore[]): Promise<boolean> {
  const topics = restores.map(({ topicId, uploads, cleanupPause }) => {
    return { topicId, leaderEpochs: uploads.map(({ leaderEpoch }) => leaderEpoch), cleanupPause }
  })
  return target.retry(async () => {
    try {
      await target.send('the restore', endTopicRestoreApi, { cancel: false, topics })
      return true
    } catch (error) {
      if (!(error instanceof BrokerError && error.errorName === 'FENCED_LEADER_EPOCH')) throw error
      return false
    }
  })
}
