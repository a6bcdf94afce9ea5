// Agent commands that describe the cluster.
import { describeQuorumApi, metadataApi } from '@streambus/protocol'
import type { AgentContext } from './context.ts'

export interface ClusterCommands {
  nodeId(): Promise<number>
  /** By this broker's metadata. */
  membership(): Promise<{ readonly liveBrokers: number; readonly voters: number }>
  /** Rejects unless a controller confirms that this broker has the latest metadata. */
  isFenced(brokerId: number): Promise<boolean>
  /** By this broker's metadata; −1 if the partition is unknown or has no leader. */
  leaderOf(topic: string, partition: number): Promise<number>
}

export function clusterCommands({ nodeId, parts, admin }: AgentContext): ClusterCommands {
  return {
    nodeId: async () => nodeId,
    async membership() {
      const { send } = admin()
      const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
      const quorum = await send(describeQuorumApi, { topics })
      const { brokers } = await send(metadataApi, { topics: [] })
      return { liveBrokers: brokers.length, voters: quorum.topics[0]?.partitions[0]?.currentVoters.length ?? 0 }
    },
    async isFenced(brokerId) {
      const { peers, controller } = parts()
      if (!(await peers.isUpToDate())) throw new Error('there is no controller')
      return controller.image.brokers.get(brokerId)?.isFenced === true
    },
    leaderOf: async (topic, partition) =>
      parts().controller.image.topicByName(topic)?.partitions[partition]?.leader ?? -1
  }
}
