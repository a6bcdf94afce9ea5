// Finds the partitions for which an unclean election below metadata.version 26 would choose an empty replica.
import type { ClusterClient } from '@streambus/wire-client'
import { describeFeatures } from '../features.ts'
import { type BrokerState, nameOf, type PartitionState, type ReplicaSizes, readSizes } from './cluster-state.ts'
import { LOG_COMPARISON_LEVEL } from './pending-upgrade.ts'

/** StreamBus's lowest metadata.version. Apache Kafka supports lower levels, and its levels have other meanings. */
const FIRST_LEVEL = 25

/** By partition name: why no unclean election may be requested, and what to do instead. Throws BrokerError. */
export async function findEmptyCandidates(
  cluster: ClusterClient,
  brokers: readonly BrokerState[],
  offline: readonly PartitionState[]
): Promise<ReadonlyMap<string, string>> {
  const problems = new Map<string, string>()
  const version = (await describeFeatures(cluster)).find(({ name }) => name === 'metadata.version')
  if (version?.minLevel !== FIRST_LEVEL || version.level >= LOG_COMPARISON_LEVEL) return problems
  const sizeOf = await readSizes(cluster, brokers)
  for (const partition of offline) {
    const problem = problemOf(partition, brokers, sizeOf)
    if (problem !== null) problems.set(nameOf(partition), problem)
  }
  return problems
}

/** Without log comparison, the controller elects the first live replica. */
function problemOf(partition: PartitionState, brokers: readonly BrokerState[], sizeOf: ReplicaSizes): string | null {
  const registered = partition.replicas.flatMap(id => brokers.find(broker => broker.id === id) ?? [])
  const candidate = registered.find(({ isThere }) => isThere)
  if (candidate === undefined || sizeOf(partition, candidate.id) > 0) return null
  const risk = `below metadata.version ${LOG_COMPARISON_LEVEL}, broker ${candidate.id} would be elected although it reports no records`
  const holder = registered.find(({ id }) => sizeOf(partition, id) > 0)
  if (holder !== undefined) {
    const raise = `run \`streambus feature set metadata.version=${LOG_COMPARISON_LEVEL}\`, which rules out a rollback`
    return `${risk}, and broker ${holder.id} has some: ${raise}, or stop broker ${candidate.id} if the metadata quorum keeps its majority; then retry`
  }
  const silent = registered.filter(({ id }) => id !== candidate.id && sizeOf(partition, id, -1) < 0).map(({ id }) => id)
  if (silent.length === 0) return null
  return `${risk}, and broker ${silent.join(', ')} has not reported its replica: start or repair it, check your DESCRIBE permission on the cluster, or remove each permanently lost broker with \`streambus cluster leave ID --unclean\``
}
