// Everything that a broker does for replicas on other brokers, and they for its own.
import type { Clock, Timer } from '@streambus/base'
import type { FetchRequest, FetchResponse, Input } from '@streambus/protocol'
import type { LogReport } from '../inter-broker/log-report.ts'
import type { IsrAnswer, IsrProposal } from '../partition/isr-tracker.ts'
import type { PartitionSet, ReplicationHost } from '../partition/partition-set.ts'
import type { Replica } from '../partition/replica.ts'
import type { PeerState, ReplicationProbe } from '../partition/replication-probe.ts'
import { Awake } from './awake.ts'
import { Fetcher, type LeaderLink } from './fetcher.ts'
import type { AnswerRoom } from './follower-session.ts'
import { FollowerSessions } from './follower-sessions.ts'
import { Following, type FollowingEvents } from './following.ts'
import { MoveThrottle } from './move-throttle.ts'
import { ReplicaRepair } from './replica-repair.ts'
import { type ClusterRoom, RoomNews } from './room-news.ts'
import { Scrub } from './scrub.ts'

/** How soon a follower that has fallen silent is noticed, beyond the time that it has. */
const REVIEW_MS = 250

/** A follower whose disk is full, and that is behind for longer, gets nothing more. */
const FULL_LAG_MS_MAX = 500

/** What replication needs of the cluster. */
export interface ClusterPort {
  /** Of this broker's registration; −1 before it. */
  brokerEpoch(): number
  /** A connection for the fetches from broker `brokerId`; made when the first one is sent. */
  link(brokerId: number): LeaderLink
  /** See InSyncHost. */
  isEligible(brokerId: number, brokerEpoch: number): boolean
  alterIsr(proposal: IsrProposal): Promise<IsrAnswer>
  isUpToDate(): Promise<boolean>
  /** Default: no disk is ever full. */
  readonly room?: ClusterRoom
}

export interface ReplicationEvents extends FollowingEvents {
  /** A replica that leads cannot read its log: another one should lead. */
  unreadable(replica: Replica, error: Error): void
  /** Some of its records are not what was written. `isBackedUp`: it gets them from another replica, by itself. */
  damaged(replica: Replica, isBackedUp: boolean): void
}

export interface ReplicationOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly cluster: ClusterPort
  readonly probe: ReplicationProbe
  readonly events: ReplicationEvents
  /** Another one after each start. */
  readonly firstSessionId: number
  readonly limits: () => ReplicationLimits
}

export interface ReplicationLimits {
  /** [replica.lag.time.max.ms] */
  readonly lagMsMax: number
  /** A follower that has not asked for so long does not count any more. */
  readonly silentMsMax: number
  /** [replica.fetch.response.max.bytes] */
  readonly responseBytesMax: number
  /** [replica.fetch.max.bytes] */
  readonly partitionBytesMax: number
  /** Of what is being moved to this broker [follower.replication.throttled.rate]. Default: as much as there is. */
  readonly movedBytesPerSecond?: number
}

/** To be given to the partition set, and the partition set to `start`. */
export class Replication implements ReplicationHost {
  readonly nodeId: number
  readonly clock: Clock
  readonly probe: ReplicationProbe
  readonly #options: ReplicationOptions
  readonly #events: ReplicationEvents
  #partitions: PartitionSet | null = null
  /** By broker. */
  readonly #fetchers = new Map<number, Fetcher>()
  readonly #followed = new Map<Replica, Following>()
  readonly #throttle: MoveThrottle
  readonly #awake: Awake
  #sessions: FollowerSessions | null = null
  #timer: Timer | null = null

  constructor(options: ReplicationOptions) {
    this.#options = options
    this.nodeId = options.nodeId
    this.clock = options.clock
    this.probe = options.probe
    this.#awake = new Awake(options.clock)
    const movedBytesPerSecond = (): number => options.limits().movedBytesPerSecond ?? Number.POSITIVE_INFINITY
    this.#throttle = new MoveThrottle(options.clock, movedBytesPerSecond)
    this.#events = {
      ...options.events,
      truncated(replica, fromOffset, toOffset) {
        options.probe.truncated()
        options.events.truncated(replica, fromOffset, toOffset)
      }
    }
  }

  start(partitions: PartitionSet): void {
    const { clock, nodeId, cluster, firstSessionId, probe } = this.#options
    const onStorageError = (replica: Replica, error: Error): void => this.#events.unreadable(replica, error)
    this.#partitions = partitions
    this.#sessions = new FollowerSessions({ clock, partitions, probe, onStorageError }, firstSessionId)
    const damage = new ReplicaRepair({
      clock,
      nodeId,
      partitions,
      alterIsr: proposal => cluster.alterIsr(proposal),
      follow: (...of) => this.follow(...of),
      onFound: (...of) => this.#events.damaged(...of)
    })
    const scrub = new Scrub(partitions)
    const room = cluster.room === undefined ? null : new RoomNews({ clock, nodeId, partitions, cluster: cluster.room })
    const review = (): void => {
      this.#awake.look()
      for (const leadership of partitions.leaderships()) leadership.reviewFollowers()
      damage.review()
      room?.review()
      scrub.step()
      this.#timer = clock.after(REVIEW_MS, review)
    }
    this.#timer = clock.after(REVIEW_MS, review)
  }

  /** Nothing is fetched or answered any more. */
  stop(): void {
    this.#timer?.cancel()
    this.#sessions?.close()
    this.#sessions = null
    for (const fetcher of this.#fetchers.values()) fetcher.close()
    this.#fetchers.clear()
    for (const following of this.#followed.values()) following.end()
    this.#followed.clear()
  }

  /** Answers a follower, which `request` names and which was found to be that broker. Null: this broker is stopping. */
  answer(request: FetchRequest, room: AnswerRoom): Input<FetchResponse> | Promise<Input<FetchResponse>> | null {
    return this.#sessions?.fetch(request, room) ?? null
  }

  /** Like `answer`, but null unless the request's replica id is `peerId`, the broker that opened the connection. */
  serveFetch(request: FetchRequest, room: AnswerRoom, peerId?: number | null): ReturnType<Replication['answer']> {
    return peerId === request.replicaState.replicaId ? this.answer(request, room) : null
  }

  /** See PartitionSet.describeLog. */
  describeLog(topicId: string, index: number): LogReport | null {
    return this.#partitions?.describeLog(topicId, index) ?? null
  }

  /** By how much each follower is behind in the partition where it is worst. */
  lags(): PeerState[] {
    const byPeer = new Map<number, { lagMessages: number; lagMs: number }>()
    for (const leadership of this.#partitions?.leaderships() ?? []) {
      for (const { brokerId, messages, ms } of leadership.followerLags()) {
        const worst = byPeer.get(brokerId) ?? { lagMessages: 0, lagMs: 0 }
        byPeer.set(brokerId, {
          lagMessages: Math.max(worst.lagMessages, messages),
          lagMs: Math.max(worst.lagMs, ms)
        })
      }
    }
    return [...byPeer].map(([peer, lag]) => ({ peer, ...lag }))
  }

  awakeSinceMs = (): number => this.#awake.sinceMs

  /** Producers wait for a follower in sync: not for one that has no room, while there is some here. */
  lagMsMax = (brokerId: number): number => {
    const { cluster, nodeId, limits } = this.#options
    const { lagMsMax } = limits()
    const isStuck = cluster.room?.isFull(brokerId) === true && !cluster.room.isFull(nodeId)
    return isStuck ? Math.min(FULL_LAG_MS_MAX, lagMsMax) : lagMsMax
  }

  silentMsMax = (): number => this.#options.limits().silentMsMax

  isEligible = (brokerId: number, brokerEpoch: number): boolean =>
    this.#options.cluster.isEligible(brokerId, brokerEpoch)

  alterIsr = (proposal: IsrProposal): Promise<IsrAnswer> => this.#options.cluster.alterIsr(proposal)

  isUpToDate = (): Promise<boolean> => this.#options.cluster.isUpToDate()

  follow(replica: Replica, leader: number, leaderEpoch: number): void {
    const present = this.#followed.get(replica)
    const isSame = present?.leader === leader && present.leaderEpoch === leaderEpoch
    if (isSame && present.isWithdrawn === (replica.standing !== 'counted')) return
    // Before the old one ends: a connection that both can use stays.
    const fetcher = this.#fetcherOf(leader)
    this.#end(present)
    const onDurable = (durable: Following): void => fetcher.durable(durable)
    const following = new Following(replica, { leader, leaderEpoch, events: this.#events, onDurable })
    this.#followed.set(replica, following)
    fetcher.add(following)
    if (present !== undefined) this.#closeIdle(present.leader)
  }

  unfollow(replica: Replica): void {
    const following = this.#followed.get(replica)
    if (following === undefined) return
    this.#end(following)
    this.#closeIdle(following.leader)
  }

  #end(following: Following | undefined): void {
    if (following === undefined) return
    following.end()
    this.#followed.delete(following.replica)
    this.#fetchers.get(following.leader)?.remove(following)
  }

  #closeIdle(leader: number): void {
    const fetcher = this.#fetchers.get(leader)
    if (fetcher?.size !== 0) return
    fetcher.close()
    this.#fetchers.delete(leader)
  }

  #fetcherOf(leader: number): Fetcher {
    const present = this.#fetchers.get(leader)
    if (present !== undefined) return present
    const { nodeId, clock, cluster, probe, limits } = this.#options
    const fetcher = new Fetcher({
      clock,
      link: () => cluster.link(leader),
      nodeId,
      brokerEpoch: () => cluster.brokerEpoch(),
      bytesMax: () => limits().responseBytesMax,
      partitionBytesMax: () => limits().partitionBytesMax,
      throttle: this.#throttle,
      onFailed: error => probe.fetchFailed(leader, error),
      onRecords: ({ replica }, byteCount) => probe.bytesIn(byteCount, replica.isMoving)
    })
    this.#fetchers.set(leader, fetcher)
    return fetcher
  }
}
