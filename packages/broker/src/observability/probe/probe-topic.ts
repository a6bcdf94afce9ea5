// Maintains the probe's topic, in which every live broker leads a partition. The partitions are replicated, so that
// failover, decommissioning and backups treat them like any others.
import { PROBE_TOPIC } from '@streambus/protocol'
import { type ClusterCommands, isAvailable } from '../../controller/cluster-commands.ts'
import type { Commands } from '../../controller/controller.ts'
import { isReassigning } from '../../controller/reassignment.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'

const REPLICATION_FACTOR_MAX = 3
export const TOPIC_CONFIGS: ReadonlyMap<string, string> = new Map([
  ['cleanup.policy', 'delete'],
  ['retention.ms', String(60 * 60_000)],
  ['retention.bytes', String(1024 * 1024)],
  // The probe of a healthy broker must not fail because other brokers are down.
  ['min.insync.replicas', '1'],
  ['message.timestamp.type', 'LogAppendTime']
])

export interface TopicCommands {
  readonly controller: Pick<Commands, 'image' | 'createTopics' | 'createPartitions' | 'deleteTopic'>
  readonly cluster: Pick<ClusterCommands, 'reassign' | 'electLeaders'>
}

/**
 * Whether a user created the topic that has the probe topic's name. The probe recognizes its own topic by the settings
 * that it sets. Their values are not compared, so that an operator can tune them.
 */
export function isUserTopic(topic: TopicImage | undefined): boolean {
  return topic !== undefined && [...TOPIC_CONFIGS.keys()].some(key => !topic.configs.has(key))
}

/** Call periodically on the active controller. A rejected command is repeated by the next call. */
export async function maintainProbeTopic({ controller, cluster }: TopicCommands): Promise<void> {
  const { image } = controller
  const name = PROBE_TOPIC
  const topic = image.topicByName(name)
  if (isUserTopic(topic)) return
  const brokerIds = eligibleBrokers(image)
  if (topic === undefined || topic.partitions.some(({ leader }) => leader < 0)) {
    // An offline partition would block backups and decommissioning, and its records are not worth waiting for.
    if (topic !== undefined) await controller.deleteTopic(topic.id)
    const assignments = brokerIds.map(id => replicasLedBy(id, brokerIds))
    const newTopic = { name, partitionCount: -1, replicationFactor: -1, assignments, configs: TOPIC_CONFIGS }
    await controller.createTopics([newTopic], { validateOnly: false })
    return
  }
  const { id: topicId, partitions } = topic
  const { moves, assignments } = planChanges(image, topic, brokerIds)
  const partitionCount = partitions.length + assignments.length
  const elections = partitions
    .filter(({ leader, isr, replicas: [id = -1] }) => leader !== id && isr.includes(id) && brokerIds.includes(id))
    .map(({ index }) => ({ topicId, index }))
  if (elections.length > 0) await cluster.electLeaders(elections, false)
  if (partitions.some(isReassigning)) return
  if (moves.length > 0) await cluster.reassign(moves)
  if (assignments.length > 0)
    await controller.createPartitions({ name, partitionCount, assignments, validateOnly: false })
}

/** The brokers that may get replicas. A broker from which replicas are being removed may be about to leave. */
function eligibleBrokers(image: MetadataImage): number[] {
  const drainingIds = new Set(image.balance.leavingIds)
  for (const { partitions } of image.topics())
    for (const { removing } of partitions) for (const id of removing ?? []) drainingIds.add(id)
  return [...image.brokers.values()]
    .filter(({ nodeId, isFull }) => isAvailable(image, nodeId) && isFull !== true && !drainingIds.has(nodeId))
    .map(({ nodeId }) => nodeId)
    .sort((a, b) => a - b)
}

function replicasLedBy(leader: number, brokerIds: readonly number[]): number[] {
  const start = Math.max(brokerIds.indexOf(leader), 0)
  return [...brokerIds.slice(start), ...brokerIds.slice(0, start)].slice(0, REPLICATION_FACTOR_MAX)
}

/**
 * Plans reassignments (`moves`) and new partitions (`assignments`). A broker that is the preferred leader of no
 * partition takes over a spare one if possible, so that replacing brokers does not grow the topic.
 */
function planChanges(image: MetadataImage, { id: topicId, partitions }: TopicImage, brokerIds: readonly number[]) {
  const preferredIds = partitions.map(({ replicas }) => replicas[0])
  const unassignedIds = brokerIds.filter(id => !preferredIds.includes(id))
  const moves = partitions.flatMap(({ index, replicas }) => {
    const [preferredId = -1] = replicas
    const isSpare = !image.brokers.has(preferredId) || preferredIds.indexOf(preferredId) < index
    const newLeader = isSpare ? unassignedIds.shift() : undefined
    const target = replicasLedBy(newLeader ?? preferredId, brokerIds)
    const isComplete = replicas.length >= target.length && replicas.every(id => image.brokers.has(id))
    return newLeader === undefined && isComplete ? [] : [{ topicId, index, replicas: target }]
  })
  return { moves, assignments: unassignedIds.map(id => replicasLedBy(id, brokerIds)) }
}
