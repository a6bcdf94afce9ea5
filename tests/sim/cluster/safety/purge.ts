// Part of the feature `undelete`: deletes and purges a topic that has group offsets and open transactions, and reuses
// its name. The transactions must complete, and the new topic must inherit no offset.
import { beginTopicRestoreApi } from '@streambus/protocol'
import { Admin } from '../../../faults/safety/admin.ts'
import { beginOffsetCommit, commitOffset, offsetsOf, purge } from '../../../faults/safety/deleted-topics.ts'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { initProducerId, TransactionalProducer } from '../../../faults/safety/producers.ts'
import { finalError, retrying, type Session, type TopicRef } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import { BackupUsageError, LATEST_VERSION } from '../parts.ts'
import { targetOf } from '../random-backup.ts'
import type { Scene, Step } from './scene.ts'

const NO_MEMBER = { memberId: '', instanceId: null, epoch: -1, apiVersion: 9 }

export function purgeStep(scene: Scene): Step {
  const { cluster, operator, processes, random, count } = scene
  const step = async (): Promise<void> => {
    if (cluster.image.protocolVersion < LATEST_VERSION || operator.isChangingMembers) return
    count('purge and reuse a name')
    const name = `p${cluster.loop.eventCount}`
    operator.tasks.start(`purge ${name}`, () => purgeAndReuse(scene, name))
    // The group's coordinator fails before it has deleted the offsets.
    for (let left = 200; left > 0 && cluster.image.retained.named(name).length === 0; left--) await cluster.sleep(5)
    const id = cluster.ids.find(
      each => cluster.machine(each).running?.coordinators.groups.runtime.shardOf(name) != null
    )
    if (id === undefined || random.chance(0.5)) return
    await processes.stop([id])
    await processes.startAndWait(id)
  }
  return [2, 'undelete', step]
}

/** `name` is also the group id. */
async function purgeAndReuse(scene: Scene, name: string): Promise<void> {
  const { cluster, random } = scene
  const session = cluster.session()
  const admin = new Admin(session)
  const create = (...staleIds: string[]): Promise<TopicRef | null> =>
    admin.createTopic({ name, assignment: [cluster.ids.slice(0, 3)] }, staleIds).catch(() => null)
  const topic = await create()
  if (topic === null) return
  if (random.chance(0.2)) return commitDuringRestore(scene, session, topic)
  await commitOffset(session, name, name, 1)
  const endTransaction = random.chance(0.7) ? await beginOffsetCommit(session, name, name, 2) : null
  await admin.deleteTopic(topic)
  const isPurgedFirst = random.chance(0.7)
  if (isPurgedFirst) await purge(session, topic)
  const namesake = await create(topic.id)
  await cluster.sleep(random.pick([0, 100, 1_500]))
  commitLate(scene, topic)
  await endTransaction?.(random.chance(0.7))
  // A coordinator without followers serves the deleted topic's offset until it learns of the deletion.
  const isStale = (id: number): boolean => cluster.machine(id).running?.metadata.image.topicById(topic.id) !== undefined
  while (scene.plan.hasSingleOffsetsReplica && cluster.ids.some(isStale)) await cluster.sleep(50)
  const offsets = await offsetsOf(session, name)
  holds(offsets.length === 0, 'RESURRECTED', () => `a re-created topic inherits the offset ${offsets.join()}`)
  if (!isPurgedFirst) await purge(session, topic)
  if (namesake !== null) await admin.deleteTopic(namesake)
}

/** Continues a commit that its handler had validated before the deletion. */
function commitLate({ cluster }: Scene, { name, id: topicId }: TopicRef): void {
  const commits = [{ topic: name, topicId, partition: 0, offset: 3, leaderEpoch: -1, metadata: null }]
  for (const { isServing, life, running } of cluster.machines.values()) {
    if (!isServing || life?.isPaused !== false || life.isOver) continue
    running?.coordinators.groups.coordinator
      .commitOffsets(name, NO_MEMBER, { commits, retentionMs: -1 })
      .catch(() => {})
  }
}

/** Hangs unless a transaction of the deleted topic completes while an unfinished restore reserves the name. */
async function commitDuringRestore({ cluster }: Scene, session: Session, topic: TopicRef): Promise<void> {
  const { name } = topic
  const producer = new TransactionalProducer(session, name)
  await producer.write(new PartitionLedger({ topic, index: 0 }, false), 1)
  await new Admin(session).deleteTopic(topic)
  const request = { name, restoreId: name, partitionCount: 1, replicationFactor: -1, configs: [], validateOnly: false }
  await retrying(session, async () =>
    finalError((await session.client.sendToAny(beginTopicRestoreApi, request)).errorCode)
  )
  await producer.end('commit')
  await initProducerId(session, name)
  await retrying(session, () => targetOf(cluster).cancel(name).catch(ignoreUsageError))
}

/** The restore was rejected, or an earlier attempt has cancelled it. */
function ignoreUsageError(error: unknown): void {
  if (!(error instanceof BackupUsageError)) throw error
}
