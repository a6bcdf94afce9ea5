// Copies the partitions of one mirror that this broker leads, with a fetch loop for each broker of the source.
import { AssertionError, assert } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import { ZERO_UUID } from '@streambus/protocol'
import { type Connection, sleep } from '@streambus/wire-client'
import type { Leadership } from '../../replica/leadership.ts'
import type { PartitionProgress } from '../../rpc/mirror/copy-shapes.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { failTopics, type MirrorContext, topicsOf } from '../context.ts'
import { paced } from '../workers.ts'
import { applyFetched, type FetchRound, fetchFrom, firstBehind } from './fetch-round.ts'
import { followLogStarts } from './log-starts.ts'
import { missedRecordProblems } from './missed-records.ts'
import { FETCH_WAIT_MS, PartitionCopy } from './partition-copy.ts'
import { firstBatchOf } from './source-batches.ts'
import { SourceLeaders } from './source-leaders.ts'
import { SourceQuota } from './source-quota.ts'
import { CopyThrottle } from './throttle.ts'

const CONGESTED_WAIT_MS = 5
/**
 * A loop that has caught up pauses between requests, so that it does not fetch and fsync each batch by itself. With 200
 * partitions, a response below 256 KiB is followed by a pause of 10 + 200 × 0.05 = 20 ms.
 */
const LINGER = { belowBytes: 256 * 1024, ms: 10, msPerPartition: 0.05 }
const TASK_INTERVAL_MS = 200
const THROTTLE_INTERVAL_MS = 2_000
/** An isolated leader of the source keeps responding without records, so working routes are looked up again too. */
const REFRESH_INTERVAL_MS = 5_000
const OVERDUE_MS = 2_000

interface Loop {
  readonly brokerId: number
  /** See `SourceQuota.laneOf`. */
  readonly lane: number
  /** When the current request began. */
  startedMs: number
  connection: Connection | null
}

export class LinkCopy {
  /** Includes the partitions that other brokers lead. */
  partitionCount = 0
  readonly #context: MirrorContext
  readonly #throttle: CopyThrottle
  readonly #quota: SourceQuota
  /** In fetch order: a partition that has received records moves to the end. */
  readonly #copies = new Map<Leadership, PartitionCopy>()
  /** By `#loopKeyOf`. */
  readonly #loops = new Map<number, Loop>()
  readonly #startIfDue: Record<'route' | 'refresh' | 'fail' | 'delete' | 'share', ReturnType<typeof paced>>
  readonly #leaders: SourceLeaders
  #link: MirrorLink
  /** The other brokers that lead partitions of this mirror. */
  #otherLeaders: readonly number[] = []
  #otherProgress = new Map<number, readonly PartitionProgress[] | null>()

  constructor(context: MirrorContext, link: MirrorLink) {
    this.#context = context
    this.#link = link
    const task = (intervalMs = TASK_INTERVAL_MS): ReturnType<typeof paced> => paced(context, intervalMs)
    this.#startIfDue = {
      route: task(),
      refresh: task(REFRESH_INTERVAL_MS),
      fail: task(),
      delete: task(),
      share: task(THROTTLE_INTERVAL_MS)
    }
    this.#throttle = new CopyThrottle(context.clock)
    this.#quota = new SourceQuota(context.clock)
    this.#leaders = new SourceLeaders(context.clock, () => context.source(this.#link))
  }

  tick(link: MirrorLink): void {
    this.#link = link
    this.#findLeaderships()
    this.#throttle.update(
      link.bytesPerSecond,
      this.#otherLeaders.map(id => this.#otherProgress.get(id) ?? null)
    )
    const copies: PartitionCopy[] = []
    for (const copy of this.#copies.values()) {
      if (copy.isActive) copies.push(copy)
      else copy.route = null
      // Without a topic id, only the records show whether the topic was re-created while the copy has waited.
      if (copy.sourceTopicId === ZERO_UUID && (!copy.isActive || copy.writeProblem !== null)) copy.compareAgain()
    }
    const unrouted = copies.filter(copy => this.#needsLookUp(copy))
    if (unrouted.length > 0) this.#startIfDue.route(() => this.#lookUp(unrouted))
    if (unrouted.length < copies.length) this.#startIfDue.refresh(() => this.#lookUp(copies))
    if (link.bytesPerSecond !== null && copies.length > 0) this.#startIfDue.share(() => this.#readOtherLeaders())
    this.#startIfDue.delete(() => followLogStarts(this.#context, this.#copies.values()))
    this.#startIfDue.fail(() => this.#storeFailures())
    this.#startLoops()
  }

  problems({ name }: MirrorLink): readonly MirrorProblem[] {
    return [...missedRecordProblems(this.#context, name), ...this.#quota.problems]
  }

  stop(): void {
    for (const copy of this.#copies.values()) copy.route = null
    this.#copies.clear()
  }

  localProgress(): PartitionProgress[] {
    this.#findLeaderships()
    return Array.from(this.#copies.values(), copy => copy.progress())
  }

  async progress(): Promise<PartitionProgress[]> {
    this.#findLeaderships()
    const others = await this.#readOtherLeaders()
    const { image } = this.#context
    return [...others, ...this.localProgress()].filter(
      ({ topicId, index, leaderEpoch }) => image.topicById(topicId)?.partitions[index]?.leaderEpoch === leaderEpoch
    )
  }

  async #readOtherLeaders(): Promise<PartitionProgress[]> {
    const responses = await Promise.all(
      this.#otherLeaders.map(async id => {
        const response = await this.#context.peers.call(id, 'mirrorProgress', [this.#link.name]).catch(() => null)
        return [id, response] as const
      })
    )
    const isMirroring = ({ topicId }: PartitionProgress): boolean =>
      this.#context.image.topicById(topicId)?.mirror?.state === 'mirroring'
    this.#otherProgress = new Map(responses.map(([id, all]) => [id, all?.length ? all.filter(isMirroring) : null]))
    return responses.flatMap(([, partitions]) => partitions ?? [])
  }

  #findLeaderships(): void {
    const { image, partitions, nodeId } = this.#context
    const ended = new Set(this.#copies.keys())
    const otherLeaders = new Set<number>()
    this.partitionCount = 0
    for (const topic of topicsOf(image, this.#link.name)) {
      this.partitionCount += topic.partitions.length
      for (const { index, leader: leaderId } of topic.partitions) {
        if (leaderId >= 0 && leaderId !== nodeId) otherLeaders.add(leaderId)
        const leader = partitions.leaderById(topic.id, index)
        if (typeof leader === 'string') continue
        ended.delete(leader)
        const current = this.#copies.get(leader)
        if (current?.sourceTopicId === topic.mirror.sourceTopicId) continue
        // Discards the response that is in flight for the replaced copy.
        if (current !== undefined) current.route = null
        this.#copies.set(leader, new PartitionCopy(this.#context, leader, topic.mirror))
      }
    }
    for (const leader of ended) this.#copies.delete(leader)
    this.#otherLeaders = [...otherLeaders]
  }

  /** True without a route, or if the request is overdue: a broker that does not respond may no longer be the leader. */
  #needsLookUp(copy: PartitionCopy): boolean {
    if (copy.route === null) return true
    const loop = this.#loops.get(this.#loopKeyOf(copy))
    if (loop === undefined || (loop.connection?.throttleMs ?? 0) > 0) return false
    return this.#context.clock.monotonicMs() - loop.startedMs > OVERDUE_MS
  }

  /** Identifies the source's broker and the lane. NaN without a route. */
  #loopKeyOf(copy: PartitionCopy): number {
    return (copy.route?.leaderId ?? Number.NaN) + this.#quota.laneOf(copy) * 2 ** 31
  }

  #lookUp(copies: readonly PartitionCopy[]): Promise<void> {
    const lookUp = this.#leaders.lookUp(copies).then(() => this.#startLoops())
    return waitAtMost(this.#context.clock, OVERDUE_MS, lookUp)
  }

  #startLoops(): void {
    for (const copy of this.#copies.values()) {
      const key = this.#loopKeyOf(copy)
      if (copy.route === null || this.#loops.has(key) || !copy.isActive || copy.writeProblem !== null) continue
      void this.#run(key, {
        brokerId: copy.route.leaderId,
        lane: this.#quota.laneOf(copy),
        startedMs: 0,
        connection: null
      })
    }
  }

  async #run(key: number, loop: Loop): Promise<void> {
    assert(!this.#loops.has(key), 'a connection to the source has one fetch loop')
    this.#loops.set(key, loop)
    for (;;) {
      loop.startedMs = this.#context.clock.monotonicMs()
      const copies = [...this.#copies.values()].filter(
        copy => this.#loopKeyOf(copy) === key && copy.isActive && !copy.writeProblem
      )
      if (copies.length === 0) break
      try {
        const pauseMs = Math.min(this.#throttle.delayMs, FETCH_WAIT_MS) || (await this.#fetch(loop, copies))
        if (pauseMs > 0) await sleep(this.#context.clock, pauseMs)
      } catch (error) {
        if (error instanceof AssertionError) throw error
        for (const copy of copies) if (this.#loopKeyOf(copy) === key) copy.interrupt(error as Error)
      }
    }
    this.#loops.delete(key)
  }

  /** Resolves with the pause before the next request. */
  async #fetch(loop: Loop, copies: readonly PartitionCopy[]): Promise<number> {
    const { brokerId, lane } = loop
    const connection = await this.#context.source(this.#link).node(brokerId, `copy ${lane}`)
    loop.connection = connection
    if (connection.throttleMs > 0) return Math.min(connection.throttleMs, FETCH_WAIT_MS)
    const readyCopies = copies.filter(copy => copy.route?.leaderId === brokerId && !copy.isCongested)
    if (readyCopies.length === 0) return CONGESTED_WAIT_MS
    const maxWaitMs = lane > 0 || readyCopies.length < copies.length ? CONGESTED_WAIT_MS : FETCH_WAIT_MS
    const maxBytes = Math.min(this.#throttle.responseBytesMax, this.#quota.responseBytesMax(brokerId, lane))
    const requested = lane > 0 ? readyCopies.slice(0, 1) : readyCopies
    const round = await fetchFrom(this.#context.clock, connection, requested, { maxWaitMs, maxBytes })
    const isWithheld = round.throttleTimeMs > 0 && round.fetched.length === 0
    this.#quota.throttled(round.throttleTimeMs)
    if (lane === 0) this.#quota.resize(brokerId, maxBytes, isWithheld ? null : round.bytes)
    if (isWithheld) await this.#setAside(loop, round)
    if (round.bytes > 0) this.#throttle.received(round.bytes)
    for (const { copy, response } of round.fetched)
      if (response.records?.length && firstBatchOf(response.records) !== null) this.#moveToEnd(copy)
    // A partition leaves its side lane once the source serves a request for new records. A request that only repeats
    // the last copied batch does not count, because the next batch may still exceed the quota.
    const served = round.fetched.filter(({ copy, position }) => position.fetchOffset >= copy.replica.log.logEndOffset)
    const bytes = await applyFetched(this.#context, connection, round.fetched)
    // Return them to lane 0 only after the append, because two loops must never fetch the same partition.
    if (lane > 0) for (const { copy } of served) this.#quota.served(copy)
    return bytes < LINGER.belowBytes ? LINGER.ms + Math.floor(LINGER.msPerPartition * copies.length) : 0
  }

  /** Finds the partition whose batch the source has withheld, on a connection that is not throttled. */
  async #setAside({ brokerId, lane }: Loop, round: FetchRound): Promise<void> {
    const source = this.#context.source(this.#link)
    const copy = lane > 0 ? round.requested[0]?.copy : await firstBehind(await source.node(brokerId), round)
    if (copy === undefined) return
    this.#quota.withheld(copy, [...this.#copies.values()])
    this.#moveToEnd(copy)
  }

  #moveToEnd(copy: PartitionCopy): void {
    if (this.#copies.get(copy.leader) === copy && this.#copies.delete(copy.leader)) this.#copies.set(copy.leader, copy)
  }

  async #storeFailures(): Promise<void> {
    const failures = new Map<string, { reason: string; message: string }>()
    for (const { failure, replica } of this.#copies.values()) {
      if (failure === null || this.#context.image.topicById(replica.topicId)?.mirror?.state !== 'mirroring') continue
      const remedy = `To copy the topic again, run \`streambus mirror recopy ${this.#link.name} ${replica.topic}\``
      const message = `partition ${replica.index}: ${failure.message}. ${remedy}`
      failures.set(replica.topicId, { reason: failure.reason, message })
    }
    if (failures.size > 0) await failTopics(this.#context, failures)
  }
}
