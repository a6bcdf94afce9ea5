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
import { watchLostRanges } from './read-rules.ts'
import { checkResignation, watchResignations } from './repair-rules.ts'
import { watchSizes } from './size-rules.ts'
import { watchWaits } from './wait-rules.ts'
import { intercept, keyOf, type WatchedBroker } from './watched-broker.ts'
import { watchWrites } from './write-rules.ts'

let seed: Context | null = null
/** Keyed by each broker process's Replication object. */
const onLeadership = new WeakMap<object, (leadership: Leadership) => LeaderRules>()
/** The fetcher rules of each broker's latest process, by broker id. */
const fetchers = new Map<number, FetcherRules>()
/** Each broker's latest process, by broker id. */
const brokers = new Map<number, WatchedBroker>()
/** Set while a broker begins to follow a leader. */
let onFollowing: ((following: FollowerFetchState) => void) | null = null

/** Applies the rules to broker processes that start from now on. Pass null to stop applying them. */
export function applyRules(context: Context | null): void {
  seed = context
  fetchers.clear()
  brokers.clear()
}

function watch(context: Context, peers: NetworkPeers, local: WatchedBroker['local']): void {
  const { cluster, oracle } = context
  const { replication } = peers
  const machine = cluster.machines.get(replication.nodeId)
  const life = machine?.life
  if (machine === undefined || life == null) return
  const check = (run: () => void): void => {
    try {
      if (!life.isOver && !oracle.isStopped) run()
    } catch (error) {
      cluster.loop.fail(error)
    }
  }
  const broker = { ...context, machine, peers, replication, local, check }
  brokers.set(machine.id, broker)
  watchController(broker)
  watchBalancer(broker)
  watchThrottle(broker)
  if (context.has('balance')) watchSizes(broker)
  watchReports(broker)
  watchResignations(broker)
  watchLostRanges(broker)
  watchFollowers(broker)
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
  intercept(replication, 'alterIsr', (alterIsr, proposal) => {
    const response = alterIsr(proposal)
    oracle.proposed(proposal, response)
    check(() => leaders.get(keyOf(proposal))?.proposed(proposal, response))
    return response
  })
}

function watchFollowers(broker: WatchedBroker): void {
  const fetcher = new FetcherRules(broker)
  fetchers.set(broker.machine.id, fetcher)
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
  if (seed !== null) watch(seed, this, local)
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
  const broker = brokers.get(change.nodeId)
  broker?.check(() => checkResignation(broker, change))
  return submit.call(this, change)
}
TcpLeaderLink.prototype.fetch = function (this: TcpLeaderLink, request) {
  const response = fetch.call(this, request)
  fetchers.get(request.replicaState?.replicaId ?? -1)?.sent(this, request, response)
  return response
}
