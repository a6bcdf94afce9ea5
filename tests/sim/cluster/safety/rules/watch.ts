// Applies the protocol rules to every broker process of a seed. Each rule checks a single decision, so it detects a
// wrong one even without the further faults that would make it lose a record.
import { Fetcher, type FollowerFetchState, Leadership } from '../../../broker-parts.ts'
import { AlterPartitionBatcher, NetworkPeers, TcpLeaderLink } from '../../parts.ts'
import type { Context } from '../context.ts'
import { watchBalancer, watchThrottle } from './balance-rules.ts'
import { watchController } from './controller-rules.ts'
import { watchReports } from './election-rules.ts'
import { FetchRules } from './fetch-rules.ts'
import { FetcherRules } from './fetcher-rules.ts'
import { FollowerRules } from './follower-rules.ts'
import { LeaderRules } from './leader-rules.ts'
import { watchPushes } from './push-rules.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it applies its rule to every broker
import './quiet-rules.ts'
import { watchLostRanges } from './read-rules.ts'
import { checkResignation, watchResignations } from './repair-rules.ts'
// oxlint-disable-next-line import/no-unassigned-import -- it applies its rule to every broker
import './share-rules.ts'
import { watchSizes } from './size-rules.ts'
import { watchWaits } from './wait-rules.ts'
import { intercept, keyOf, type WatchedBroker } from './watched-broker.ts'
import { watchWrites } from './write-rules.ts'

interface WatchedCluster {
  readonly context: Context
  /** Each broker's latest process, by broker id. */
  readonly processes: Map<number, { readonly broker: WatchedBroker; readonly fetcher: FetcherRules }>
}

let clusters: readonly WatchedCluster[] = []
/** The clusters of a seed use the same broker ids, so the topics of a link's first request identify its cluster. */
const linkClusters = new WeakMap<TcpLeaderLink, WatchedCluster | undefined>()
/** Keyed by each broker process's Replication object. */
const onLeadership = new WeakMap<object, (leadership: Leadership) => LeaderRules>()
/** Set while a broker begins to follow a leader. */
let onFollowing: ((following: FollowerFetchState) => void) | null = null

/** Applies the rules to the broker processes that start from now on, in these clusters and no others. */
export function applyRules(...contexts: readonly Context[]): void {
  clusters = contexts.map(context => ({ context, processes: new Map() }))
}

function clusterOf(topicId = ''): WatchedCluster | undefined {
  return clusters.find(({ context }) => clusters.length === 1 || context.oracle.find(topicId, 0) !== undefined)
}

function watch({ context, processes }: WatchedCluster, peers: NetworkPeers, local: WatchedBroker['local']): void {
  const { cluster, oracle } = context
  const { replication } = peers
  const machine = cluster.machines.get(replication.nodeId)
  const life = machine?.life
  if (machine === undefined || life == null || life !== replication.clock) return
  const check = (run: () => void): void => {
    try {
      if (!life.isOver && !oracle.isStopped) run()
    } catch (error) {
      cluster.loop.fail(error)
    }
  }
  const broker = { ...context, machine, peers, replication, local, check }
  watchController(broker)
  watchBalancer(broker)
  watchThrottle(broker)
  if (context.has('balance')) watchSizes(broker)
  watchReports(broker)
  watchResignations(broker)
  watchLostRanges(broker)
  processes.set(machine.id, { broker, fetcher: watchFollowers(broker) })
  const fetches = new FetchRules(broker)
  watchPushes(broker, fetches)
  const leaders = new Map<string, LeaderRules>()
  onLeadership.set(replication, leadership => {
    const key = keyOf(leadership.replica)
    const known = leaders.get(key)
    if (known?.leadership === leadership) return known
    const rules = new LeaderRules(broker, leadership, fetches)
    leaders.set(key, rules)
    fetches.watchEnd(leadership)
    watchWaits(broker, leadership)
    watchWrites(broker, leadership)
    return rules
  })
  intercept(replication, 'start', (start, partitions) => {
    // Replica repair follows the leader's checks in each tick.
    intercept(partitions, 'resetCorruptReplicas', reset => {
      for (const rules of leaders.values()) check(() => rules.tickEnded())
      reset()
    })
    start(partitions)
  })
  intercept(replication, 'alterIsr', (alterIsr, proposal) => {
    const response = alterIsr(proposal)
    oracle.proposed(proposal, response)
    check(() => leaders.get(keyOf(proposal))?.proposed(proposal, response))
    return response
  })
}

function watchFollowers(broker: WatchedBroker): FetcherRules {
  const fetcher = new FetcherRules(broker)
  intercept(broker.replication, 'follow', (follow, replica, ...leader) => {
    const before = { truncationCount: replica.truncationCount, latestEpoch: replica.log.latestEpoch }
    onFollowing = following => {
      void new FollowerRules(broker, following, before)
      fetcher.added(following)
    }
    try {
      follow(replica, ...leader)
    } finally {
      onFollowing = null
    }
  })
  return fetcher
}

// oxlint-disable-next-line unbound-method -- each is applied to its object below
const [{ connect }, { update }, { add }, { fetch }, { submit }] = [
  NetworkPeers.prototype,
  Leadership.prototype,
  Fetcher.prototype,
  TcpLeaderLink.prototype,
  AlterPartitionBatcher.prototype
]
NetworkPeers.prototype.connect = function (this: NetworkPeers, local) {
  for (const cluster of clusters) watch(cluster, this, local)
  return connect.call(this, local)
}
Leadership.prototype.update = function (this: Leadership, roles, host) {
  onLeadership.get(host)?.(this).membership.updating(roles)
  update.call(this, roles, host)
}
Fetcher.prototype.add = function (this: Fetcher, following) {
  onFollowing?.(following)
  add.call(this, following)
}
AlterPartitionBatcher.prototype.submit = function (this: AlterPartitionBatcher, change) {
  const broker = clusterOf(change.topicId)?.processes.get(change.nodeId)?.broker
  broker?.check(() => checkResignation(broker, change))
  return submit.call(this, change)
}
TcpLeaderLink.prototype.fetch = function (this: TcpLeaderLink, request) {
  const response = fetch.call(this, request)
  const cluster = linkClusters.get(this) ?? clusterOf(request.topics?.[0]?.topicId)
  linkClusters.set(this, cluster)
  cluster?.processes.get(request.replicaState?.replicaId ?? -1)?.fetcher.sent(this, request, response)
  return response
}
