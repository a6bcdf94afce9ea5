// Runs replication on one broker: its followers' fetchers, its leaders' fetch sessions, and replica repair.

import type { Clock } from '@streambus/base'
import {
  lockstepQueue,
  PauseDetector,
  type PeriodicTask,
  type PeriodicTasks,
  type SteppedWork
} from '@streambus/base/scheduling'
import type { FetchRequest, FetchResponse, Input } from '@streambus/protocol'
import type { Socket } from '@streambus/raft/network'
import type { HandoverRequest } from '../../rpc/handover-shapes.ts'
import type { LogReport } from '../../rpc/log-report.ts'
import { LOG_COMPARISON_VERSION, PURGED_OFFSET_VERSION, PUSH_VERSION } from '../../rpc/table.ts'
import type { IsrHost, IsrProposal, IsrResponse } from '../isr-tracker.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaManager, ReplicationHost } from '../replica-manager.ts'
import type { PeerState, ReplicationReporter } from '../replication-reporter.ts'
import { type ClusterDisks, DiskFullReporter } from './disk-full-reporter.ts'
import { Fetcher, type LeaderLink } from './fetcher.ts'
import { type FollowerEvents, FollowerFetchState } from './follower-fetch-state.ts'
import type { ResponseContext } from './follower-session.ts'
import { FollowerSessions } from './follower-sessions.ts'
import { LeaderChecks } from './leader-checks.ts'
import { pauseCatchUp } from './pause-catch-up.ts'
import { type HandoverHost, prepareHandover } from './prepare-handover.ts'
import type { PushConnection } from './push-connection.ts'
import { PushConnections, type PushNetwork } from './push-connections.ts'
import type { SubscribeMessage } from './push-messages.ts'
import { ReassignmentThrottle } from './reassignment-throttle.ts'
import { ReplicaRepair } from './replica-repair.ts'
import { Scrub } from './scrub.ts'
import { StuckLeaders } from './stuck-leaders.ts'

/** The resolution of follower timeouts. */
const TICK_MS = 250

/** The maximum lag of a follower whose disk is full, which cannot catch up. */
const DISK_FULL_LAG_MS_MAX = 500

/** The cluster services that replication depends on. */
export interface ReplicationCluster extends Pick<IsrHost, 'isEligible' | 'alterIsr' | 'isUpToDate'> {
  /** This broker's epoch; −1 before it has registered. */
  brokerEpoch(): number
  /** A connection for fetching from broker `brokerId`. It connects on the first fetch. */
  link(brokerId: number): LeaderLink
  /** Opens push connections. Default: followers fetch all records. */
  readonly push?: PushNetwork
  /** Whether a broker is registered, unfenced and not shutting down. Without this, a leader never steps down. */
  isLive?(brokerId: number): boolean
  /** The cluster's inter-broker protocol version. Default: 0. */
  protocolVersion?(): number
  /** The brokers' disk-full flags. Default: no disk is ever full. */
  readonly disks?: ClusterDisks
}

export interface ReplicationEvents extends FollowerEvents {
  /** A leader cannot read its log, so another replica should take over. */
  unreadable(replica: Replica, error: Error): void
  /** The replica is corrupt. `hasOtherIsrMember`: it resyncs automatically from another replica. */
  corrupt(replica: Replica, hasOtherIsrMember: boolean): void
  /** A leader has asked the controller to elect another replica. */
  yielded?(replica: Replica, reason: string): void
  /** A leader is about to be replaced by a follower that has not caught up in time. */
  handoverTimedOut?(replica: Replica): void
}

export interface ReplicationOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly cluster: ReplicationCluster
  readonly reporter: ReplicationReporter
  readonly events: ReplicationEvents
  /** The first fetch session id, which must change with each broker restart. */
  readonly firstSessionId: number
  readonly limits: () => ReplicationLimits
}

export interface ReplicationLimits {
  /** A follower that lags for longer is removed from the ISR (replica.lag.time.max.ms). */
  readonly lagMsMax: number
  /** A follower that has not fetched for this long is removed from the ISR. */
  readonly sessionTimeoutMs: number
  /** The size limit of a follower's Fetch response (replica.fetch.response.max.bytes). */
  readonly responseBytesMax: number
  /** The size limit per partition in a follower's Fetch response (replica.fetch.max.bytes). */
  readonly partitionBytesMax: number
  /** The rate limit for reassignments to this broker [follower.replication.throttled.rate]. Default: none. */
  readonly reassignmentBytesPerSecond?: number
  /** How long compaction waits for an absent follower (log.cleaner.replica.wait.max.ms). Default or −1: forever. */
  readonly purgeWaitMsMax?: number
  /** The time within which every replica should be verified (log.scrub.interval.ms). Default: no limit. */
  readonly scrubPassMs?: number
  /** Whether leaders push batches (replica.push.enable). Default: true. */
  readonly isPushEnabled?: boolean
}

/** Pass this to the ReplicaManager's constructor, and then the ReplicaManager to `start`. */
export class Replication implements ReplicationHost {
  readonly nodeId: number
  readonly clock: Clock
  readonly reporter: ReplicationReporter
  readonly #options: ReplicationOptions
  readonly #events: ReplicationEvents
  #partitions: ReplicaManager | null = null
  /** The fetchers, by the broker id of their leader. */
  readonly #fetchers = new Map<number, Fetcher>()
  readonly #fetchStates = new Map<Replica, FollowerFetchState>()
  /** One queue of fsyncs per log directory, so that a stalled disk delays only its own replicas. */
  readonly #diskQueues = new Map<Replica['directory'], (work: SteppedWork) => void>()
  readonly #throttle: ReassignmentThrottle
  readonly #pauseDetector: PauseDetector
  /** See Peers.catchUpAfterPause. */
  readonly catchUpAfterPause: () => Promise<void> | null
  readonly #pushConnections: PushConnections | undefined
  #sessions: FollowerSessions | null = null
  #scrub: Scrub | null = null
  #task: PeriodicTask | null = null

  constructor(options: ReplicationOptions) {
    this.#options = options
    this.nodeId = options.nodeId
    this.clock = options.clock
    this.reporter = options.reporter
    this.#pauseDetector = new PauseDetector(options.clock)
    this.catchUpAfterPause = pauseCatchUp(this.#pauseDetector, this.isUpToDate)
    const reassignmentBytesPerSecond = (): number =>
      options.limits().reassignmentBytesPerSecond ?? Number.POSITIVE_INFINITY
    this.#throttle = new ReassignmentThrottle(options.clock, reassignmentBytesPerSecond)
    const { cluster, clock, nodeId, limits } = options
    this.#pushConnections =
      cluster.push &&
      new PushConnections({
        ...cluster.push,
        clock,
        nodeId,
        isEnabled: () =>
          this.#sessions !== null &&
          (cluster.protocolVersion?.() ?? 0) >= PUSH_VERSION &&
          limits().isPushEnabled !== false,
        onSubscribe: (connection, message) => this.handleSubscribe(connection, message)
      })
    this.#events = {
      ...options.events,
      truncated(replica, fromOffset, toOffset) {
        options.reporter.truncated()
        options.events.truncated(replica, fromOffset, toOffset)
      }
    }
  }

  start(partitions: ReplicaManager): void {
    const { clock, nodeId, cluster, firstSessionId, reporter } = this.#options
    const onStorageError = (replica: Replica, error: Error): void => this.#events.unreadable(replica, error)
    this.#partitions = partitions
    this.#sessions = new FollowerSessions({ clock, partitions, reporter, onStorageError }, firstSessionId)
    const isLive = (brokerId: number): boolean => cluster.isLive?.(brokerId) === true
    const repair = new ReplicaRepair({
      clock,
      nodeId,
      partitions,
      isLive,
      alterIsr: proposal => cluster.alterIsr(proposal),
      comparesLogs: () => (cluster.protocolVersion?.() ?? 0) >= LOG_COMPARISON_VERSION,
      follow: (...args) => this.follow(...args),
      onFound: (...args) => this.#events.corrupt(...args)
    })
    const passMs = (): number | undefined => this.#options.limits().scrubPassMs
    this.#scrub = new Scrub({ clock, partitions, tickMs: TICK_MS, passMs, reporter: reporter.scrub })
    const diskFullReporter =
      cluster.disks === undefined ? null : new DiskFullReporter({ clock, nodeId, partitions, cluster: cluster.disks })
    // Computed once per tick, because it looks at each partition of a follower that has stopped fetching.
    const fetchingByBroker = new Map<number, boolean>()
    const stuckLeaders = new StuckLeaders({
      clock,
      isLive,
      isFetching: brokerId => {
        if (!fetchingByBroker.has(brokerId)) fetchingByBroker.set(brokerId, this.#isFetching(brokerId))
        return fetchingByBroker.get(brokerId) === true
      },
      onYield: ({ replica }, reason) => this.#events.yielded?.(replica, reason)
    })
    const { lagMsMax, sessionTimeoutMs } = this
    const leaderChecks = new LeaderChecks({ clock, partitions, stuckLeaders, lagMsMax, sessionTimeoutMs })
    this.#task = this.#options.tasks.repeat({ name: 'replication', isCritical: true, intervalMs: TICK_MS }, () => {
      this.#pauseDetector.tick()
      fetchingByBroker.clear()
      leaderChecks.tick()
      const followerIds = this.#sessions?.followersSince(clock.monotonicMs() - this.sessionTimeoutMs()) ?? []
      this.#pushConnections?.tick([...this.#fetchers.keys(), ...followerIds])
      repair.tick()
      diskFullReporter?.tick()
      this.#scrub?.tick()
    })
  }

  #isFetching(brokerId: number): boolean {
    const sinceMs = this.clock.monotonicMs() - this.sessionTimeoutMs()
    return this.#pauseDetector.sinceMs >= sinceMs || this.#sessions?.isActiveSince(brokerId, sinceMs) === true
  }

  /** Stops fetching and serving followers. */
  stop(): void {
    this.#task?.stop()
    this.#scrub?.stop()
    this.#sessions?.close()
    this.#sessions = null
    for (const fetcher of this.#fetchers.values()) fetcher.close()
    this.#fetchers.clear()
    for (const fetchState of this.#fetchStates.values()) fetchState.end()
    this.#fetchStates.clear()
    this.#pushConnections?.closeAll()
  }

  /** Takes over a push connection from a broker whose identity the caller has verified. */
  acceptPushConnection(brokerId: number, socket: Socket): void {
    this.#pushConnections?.add(brokerId, socket)
  }

  /** Starts a push stream for a follower. Returns false if the follower must fetch instead. */
  handleSubscribe(connection: PushConnection, message: SubscribeMessage): boolean {
    return this.#sessions?.subscribe(connection, message) === true
  }

  /** Serves a follower whose identity the caller has verified. Returns null if this broker is shutting down. */
  handleFetch(
    request: FetchRequest,
    context: ResponseContext
  ): Input<FetchResponse> | Promise<Input<FetchResponse>> | null {
    return this.#sessions?.fetch(request, context) ?? null
  }

  /**
   * Like `handleFetch`, but null unless the request's replica id is `peerId`, the broker that opened the connection.
   */
  serveFetch(
    request: FetchRequest,
    context: ResponseContext,
    peerId?: number | null
  ): ReturnType<Replication['handleFetch']> {
    return peerId === request.replicaState.replicaId ? this.handleFetch(request, context) : null
  }

  /** Resolves when this broker's successors have the records that it has acknowledged, or at the request's timeout. */
  async prepareHandover(request: HandoverRequest, reached: HandoverHost['reached']): Promise<void> {
    const partitions = this.#partitions
    const onTimeout = (replica: Replica): void => this.#events.handoverTimedOut?.(replica)
    if (partitions !== null) await prepareHandover({ clock: this.clock, partitions, reached, onTimeout }, request)
  }

  /** See ReplicaManager.describeLog. */
  describeLog(topicId: string, index: number): LogReport | null {
    return this.#partitions?.describeLog(topicId, index) ?? null
  }

  /** Each follower broker's highest lag over its partitions. */
  lags(): PeerState[] {
    const byPeer = new Map<number, { lagMessages: number; lagMs: number }>()
    for (const leadership of this.#partitions?.leaderships() ?? []) {
      for (const { brokerId, messages, ms } of leadership.followerLags()) {
        const maxLag = byPeer.get(brokerId) ?? { lagMessages: 0, lagMs: 0 }
        byPeer.set(brokerId, {
          lagMessages: Math.max(maxLag.lagMessages, messages),
          lagMs: Math.max(maxLag.lagMs, ms)
        })
      }
    }
    return [...byPeer].map(([peer, lag]) => ({
      peer,
      ...lag,
      pushStreams: this.#pushConnections?.get(peer)?.outbound.size ?? 0
    }))
  }

  lastPauseEndMs = (): number => this.#pauseDetector.sinceMs

  isDiskFull = (brokerId: number): boolean => this.#options.cluster.disks?.isFull(brokerId) === true

  /** Producers wait for the ISR, so a follower with a full disk is removed quickly, unless the leader's is full too. */
  lagMsMax = (brokerId: number): number => {
    const { lagMsMax } = this.#options.limits()
    const isStuck = this.isDiskFull(brokerId) && !this.isDiskFull(this.nodeId)
    return isStuck ? Math.min(DISK_FULL_LAG_MS_MAX, lagMsMax) : lagMsMax
  }

  sessionTimeoutMs = (): number => this.#options.limits().sessionTimeoutMs

  /**
   * How long compaction waits for an absent follower. Unlimited while a broker may run an older release, which would
   * not resync after missing tombstones.
   */
  purgeWaitMsMax = (): number => {
    const { cluster, limits } = this.#options
    const { purgeWaitMsMax = -1 } = limits()
    const isResyncCertain = (cluster.protocolVersion?.() ?? 0) >= PURGED_OFFSET_VERSION
    return isResyncCertain && purgeWaitMsMax >= 0 ? purgeWaitMsMax : Number.POSITIVE_INFINITY
  }

  isEligible = (brokerId: number, brokerEpoch: number): boolean =>
    this.#options.cluster.isEligible(brokerId, brokerEpoch)

  alterIsr = (proposal: IsrProposal): Promise<IsrResponse> => this.#options.cluster.alterIsr(proposal)

  isUpToDate = (): Promise<boolean> => this.#options.cluster.isUpToDate()

  follow(replica: Replica, leader: number, leaderEpoch: number): void {
    const oldState = this.#fetchStates.get(replica)
    const isSameLeader = oldState?.leader === leader && oldState.leaderEpoch === leaderEpoch
    if (isSameLeader && oldState.isWithdrawn === (replica.repairState !== 'fetching')) return
    // Get the fetcher before the old fetch state ends, so that a connection to the same leader stays open.
    const fetcher = this.#fetcherOf(leader)
    this.#stopFollowing(oldState)
    const fetchState = new FollowerFetchState(replica, {
      leader,
      leaderEpoch,
      events: this.#events,
      onDurable: state => fetcher.durable(state),
      backgroundLogStart: {
        run: work => this.#queueDiskWork(replica, work),
        onMoved: state => fetcher.logStartMoved(state)
      }
    })
    this.#fetchStates.set(replica, fetchState)
    fetcher.add(fetchState)
    if (oldState !== undefined) this.#closeFetcherIfIdle(oldState.leader)
  }

  unfollow(replica: Replica): void {
    const fetchState = this.#fetchStates.get(replica)
    if (fetchState === undefined) return
    this.#stopFollowing(fetchState)
    this.#closeFetcherIfIdle(fetchState.leader)
  }

  #queueDiskWork({ directory }: Replica, work: SteppedWork): void {
    const enqueue = this.#diskQueues.get(directory) ?? lockstepQueue(this.clock)
    this.#diskQueues.set(directory, enqueue)
    enqueue(work)
  }

  #stopFollowing(fetchState: FollowerFetchState | undefined): void {
    if (fetchState === undefined) return
    fetchState.end()
    this.#fetchStates.delete(fetchState.replica)
    this.#fetchers.get(fetchState.leader)?.remove(fetchState)
  }

  #closeFetcherIfIdle(leader: number): void {
    const fetcher = this.#fetchers.get(leader)
    if (fetcher?.size !== 0) return
    fetcher.close()
    this.#fetchers.delete(leader)
  }

  #fetcherOf(leader: number): Fetcher {
    const existingFetcher = this.#fetchers.get(leader)
    if (existingFetcher !== undefined) return existingFetcher
    const { nodeId, clock, cluster, reporter, limits } = this.#options
    const fetcher = new Fetcher({
      clock,
      link: () => cluster.link(leader),
      pushConnection: () => this.#pushConnections?.get(leader) ?? null,
      nodeId,
      brokerEpoch: () => cluster.brokerEpoch(),
      bytesMax: () => limits().responseBytesMax,
      partitionBytesMax: () => limits().partitionBytesMax,
      throttle: this.#throttle,
      onFailed: error => reporter.fetchFailed(leader, error),
      onRecords: ({ replica }, byteCount) => reporter.bytesIn(byteCount, replica.isAdding)
    })
    this.#fetchers.set(leader, fetcher)
    return fetcher
  }
}
