/** Consumes the partitions that a group assigns to this member, and commits the processed offsets. */

import type { Timer } from '@streambus/base'
import { waitAtMost } from '@streambus/base/wait'
import { DEFAULT_RETRY, sleep } from '@streambus/wire-client'
import { fetchCommitted } from '../admin/committed-offsets.ts'
import { EARLIEST, LATEST, listOffsets } from '../admin/list-offsets.ts'
import { Consumer, type ConsumerOptions } from './consumer.ts'
import { GroupMember } from './group-member.ts'
import type { Fetched } from './leader-fetcher.ts'
import { type Range, resolveRanges, type Start } from './positions.ts'

type Deliver = ConsumerOptions['deliver']

export interface GroupConsumerOptions extends Omit<ConsumerOptions, 'ranges' | 'deliver'> {
  readonly groupId: string
  /** All partitions of the topic. */
  readonly partitions: readonly number[]
  /** The start position for partitions without a committed offset. */
  readonly start: Start
  readonly makeDeliver: (ranges: ReadonlyMap<number, Range>) => Deliver
  /** Resolves to true once the delivered records are processed, so that their offsets can be committed. */
  readonly flush: () => Promise<boolean>
  /** Resolves when the caller interrupts the consumer; `isDone` must return true from then on. */
  readonly interrupted: Promise<void>
  /** Receives warnings. */
  readonly notice: (text: string) => void
}

const AUTO_COMMIT_INTERVAL_MS = 5000
/** How long a blocked delivery may delay an interrupt. */
const FLUSH_GRACE_MS = 1000
/**
 * How long a member with an empty assignment waits for another rebalance. The other members revoke their partitions
 * only after their next heartbeat.
 */
const REBALANCE_WAIT_MS = 7000

export class GroupConsumer {
  readonly #options: GroupConsumerOptions
  readonly #member: GroupMember
  /** Processed and committed offsets of the assigned partitions. */
  readonly #processedOffsets = new Map<number, number>()
  readonly #committedOffsets = new Map<number, number>()
  /** Resolved start offsets of partitions that had no committed offset. */
  readonly #startOffsets = new Map<number, number>()
  #ends: ReadonlyMap<number, Range> = new Map()
  #isRebalancing = false
  #wake: (() => void) | null = null
  #commitTimer: Timer | null = null

  constructor(options: GroupConsumerOptions) {
    this.#options = options
    this.#member = new GroupMember({
      ...options,
      retry: { ...DEFAULT_RETRY, totalMs: options.retryTimeoutMs },
      onRebalance: () => {
        this.#isRebalancing = true
        this.#wake?.()
      }
    })
  }

  /** Resolves at the end or when `isDone`, after committing and leaving the group. Rejects with a fatal error. */
  async run(): Promise<void> {
    const { cluster, topic, partitions, start } = this.#options
    this.#ends = await resolveRanges(cluster, topic, { start: { kind: 'end' }, partitions })
    // Start at the end offsets from before the group join, so that records produced during the join are read.
    if (start.kind === 'end') for (const [partition, { end }] of this.#ends) this.#startOffsets.set(partition, end)
    try {
      while (await this.#consumeGeneration());
    } finally {
      this.#commitTimer?.cancel()
      await this.#lastCommit()
      await this.#member.leave()
    }
  }

  /** Consumes for one generation. Returns true if the member must rejoin. */
  async #consumeGeneration(): Promise<boolean> {
    const { isDone, interrupted } = this.#options
    this.#isRebalancing = false
    this.#processedOffsets.clear()
    this.#committedOffsets.clear()
    const partitions = await Promise.race([this.#member.join(), interrupted])
    if (!partitions || isDone()) return false
    const ranges = await this.#rangesOf(partitions)
    for (const [partition, { next }] of ranges) this.#processedOffsets.set(partition, next)
    this.#scheduleCommit()
    if (ranges.size === 0) await this.#waitForPartitions()
    else await this.#read(ranges)
    if (isDone() || !this.#isRebalancing) return false
    await this.#commit()
    return true
  }

  async #read(ranges: ReadonlyMap<number, Range>): Promise<void> {
    const { cluster, isDone, interrupted, makeDeliver } = this.#options
    const deliver = makeDeliver(ranges)
    const consumer = new Consumer({
      ...this.#options,
      ranges,
      isDone: () => isDone() || this.#isRebalancing,
      deliver: fetched => this.#deliver(deliver, fetched, ranges)
    })
    const consumerRun = consumer.run()
    // `consumerRun` may reject after the `Promise.race` below has settled. Prevent an unhandled rejection.
    consumerRun.catch(() => {})
    await Promise.race([consumerRun, interrupted.then(() => sleep(cluster.clock, FLUSH_GRACE_MS))])
  }

  async #deliver(deliver: Deliver, fetched: Fetched, ranges: ReadonlyMap<number, Range>): Promise<void> {
    try {
      await deliver(fetched)
    } finally {
      const { next } = ranges.get(fetched.partition) as Range
      if (await this.#options.flush()) this.#processedOffsets.set(fetched.partition, next)
    }
  }

  async #waitForPartitions(): Promise<void> {
    const { stopsAtEnd, interrupted, cluster, notice, groupId } = this.#options
    const rebalance = new Promise<void>(resolve => {
      this.#wake = resolve
    })
    const woken = Promise.race([rebalance, interrupted])
    await (stopsAtEnd ? waitAtMost(cluster.clock, REBALANCE_WAIT_MS, woken) : woken)
    if (stopsAtEnd && !this.#isRebalancing) notice(`all partitions are assigned to other members of group ${groupId}`)
  }

  async #rangesOf(partitions: readonly number[]): Promise<Map<number, Range>> {
    const { cluster, topic, groupId, start } = this.#options
    const [group] = await fetchCommitted(cluster, [groupId])
    for (const { topic: name, partition, offset } of group?.offsets ?? []) {
      if (name === topic && partitions.includes(partition)) this.#committedOffsets.set(partition, offset)
    }
    const unresolvedIds = partitions.filter(
      partition => !this.#committedOffsets.has(partition) && !this.#startOffsets.has(partition)
    )
    if (unresolvedIds.length > 0) {
      const startRanges = await resolveRanges(cluster, topic, { start, partitions: unresolvedIds })
      for (const [partition, { next }] of startRanges) this.#startOffsets.set(partition, next)
    }
    const startOffsets = await listOffsets(cluster, topic, { partitions, timestampMs: EARLIEST })
    const endOffsets = await listOffsets(cluster, topic, { partitions, timestampMs: LATEST })
    return new Map(
      partitions.map(partition => {
        const position = this.#committedOffsets.get(partition) ?? this.#startOffsets.get(partition) ?? 0
        const log = { first: startOffsets.get(partition) ?? 0, end: endOffsets.get(partition) ?? 0 }
        return [
          partition,
          { next: this.#resetIfOutOfRange(log, position, partition), end: this.#ends.get(partition)?.end ?? 0 }
        ]
      })
    )
  }

  /** Resets an out-of-range offset to the log start, as after retention or a recreated topic. */
  #resetIfOutOfRange(
    log: { readonly first: number; readonly end: number },
    position: number,
    partition: number
  ): number {
    if (position >= log.first && position <= log.end) return position
    const { notice, topic } = this.#options
    notice(
      `partition ${partition} of ${topic} has offsets ${log.first} … ${log.end}, but the group was at ${position}; resuming at ${log.first}`
    )
    return log.first
  }

  #scheduleCommit(): void {
    this.#commitTimer?.cancel()
    this.#commitTimer = this.#options.cluster.clock.after(AUTO_COMMIT_INTERVAL_MS, () => void this.#autoCommit())
  }

  async #autoCommit(): Promise<void> {
    // Ignore a failure: the next commit includes these offsets, and the final commit reports a persistent error.
    await this.#commit().catch(() => {})
    if (!this.#isRebalancing && !this.#options.isDone()) this.#scheduleCommit()
  }

  async #commit(): Promise<void> {
    const newOffsets = new Map(
      [...this.#processedOffsets].filter(([partition, next]) => this.#committedOffsets.get(partition) !== next)
    )
    if (!(await this.#member.commit(newOffsets))) return
    for (const [partition, next] of newOffsets) this.#committedOffsets.set(partition, next)
  }

  async #lastCommit(): Promise<void> {
    const { notice, groupId } = this.#options
    try {
      await this.#commit()
    } catch (error) {
      notice(
        `the final offset commit failed, so group ${groupId} will receive the last records again: ${(error as Error).message}`
      )
    }
  }
}
