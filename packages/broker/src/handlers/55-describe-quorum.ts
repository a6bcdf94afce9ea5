// Handles DescribeQuorum v0–2: shows the members of the metadata quorum and their log end offsets.

import { CLUSTER_NAME } from '@streambus/admin/acl'
import { describeQuorumApi, Errors } from '@streambus/protocol'
import type { MemberProgress, QuorumDescription } from '../controller/quorum/quorum-admin.ts'
import { addressOf } from './advertised-brokers.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'

/** Kafka's name for the metadata log. */
const METADATA_TOPIC = '__cluster_metadata'

/** From this version on, the response has each member's directory id and endpoints (KIP-853). */
const DIRECTORY_ID_VERSION = 2

type Partition = ResponseOf<typeof describeQuorumApi>['topics'][number]['partitions'][number]

export function describeQuorumHandler(
  services: Services<'nodeId' | 'image' | 'quorumAdmin'>
): HandlerOf<typeof describeQuorumApi> {
  const { nodeId, image, quorumAdmin } = services
  return handler(describeQuorumApi, async ({ topics }, { session, access, apiVersion }) => {
    if (!access.isAllowed('DESCRIBE', 'CLUSTER', CLUSTER_NAME)) {
      return { errorCode: Errors.CLUSTER_AUTHORIZATION_FAILED.code, errorMessage: null, topics: [] }
    }
    const description = await quorumAdmin.describeQuorum()
    const nodes = [...description.voters, ...description.learners].flatMap(voter => {
      const broker = image.brokers.get(voter.nodeId)
      if (broker === undefined) return []
      const listener = { name: session.listener, ...addressOf(broker, session, { nodeId, image }) }
      return [{ nodeId: voter.nodeId, listeners: [listener] }]
    })
    const hasDirectoryIds = apiVersion >= DIRECTORY_ID_VERSION
    return {
      errorCode: Errors.NONE.code,
      errorMessage: null,
      topics: topics.map(({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map(({ partitionIndex }) =>
          topicName === METADATA_TOPIC && partitionIndex === 0
            ? quorumPartition(description, hasDirectoryIds)
            : unknownPartition(partitionIndex)
        )
      })),
      ...(hasDirectoryIds && { nodes })
    }
  })
}

/** Describes the quorum as a partition. Raft log indexes begin at 1, and an end offset is the last index plus 1. */
function quorumPartition(
  { term, leader, voters, learners, commitIndex }: QuorumDescription,
  hasDirectoryIds: boolean
): Partition {
  const state = ({ nodeId, directoryId, lastIndex, heardMs, caughtUpMs }: MemberProgress) => ({
    replicaId: nodeId,
    ...(hasDirectoryIds && { replicaDirectoryId: directoryId }),
    logEndOffset: lastIndex < 0 ? -1 : lastIndex + 1,
    lastFetchTimestamp: heardMs,
    lastCaughtUpTimestamp: caughtUpMs
  })
  return {
    partitionIndex: 0,
    errorCode: Errors.NONE.code,
    errorMessage: null,
    leaderId: leader?.nodeId ?? -1,
    leaderEpoch: term,
    highWatermark: commitIndex + 1,
    currentVoters: voters.map(state),
    observers: learners.map(state)
  }
}

function unknownPartition(partitionIndex: number): Partition {
  const emptyFields = { leaderId: -1, leaderEpoch: -1, highWatermark: -1, currentVoters: [], observers: [] }
  return { partitionIndex, errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION.code, errorMessage: null, ...emptyFields }
}
