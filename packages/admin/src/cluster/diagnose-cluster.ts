// Diagnoses a cluster's problems and suggests remedies.
import { counted } from '@streambus/base/format'
import { countedPartitions, userPartitions } from '@streambus/diagnosis'
import { type ClusterState, type OfflineReplica, type PartitionState, partitionName } from './cluster-state.ts'
import { type ClusterFinding, lostQuorumFinding } from './quorum.ts'

const NAMES_MAX = 5
/** Three replicas tolerate one broker failure while another broker is down for an upgrade. */
const RECOMMENDED_REPLICAS = 3

/** Returns the cluster's problems, most severe first; empty if the cluster is healthy. */
export function diagnoseCluster(state: ClusterState): readonly ClusterFinding[] {
  return [
    ...offlinePartitionFindings(state),
    ...unreadableFindings(state),
    ...corruptionFindings(state),
    ...downBrokerFindings(state),
    ...quorumFindings(state),
    ...outOfSyncFindings(state),
    ...unreplicatedFindings(state)
  ]
}

/** Topics with at least one unreplicated partition. */
export function topicsOnOneBroker({ partitions }: Pick<ClusterState, 'partitions'>): readonly string[] {
  return [...new Set(partitions.filter(({ replicas }) => replicas.length < 2).map(({ topic }) => topic))]
}

function offlinePartitionFindings(state: ClusterState): ClusterFinding[] {
  const { partitions, brokers } = state
  const unreadablePartitions = new Set(offlineSoleIsrReplicas(state).map(partitionName))
  const offlinePartitions = partitions.filter(
    partition => partition.leader < 0 && !unreadablePartitions.has(partitionName(partition))
  )
  if (offlinePartitions.length === 0) return []
  const liveIds = new Set(brokers.filter(({ isThere }) => isThere).map(({ id }) => id))
  const downBrokers = [...new Set(offlinePartitions.flatMap(({ replicas }) => replicas))]
    .filter(id => !liveIds.has(id))
    .map(id => ({ id }))
  const problem = `${countedPartitions(offlinePartitions)} offline: ${examplesOf(offlinePartitions)}`
  const startRemedy =
    downBrokers.length === 0 ? 'wait for their brokers to catch up' : `start broker ${ids(downBrokers)}`
  const fallbackRemedy =
    'if their data is permanently lost, `streambus cluster elect --unclean` elects an out-of-sync replica'
  return [{ problem, wayOut: `${startRemedy}; ${fallbackRemedy}` }]
}

/** Corrupt or missing replicas that are the only ISR member, so that no other replica can take over. */
export function offlineSoleIsrReplicas({ offlineReplicas = [], partitions }: ClusterState): readonly OfflineReplica[] {
  const singleIsrPartitions = partitions.filter(
    ({ inSync, replicas: replicaIds }) => inSync.length === 1 && replicaIds.length > 1
  )
  const brokers = new Map(singleIsrPartitions.map(partition => [partitionName(partition), partition.inSync[0]]))
  return offlineReplicas.filter(replica => brokers.get(partitionName(replica)) === replica.broker)
}

function unreadableFindings(state: ClusterState): ClusterFinding[] {
  return [...Map.groupBy(offlineSoleIsrReplicas(state), ({ broker }) => broker)].map(([id, replicas]) => {
    const problem = `${countedPartitions(replicas)} cannot be read: ${examplesOf(replicas)}; broker ${id} is the only in-sync replica, and its log is corrupt or missing`
    const names = new Set(replicas.map(partitionName))
    const peerIds = state.partitions.filter(each => names.has(partitionName(each))).flatMap(each => each.replicas)
    const down = state.brokers.filter(each => !each.isThere && peerIds.includes(each.id))
    const first = down.length === 0 ? '' : `start broker ${ids(down)}, which may have the records; otherwise `
    return { problem, wayOut: first + diskRecoveryRemedy(id) }
  })
}

/**
 * The remedy for a failed disk. It stops the broker before the unclean election, because in earlier releases a running
 * broker stays the leader even if its replica is offline.
 */
export function diskRecoveryRemedy(id: number): string {
  const fallbackRemedy = `if the disk is permanently lost, stop broker ${id}, run \`streambus cluster elect --unclean\`, and restart the broker`
  return `restore the disk of broker ${id} and restart it; ${fallbackRemedy}`
}

function corruptionFindings(state: ClusterState): ClusterFinding[] {
  const soleIsrReplicas = offlineSoleIsrReplicas(state)
  const replicas = (state.offlineReplicas ?? []).filter(replica => !soleIsrReplicas.includes(replica))
  return [...new Set(replicas.map(({ broker }) => broker))].map(id => {
    const corrupt = replicas.filter(({ broker }) => broker === id)
    const problem = `broker ${id} has a corrupt or unreadable log in ${countedPartitions(corrupt)}: ${examplesOf(corrupt)}`
    const fallbackRemedy = 'if that does not finish, no other replica is in sync: start those brokers'
    return {
      problem,
      wayOut: `its log has the cause; correct a disk or permission error; it resyncs corrupt replicas automatically; ${fallbackRemedy}`
    }
  })
}

function downBrokerFindings({ brokers, partitions, quorum }: ClusterState): ClusterFinding[] {
  const registeredIds = new Set(brokers.map(({ id }) => id))
  const unregisteredIds = new Set(partitions.flatMap(({ replicas }) => replicas).filter(id => !registeredIds.has(id)))
  const downIds = brokers.filter(({ isThere }) => !isThere).map(({ id }) => id)
  const partitionsOn = (id: number): string =>
    countedPartitions(partitions.filter(({ replicas }) => replicas.includes(id)))
  const members = [...(quorum?.voters ?? []), ...(quorum?.observers ?? [])].map(({ id }) => id)
  // A voter that the setting `cluster.voters.lost` removed from the quorum must restart empty. With its old data, it
  // could form a second cluster with the other removed voters.
  const startRemedy = (id: number): string =>
    quorum === null || quorum.leaderId < 0 || members.includes(id)
      ? 'restart it'
      : 'restart it, with empty log.dirs if it was removed with cluster.voters.lost'
  return [
    ...downIds.map(id => ({
      problem: `broker ${id} is down, with replicas of ${partitionsOn(id)}`,
      wayOut: `${startRemedy(id)}; if it will not return, \`streambus cluster leave ${id}\` replaces its replicas`
    })),
    ...[...unregisteredIds].map(id => ({
      problem: `broker ${id} is no longer registered, but is still assigned replicas of ${partitionsOn(id)}`,
      wayOut: `\`streambus cluster leave ${id}\` reassigns them`
    }))
  ]
}

function quorumFindings({ quorum, brokers, unreachable = [] }: ClusterState): readonly ClusterFinding[] {
  if (quorum === null) return []
  if (quorum.leaderId < 0) return [lostQuorumFinding(quorum, unreachable)]
  // Only registered brokers count as down: an unregistered voter is removed from the quorum automatically.
  const downIds = new Set(brokers.filter(({ isThere }) => !isThere).map(({ id }) => id))
  const downVoters = quorum.voters.filter(({ id }) => downIds.has(id))
  const [firstVoter] = quorum.voters
  if (quorum.voters.length === 1 && firstVoter !== undefined && brokers.length > 1) {
    const problem = `broker ${firstVoter.id} is the only voter in the metadata quorum, so the controller cannot fail over, and losing its disk can lose acknowledged writes`
    return [
      {
        problem,
        wayOut:
          'add a third broker: tolerating one failure takes three brokers, replication factor 3 and min.insync.replicas 2'
      }
    ]
  }
  const tolerableFailures = Math.ceil(quorum.voters.length / 2) - 1 - downVoters.length
  if (downVoters.length === 0 || tolerableFailures > 0) return []
  const problem = `${downVoters.length} of ${quorum.voters.length} voters down: one more failure loses the metadata quorum`
  return [{ problem, wayOut: `start broker ${ids(downVoters)}` }]
}

/** Out-of-sync replicas on live brokers. Brokers that are down have their own finding. */
function outOfSyncFindings({ brokers, partitions, moves }: ClusterState): ClusterFinding[] {
  const reassigningPartitions = new Set(moves.map(partitionName))
  return brokers
    .filter(({ isThere }) => isThere)
    .flatMap(({ id }) => {
      const isOutOfSync = (each: PartitionState): boolean =>
        each.leader >= 0 &&
        each.replicas.includes(id) &&
        !each.inSync.includes(id) &&
        !reassigningPartitions.has(partitionName(each))
      const laggingPartitions = partitions.filter(isOutOfSync)
      if (laggingPartitions.length === 0) return []
      const problem = `broker ${id} is out of sync in ${countedPartitions(laggingPartitions)}: ${examplesOf(laggingPartitions)}`
      return [
        {
          problem,
          wayOut: 'it catches up automatically; if this number does not decrease, check its log and its free disk space'
        }
      ]
    })
}

function unreplicatedFindings(state: ClusterState): ClusterFinding[] {
  const liveCount = state.brokers.filter(({ isThere }) => isThere).length
  const unreplicatedTopics = topicsOnOneBroker(state)
  if (unreplicatedTopics.length === 0 || liveCount < 2) return []
  const problem = `${counted(unreplicatedTopics.length, 'topic')} with replication factor 1 would be lost with one disk: ${abbreviatedList(unreplicatedTopics)}`
  const names = unreplicatedTopics.length > NAMES_MAX ? '--all' : unreplicatedTopics.join(' ')
  const count = Math.min(liveCount, RECOMMENDED_REPLICAS)
  return [{ problem, wayOut: `\`streambus cluster reassign ${names} --replicas ${count}\` adds replicas` }]
}

/** Names internal partitions only if there are no others. */
function examplesOf(partitions: readonly Pick<PartitionState, 'topic' | 'index'>[]): string {
  const own = userPartitions(partitions)
  return abbreviatedList((own.length > 0 ? own : partitions).map(partitionName))
}

function ids(members: readonly { readonly id: number }[]): string {
  return members.map(({ id }) => id).join(', ')
}

export function abbreviatedList(names: readonly string[]): string {
  const omittedCount = names.length - NAMES_MAX
  return `${names.slice(0, NAMES_MAX).join(', ')}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}`
}
