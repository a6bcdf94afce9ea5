// Finds the offset resets among OffsetCommit requests. An admin client commits without group membership, but so does a
// consumer with manual assignment. They differ in that the consumer fetches the partitions that it commits.
// KafkaJS's admin client instead joins the group, commits and leaves.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import {
  type LeaveGroupRequest,
  leaveGroupApi,
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  offsetCommitApi
} from '@streambus/protocol'
import type { TopicPartition } from '../../coordinator/group/offsets/offset-metadata-manager.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import {
  type RequestReporter,
  SILENT_REQUEST_REPORTER,
  type TrackedRequest
} from '../../net/pipeline/request-reporter.ts'
import type { Session } from '../../security/session.ts'
import type { CurrentValues } from './change-describer.ts'

/** After this many commits of partitions that it has fetched, a client counts as a consumer of the group. */
const CONSUMER_COMMITS = 3
/** A consumer is forgotten after this time without a commit. It exceeds the usual checkpoint intervals. */
const CONSUMER_EXPIRY_MS = 30 * 60_000
const COMMITTERS_MAX = 20_000
/** Bounds the memory: a committer counts once more for each this many characters of its ids. */
const COMMITTER_ID_LENGTH = 256
/**
 * How long a suspected reset waits for another commit or fetch, which would show that the client is a consumer. After a
 * failover, a consumer may commit before its first fetch from the new leader, or retry an old commit after a newer one.
 * The time exceeds the default `auto.commit.interval.ms`.
 */
const RECHECK_MS = 6_000
/** An admin client that has joined the group leaves within this time of its first commit. KafkaJS takes 5 s. */
const ADMIN_MEMBER_MS = 15_000
const CHECKED_PARTITIONS_MAX = 20
const CHECKS_MAX = 1_000

export interface OffsetMove extends TopicPartition {
  readonly from: number
  readonly to: number
}

export interface OffsetReset {
  readonly groupId: string
  readonly moves: readonly OffsetMove[]
  readonly clientId: string
  readonly session: Pick<Session, 'principal' | 'host' | 'connectionId'>
  readonly correlationId: number
  readonly timeMs: number
}

export interface OffsetResetOptions {
  readonly clock: Clock
  readonly image: Pick<MetadataImage, 'topicById'>
  readonly offsets: CurrentValues['offsets']
  /** Whether consumers have subscribed in the group. Its commits then normally come from members. */
  readonly hasHadMembers: (groupId: string) => boolean
  /** The member of a classic group, as an object that stays the same until the member leaves. */
  readonly classicMember: (groupId: string, memberId: string) => object | undefined
  /** For each partition, whether a client with this id has recently fetched it; null if that is unknown. */
  readonly hasFetched: (clientId: string, partitions: readonly TopicPartition[]) => Promise<readonly (boolean | null)[]>
  readonly onReset: (reset: OffsetReset) => void
  readonly onError: (error: Error) => void
}

interface Committer {
  fetchedCommits: number
  lastMs: number
}

/** The first commits of a member, which may be an admin client. */
interface FirstCommits {
  readonly sinceMs: number
  /** By partition, from the first old offset to the last new one. */
  readonly moves: Map<string, OffsetMove>
  latest: OffsetReset | null
}

interface PendingCommit {
  readonly groupId: string
  readonly onCommitted: (commit: OffsetReset) => void
  /** With the position of each partition in the request, which is also its position in the response. */
  readonly moves: readonly (readonly [topicIndex: number, partitionIndex: number, move: OffsetMove])[]
}

export class OffsetResets {
  /** The request pipeline's hooks. The commit of a member or of a known consumer costs a few map lookups. */
  readonly reporter: RequestReporter
  readonly #options: OffsetResetOptions
  /** The clients that commit without membership, by group and client. */
  readonly #committers = new Map<string, Map<string, Committer>>()
  /** Null once the member has stayed too long to be an admin client. */
  readonly #firstCommits = new WeakMap<object, FirstCommits | null>()
  readonly #pending = new WeakMap<TrackedRequest, PendingCommit>()
  #committerCount = 0
  #checkCount = 0

  constructor(options: OffsetResetOptions) {
    this.#options = options
    const { key } = offsetCommitApi
    this.reporter = {
      ...SILENT_REQUEST_REPORTER,
      started: (track, request) => {
        if (track.apiKey === key) this.#started(track, request as OffsetCommitRequest)
        else if (track.apiKey === leaveGroupApi.key) this.#leaving(request as LeaveGroupRequest)
      },
      finished: (track, response) => track.apiKey === key && this.#finished(track, response as OffsetCommitResponse)
    }
  }

  #started(track: TrackedRequest, request: OffsetCommitRequest): void {
    const { groupId, memberId } = request
    if (memberId === '') {
      const committer = this.#committerOf(groupId, track)
      if (committer.fetchedCommits >= CONSUMER_COMMITS) return
      return this.#follow(track, request, commit => this.#report(commit, () => this.#isReset(commit, committer)))
    }
    // The group's consumers subscribe, so its earlier commits without membership were not theirs.
    this.#committers.delete(groupId)
    const first = this.#firstCommitsOf(this.#options.classicMember(groupId, memberId))
    if (first === null) return
    this.#follow(track, request, commit => {
      first.latest = commit
      for (const move of commit.moves) {
        const key = `${move.topic}-${move.partition}`
        first.moves.set(key, { ...move, from: (first.moves.get(key) ?? move).from })
      }
    })
  }

  /** A member that leaves right after its first commits has reset the offsets, unless it has consumed up to them. */
  #leaving({ groupId, memberId, members }: LeaveGroupRequest): void {
    const member = this.#options.classicMember(groupId, members[0]?.memberId ?? memberId)
    const first = this.#firstCommitsOf(member)
    if (first === null || first.latest === null) return
    const reset = { ...first.latest, moves: [...first.moves.values()].filter(({ from, to }) => from !== to) }
    first.latest = null
    first.moves.clear()
    if (reset.moves.length === 0) return
    this.#report(reset, async () => isRewind(reset) || (await this.#hasFetched(reset)) === false)
  }

  #firstCommitsOf(member: object | undefined): FirstCommits | null {
    const known = member === undefined ? null : this.#firstCommits.get(member)
    if (member === undefined || known === null) return null
    const nowMs = this.#options.clock.monotonicMs()
    const first = known ?? { sinceMs: nowMs, moves: new Map(), latest: null }
    const current = nowMs - first.sinceMs <= ADMIN_MEMBER_MS ? first : null
    this.#firstCommits.set(member, current)
    return current
  }

  /** Calls `onCommitted` if the request succeeds in moving an existing offset. */
  #follow(
    track: TrackedRequest,
    { groupId, topics }: OffsetCommitRequest,
    onCommitted: PendingCommit['onCommitted']
  ): void {
    const { image, offsets } = this.#options
    const committed = offsets(groupId)
    const moves = topics.flatMap(({ name, topicId, partitions }, topicIndex) => {
      const topic = name || (image.topicById(topicId)?.name ?? '')
      return partitions.flatMap(({ partitionIndex: partition, committedOffset: to }, index) => {
        const from = committed.get(topic)?.get(partition)?.offset ?? to
        return from === to ? [] : [[topicIndex, index, { topic, partition, from, to }] as const]
      })
    })
    if (moves.length > 0) this.#pending.set(track, { groupId, onCommitted, moves })
  }

  #finished(track: TrackedRequest, { topics }: OffsetCommitResponse): void {
    const pending = this.#pending.get(track)
    if (pending === undefined) return
    const moves = pending.moves.flatMap(([i, j, move]) => (topics[i]?.partitions[j]?.errorCode === 0 ? move : []))
    if (moves.length === 0) return
    const { clientId, correlationId } = track
    const { principal, host, connectionId } = track.session
    const session = { principal, host, connectionId }
    const timeMs = this.#options.clock.wallMs()
    pending.onCommitted({ groupId: pending.groupId, moves, clientId, session, correlationId, timeMs })
  }

  #report(reset: OffsetReset, check: () => Promise<boolean>): void {
    const { onReset, onError } = this.#options
    this.#checkCount++
    check()
      .then(isReset => isReset && onReset(reset))
      .catch(onError)
      .finally(() => this.#checkCount--)
  }

  /**
   * Whether a commit without membership is an offset reset. A fetch under the same client id proves little, because an
   * admin client and the consumers may all use their library's default id. So a commit that bypasses the group's
   * members, or moves an offset back, is a reset unless further commits show a consumer.
   */
  async #isReset(reset: OffsetReset, committer: Committer): Promise<boolean> {
    const { clock, hasHadMembers, onError } = this.#options
    const check = this.#hasFetched(reset).then(hasFetched => {
      if (hasFetched === true) committer.fetchedCommits++
      return hasFetched
    })
    if (hasHadMembers(reset.groupId)) {
      check.catch(onError)
      return true
    }
    const hasFetched = await check
    if (!isRewind(reset) && hasFetched !== false) return false
    await sleep(clock, RECHECK_MS)
    const hasOtherCommits = committer.fetchedCommits > (hasFetched === true ? 1 : 0)
    return !hasOtherCommits && (isRewind(reset) || (await this.#hasFetched(reset)) === false)
  }

  async #hasFetched({ clientId, moves }: OffsetReset): Promise<boolean | null> {
    if (this.#checkCount > CHECKS_MAX) return null
    const partitions = moves.slice(0, CHECKED_PARTITIONS_MAX).map(({ topic, partition }) => ({ topic, partition }))
    const results = await this.#options.hasFetched(clientId, partitions)
    if (results.includes(true)) return true
    return results.includes(false) ? false : null
  }

  #committerOf(groupId: string, { clientId, session }: TrackedRequest): Committer {
    const nowMs = this.#options.clock.monotonicMs()
    const key = `${session.host} ${session.principal} ${clientId}`
    const known = this.#committers.get(groupId)?.get(key)
    const committer = known ?? { fetchedCommits: 0, lastMs: nowMs }
    if (nowMs - committer.lastMs > CONSUMER_EXPIRY_MS) committer.fetchedCommits = 0
    committer.lastMs = nowMs
    if (known !== undefined) return known
    this.#committerCount += 1 + Math.floor((groupId.length + key.length) / COMMITTER_ID_LENGTH)
    if (this.#committerCount > COMMITTERS_MAX) {
      this.#committers.clear()
      this.#committerCount = 0
    }
    this.#committers.set(groupId, (this.#committers.get(groupId) ?? new Map<string, Committer>()).set(key, committer))
    return committer
  }
}

function isRewind({ moves }: OffsetReset): boolean {
  return moves.some(({ from, to }) => to < from)
}
