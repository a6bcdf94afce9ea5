// Detects a lost metadata quorum, and explains which voters are unreachable and how to recover.
import { Errors } from '@streambus/protocol'
import { BrokerError, type ClusterClient, sleep } from '@streambus/wire-client'
import { type QuorumState, readQuorum } from './quorum-state.ts'

const ELECTION_MS_MAX = 10_000
const POLL_MS = 200

export interface ClusterFinding {
  readonly problem: string
  readonly wayOut: string
}

/** For a quorum without a leader. `unreachable` lists the brokers that this command could not connect to. */
export function missingQuorum({ voters }: QuorumState, unreachable: readonly number[]): ClusterFinding {
  const ids = voters.map(({ id }) => id)
  const down = ids.filter(id => unreachable.includes(id))
  const majority = Math.floor(ids.length / 2) + 1
  const reachable = ids.length - down.length
  if (reachable >= majority) {
    return {
      problem: `no metadata quorum: voters ${ids.join(', ')} have not elected a controller, although ${reachable} are reachable from here`,
      wayOut: "check the network between the brokers (cluster.listener) and the brokers' logs"
    }
  }
  const start = down.length === majority - reachable ? 'broker' : `at least ${majority - reachable} of brokers`
  const lost = voters.map(({ directoryId }) => directoryId).join(',')
  return {
    problem: `no metadata quorum: ${reachable} of ${ids.length} voters reachable, ${majority} required (unreachable: broker ${down.join(', ')}), so topics, settings and leaders cannot change`,
    wayOut: `start ${start} ${down.join(', ')}; if they are permanently lost, restart a surviving broker with --set cluster.voters.lost=${lost}`
  }
}

/**
 * The error for a lost quorum; null if there is an active controller, or the cluster has no DescribeQuorum. Waits for
 * an election while a majority of the voters is reachable.
 */
export async function quorumError(cluster: ClusterClient): Promise<BrokerError | null> {
  const { clock } = cluster
  const deadlineMs = clock.monotonicMs() + ELECTION_MS_MAX
  for (;;) {
    const quorum = await readQuorum(cluster)
    if (quorum === null || quorum.leaderId >= 0) return null
    const unreachable = await unreachableVoters(cluster, quorum)
    if (unreachable.length * 2 >= quorum.voters.length || clock.monotonicMs() > deadlineMs) {
      const { problem, wayOut } = missingQuorum(quorum, unreachable)
      return new BrokerError(Errors.NOT_CONTROLLER, 'the cluster', `the cluster has ${problem}; ${wayOut}`)
    }
    await sleep(clock, POLL_MS)
  }
}

export async function unreachableVoters(cluster: ClusterClient, { voters }: QuorumState): Promise<number[]> {
  const results = await Promise.allSettled(voters.map(({ id }) => cluster.node(id)))
  return voters.filter((_, index) => results[index]?.status === 'rejected').map(({ id }) => id)
}
