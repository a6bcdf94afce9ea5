// The operations on a whole queue, as an operator runs them while its application is stopped.
import { applyPlan, clientTarget, planChanges } from '@streambus/apply'
import { alterSchedule } from '@streambus/client'
import { hasLostPartition, undelete } from '../../../../faults/safety/deleted-topics.ts'
import { retrying } from '../../../../faults/safety/session.ts'
import { backUpCluster } from '../../mirror/cluster-backup.ts'
import { planTopicRestore, restoreTopics } from '../../parts.ts'
import { targetOf } from '../../random-backup.ts'
import { deleteOnce } from '../../safety/undelete.ts'
import { GROUP, type ResumedQueue, SCHEDULE } from './resumed-queue.ts'
import { clientOf } from './workers.ts'

/** Repeats a command until it succeeds, or until `isGivenUp`. A TypeError is a bug, and not a fault of the cluster. */
async function repeat<T>(
  { cluster }: ResumedQueue,
  command: () => Promise<T>,
  isGivenUp = () => false
): Promise<T | null> {
  for (; !isGivenUp(); await cluster.sleep(300)) {
    try {
      return await command()
    } catch (error) {
      if (error instanceof TypeError) throw error
      cluster.trace.add(`OPERATOR: a command on a queue fails: ${(error as Error).message}`)
    }
  }
  return null
}

/** Restores a new backup under another name, which no delayed request of an earlier operation can name. */
export async function restoreQueue(queue: ResumedQueue, name: string, isGivenUp: () => boolean): Promise<boolean> {
  const { cluster, topic } = queue
  const source = (await repeat(queue, () => backUpCluster(cluster), isGivenUp))?.asTopicSource()
  if (source === undefined) return false
  const options = { names: [topic], as: name, groups: 'all' } as const
  await repeat(queue, async () => {
    const restored = cluster.image.topicByName(name)
    if (restored !== undefined && restored.restoreId === undefined) return
    const target = targetOf(cluster)
    await restoreTopics(await planTopicRestore(source, target, options), target, () => {})
  })
  const session = cluster.session()
  await retrying(session, () => alterSchedule(session.client, { groupId: GROUP, topic }, SCHEDULE, null))
  queue.restoredAs(name)
  return true
}

/**
 * Deletes the topic and undeletes it. With `isRestarted`, the application creates it again meanwhile, and runs some
 * occurrences there. Resolves with false if a fault or a decommission has destroyed the last complete replica.
 */
export async function undeleteQueue(queue: ResumedQueue, isRestarted: boolean): Promise<boolean> {
  const { cluster, topic: name } = queue
  const id = cluster.image.topicByName(name)?.id as string
  await deleteOnce(cluster, id)
  if (isRestarted) await queue.runInReplacement()
  const session = cluster.session()
  while (cluster.image.topicById(id) === undefined) {
    const replacedId = cluster.image.topicByName(name)?.id
    const result = await undelete(session, { name, id }, replacedId === undefined ? {} : { replacedId })
    cluster.trace.add(`OPERATOR: undelete ${name}: ${result}`)
    const deleted = cluster.image.retained.byId(id)?.topic
    if (result !== 'NONE' && deleted !== undefined && (await hasLostPartition(session, deleted))) return false
    await cluster.sleep(300)
  }
  return true
}

/** Runs `apply --prune` with a file that has an empty section of groups. Other groups keep their settings. */
export async function pruneGroups(queue: ResumedQueue, isGivenUp: () => boolean): Promise<void> {
  const { cluster } = queue
  const command = async (): Promise<void> => {
    const groups = [...cluster.image.configuredGroups()]
      .filter(name => name !== GROUP)
      .map(name => {
        const config = new Map(
          Array.from(cluster.image.configsOf('group', name), ([key, value]) => [key, { value, at: '' }])
        )
        return { name, at: '', config }
      })
    const target = clientTarget(clientOf(cluster.session(), cluster.ids))
    await applyPlan(await planChanges({ file: 'cluster.yaml', groups } as never, target, { prune: true }))
  }
  await repeat(queue, command, isGivenUp)
}
