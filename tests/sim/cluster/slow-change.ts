// A failover that arrives while the brokers are still applying an earlier metadata change of the same topic.
import type { Clock } from '@streambus/base'
import type { TopicRef } from '../../faults/safety/session.ts'
import { intercept } from './safety/rules/watched-broker.ts'
import type { SimCluster } from './sim-cluster.ts'

/** The time to update one replica. It exceeds a time slice, so that a few partitions behave like thousands. */
const STEP_MS = 50
const SETTING = ['retention.ms', '987654321'] as const

/** Kills `leaderId` during a change of the topic's settings. Throws unless each partition gets a working leader. */
export async function failOverDuringChange(cluster: SimCluster, topic: TopicRef, leaderId: number): Promise<void> {
  let hasBegun = false
  for (const { running, life } of cluster.machines.values()) {
    if (running === null || life === null) continue
    let isDone = false
    intercept(running.partitions, 'applyDelta', (apply, image, topics, clock) => {
      if (isDone || image.topicById(topic.id)?.configs.get(SETTING[0]) !== SETTING[1])
        return apply(image, topics, clock)
      hasBegun = isDone = true
      return apply(image, topics, oneStepPerTurn(life))
    })
  }
  const change = cluster.admin.setConfig(topic, ...SETTING)
  await cluster.until(() => (hasBegun ? null : 'the setting is not changed'))
  await cluster.stop('kill', leaderId)
  await change
  const partitions = () => cluster.image.topicById(topic.id)?.partitions ?? []
  // Both changes must have been applied, because the earlier one could undo the later one.
  await cluster.sleep(3 * STEP_MS * partitions().length)
  await cluster.until(() => {
    const stuck = partitions().find(
      ({ leader, index }) =>
        cluster.machines.get(leader)?.running?.partitions.find(topic.name, index)?.isLeader !== true
    )
    return stuck === undefined
      ? null
      : `broker ${stuck.leader} does not act as the leader of ${topic.name}-${stuck.index}`
  })
}

function oneStepPerTurn(clock: Clock): Clock {
  let nowMs = 0
  return {
    monotonicMs: () => (nowMs += STEP_MS),
    wallMs: () => clock.wallMs(),
    after: (delayMs, run) => clock.after(delayMs + STEP_MS, run)
  }
}
