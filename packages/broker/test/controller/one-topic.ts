// A controller with five brokers and one single-partition topic, and the steps that tests take on it.
import { expect } from 'vitest'
import type { PartitionImage, TopicImage } from '../../src/metadata/image.ts'
import { effectiveMinInSync, MIN_IN_SYNC } from '../../src/metadata/min-in-sync.ts'
import { change, type HarnessOptions, newTopic, openController } from './harness.ts'

export async function openTopic(replicas: readonly number[], options: HarnessOptions = {}) {
  const opened = await openController({ brokerIds: [1, 2, 3, 4, 5], minInSync: null, ...options })
  const { controller, cluster, minInSync } = opened
  await controller.createTopics([newTopic('t', { assignments: [replicas] })], { validateOnly: false })
  const topic = (): TopicImage => controller.image.topicByName('t') as TopicImage
  const partition = (): PartitionImage => topic().partitions[0] as PartitionImage
  const name = { topicId: topic().id, index: 0 }
  const setFenced = async (nodeIds: readonly number[], isFenced: boolean): Promise<void> => {
    for (const nodeId of nodeIds) await cluster.changeBrokerState({ nodeId, isFenced, isStopping: false })
  }
  const proposeIsr = async (members: readonly number[]): Promise<void> => {
    const { leader: nodeId, leaderEpoch, partitionEpoch } = partition()
    const isr = members.map(brokerId => ({ brokerId, brokerEpoch: -1 }))
    expect(await cluster.alterPartition([{ ...name, nodeId, leaderEpoch, partitionEpoch, isr }])).toEqual(['NONE'])
  }
  return {
    ...opened,
    topic,
    partition,
    fence: (...nodeIds: number[]) => setFenced(nodeIds, true),
    unfence: (...nodeIds: number[]) => setFenced(nodeIds, false),
    proposeIsr,
    catchUp: (...nodeIds: number[]) => proposeIsr([...partition().isr, ...nodeIds]),
    reassign: async (target: readonly number[] | null) => (await cluster.reassign([{ ...name, replicas: target }]))[0],
    /** Sets `min.insync.replicas` for the topic `t`, a broker id, or '' (all brokers). */
    async setMinimum(resourceName: string, value: string | null): Promise<void> {
      const resource = {
        resource: resourceName === 't' ? 'topic' : 'broker',
        name: resourceName,
        validateOnly: false
      } as const
      expect((await controller.alterConfigs({ ...resource, ...change(MIN_IN_SYNC, value) })).errorCode).toBe(0)
    },
    /** The minimum ISR that broker 1 enforces as the leader. */
    minimum: (): number => effectiveMinInSync(minInSync.forLeader(topic()), partition()),
    stored: (): string | undefined => topic().configs.get(MIN_IN_SYNC)
  }
}
