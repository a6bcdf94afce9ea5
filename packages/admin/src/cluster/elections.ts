// Plans and runs preferred and unclean leader elections.
import { check } from '@streambus/client'
import { type ElectLeadersResponse, Errors, electLeadersApi, errorByCode } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import {
  type BrokerState,
  type PartitionRef,
  type PartitionState,
  partitionName,
  type ReplicaSizes,
  readClusterState,
  readReplicaSizes,
  readStateForChange
} from './cluster-state.ts'
import { offlineSoleIsrReplicas } from './diagnose-cluster.ts'
import { describeFeatures, LOG_COMPARISON_LEVEL, type SoftwareIdentity } from './features.ts'

export interface ElectionResult {
  readonly partition: string
  /** The leader's broker id; −1 if there is no leader. */
  readonly leader: number
  /** Why the election failed; null if it succeeded. */
  readonly problem: string | null
}

const PREFERRED = 0
const UNCLEAN = 1

/** Selects the partitions of `topics`, or of all topics if it is empty, that need an election. Throws BrokerError. */
export async function planElection(
  cluster: ClusterClient,
  software: SoftwareIdentity,
  topics: readonly string[],
  isUnclean: boolean
) {
  for (const topic of topics) await cluster.topic(topic)
  const state = await readStateForChange(cluster)
  const isChosen = ({ topic }: { readonly topic: string }): boolean => topics.length === 0 || topics.includes(topic)
  // Skip partitions whose only ISR member is an offline replica on a live broker, which is still their leader.
  const unreadable = isUnclean ? offlineSoleIsrReplicas(state).filter(isChosen) : []
  const names = new Set(unreadable.map(partitionName))
  const selectedPartitions = state.partitions
    .filter(partition => isChosen(partition) && !names.has(partitionName(partition)))
    .filter(({ leader, replicas }) => (isUnclean ? leader < 0 : leader !== replicas[0]))
  const shouldCheckCandidates = isUnclean && selectedPartitions.length > 0
  const problems = shouldCheckCandidates
    ? await findEmptyCandidates(cluster, software, state.brokers, selectedPartitions)
    : new Map<string, string>()
  const blocked = [...problems].map(([partition, problem]): ElectionResult => ({ partition, leader: -1, problem }))
  const electable = selectedPartitions.filter(partition => !problems.has(partitionName(partition)))
  return { electable, blocked, unreadable }
}

export async function electLeaders(
  cluster: ClusterClient,
  electablePartitions: readonly PartitionRef[],
  { isUnclean }: { readonly isUnclean: boolean }
): Promise<readonly ElectionResult[]> {
  const topics = Map.groupBy(electablePartitions, ({ topic }) => topic)
  const topicPartitions = [...topics].map(([topic, partitionRefs]) => ({
    topic,
    partitions: partitionRefs.map(({ index }) => index)
  }))
  const electionType = isUnclean ? UNCLEAN : PREFERRED
  const response = await cluster.sendToAny(electLeadersApi, { electionType, topicPartitions })
  check('election', response)
  cluster.forget()
  const { partitions } = await readClusterState(cluster)
  const leaders = new Map(partitions.map(partition => [partitionName(partition), partition.leader]))
  return response.replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(result => {
      const partition = partitionName({ topic, index: result.partitionId })
      return { partition, leader: leaders.get(partition) ?? -1, problem: problemOf(result) }
    })
  )
}

type PartitionResult = ElectLeadersResponse['replicaElectionResults'][number]['partitionResult'][number]

function problemOf({ errorCode, errorMessage }: PartitionResult): string | null {
  const isDone = errorCode === Errors.NONE.code || errorCode === Errors.ELECTION_NOT_NEEDED.code
  return isDone ? null : (errorMessage ?? errorByCode(errorCode).message)
}

/** StreamBus's lowest metadata.version. Apache Kafka supports lower levels, and its levels have other meanings. */
const METADATA_VERSION_MIN = 25

/**
 * Finds the partitions for which an unclean election below metadata.version 26 would choose an empty replica. Returns
 * the risk and a remedy by partition name.
 */
async function findEmptyCandidates(
  cluster: ClusterClient,
  software: SoftwareIdentity,
  brokers: readonly BrokerState[],
  offlinePartitions: readonly PartitionState[]
): Promise<ReadonlyMap<string, string>> {
  const problems = new Map<string, string>()
  const version = (await describeFeatures(cluster, software)).find(({ name }) => name === 'metadata.version')
  if (version?.minLevel !== METADATA_VERSION_MIN || version.level >= LOG_COMPARISON_LEVEL) return problems
  const sizeOf = await readReplicaSizes(cluster, brokers)
  for (const partition of offlinePartitions) {
    const problem = emptyCandidateProblem(partition, brokers, sizeOf)
    if (problem !== null) problems.set(partitionName(partition), problem)
  }
  return problems
}

/**
 * Below metadata.version 26, an unclean election picks the first live replica without comparing logs. Returns a warning
 * if that replica is empty and another may have records.
 */
function emptyCandidateProblem(
  partition: PartitionState,
  brokers: readonly BrokerState[],
  sizeOf: ReplicaSizes
): string | null {
  const replicaBrokers = partition.replicas.flatMap(id => brokers.find(broker => broker.id === id) ?? [])
  const candidate = replicaBrokers.find(({ isThere }) => isThere)
  if (candidate === undefined || sizeOf(partition, candidate.id) > 0) return null
  const risk = `below metadata.version ${LOG_COMPARISON_LEVEL}, broker ${candidate.id} would be elected although it reports no records`
  const brokerWithRecords = replicaBrokers.find(({ id }) => sizeOf(partition, id) > 0)
  if (brokerWithRecords !== undefined) {
    const hint = `run \`streambus feature set metadata.version=${LOG_COMPARISON_LEVEL}\`, which rules out a rollback`
    return `${risk}, and broker ${brokerWithRecords.id} has some: ${hint}, or stop broker ${candidate.id} if the metadata quorum keeps its majority; then retry`
  }
  const unreportedIds = replicaBrokers
    .filter(({ id }) => id !== candidate.id && sizeOf(partition, id, -1) < 0)
    .map(({ id }) => id)
  if (unreportedIds.length === 0) return null
  return `${risk}, and broker ${unreportedIds.join(', ')} has not reported its replica: start or repair it, check your DESCRIBE permission on the cluster, or remove each permanently lost broker with \`streambus cluster leave ID --unclean\``
}
