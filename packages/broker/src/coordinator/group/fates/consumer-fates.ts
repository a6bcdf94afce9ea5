// Keeps the ledgers of a shard's consumer groups. A commit does not show which records the group has fetched, so it
// waits here until the cluster view has gathered the evidence, and `settle` has given its records their fates.
import type { FateRecord } from '@streambus/protocol/group-records'
import type { MetadataImage } from '../../../metadata/image.ts'
import type { Backlog } from '../../../partition-access/backlog/backlog.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import type { ConsumerGroup } from '../consumer/consumer-group.ts'
import { CONSUMER_PROTOCOL_TYPE } from '../group.ts'
import type { TopicPartition } from '../offsets/offset-metadata-manager.ts'
import { type Committer, isSame, memberCommitter, UNKNOWN_COMMITTER } from './committer.ts'
import type { Ledger } from './ledger.ts'
import { headRecord } from './ledger-edit.ts'
import type { Ledgers } from './ledgers.ts'

/** Beyond this many waiting commits of different clients in one partition, the committers are forgotten. */
const PENDING_MAX = 16

/** Consecutive commits of one client that move forward, or one commit that moves back. */
export interface PendingCommit {
  readonly committer: Committer
  readonly offset: number
  /** The wall time of the last of the commits. */
  readonly timeMs: number
  /** Whether the group had no offset before these commits, for example because it was deleted. */
  readonly isFirst?: boolean
}

export interface ConsumerFatesOptions {
  readonly ledgers: Ledgers
  readonly topics: Pick<MetadataImage, 'topicByName'>
  readonly find: (groupId: string) => ClassicGroup | ConsumerGroup | undefined
  readonly hasCommits: (groupId: string, topic: string) => boolean
  /** Whether the group's `consumer.added.partitions.offset.reset` is `earliest`. */
  readonly readsAddedPartitions: (groupId: string) => boolean
}

interface GroupPartition extends TopicPartition {
  readonly groupId: string
}

type GroupOffsets = ReadonlyMap<string, ReadonlyMap<number, { readonly offset: number }>>

interface ResumeOffset extends TopicPartition {
  readonly offset: number
}

const NO_COMMITS: readonly PendingCommit[] = []

export class ConsumerFates {
  /** The ledgers that need evidence, in the order in which they came to need it. */
  readonly unsettled = new Set<Ledger>()
  readonly #options: ConsumerFatesOptions
  /** The ledgers that this coordinator has compared with their committed offsets. */
  readonly current = new WeakSet<Ledger>()
  readonly #pending = new WeakMap<Ledger, PendingCommit[]>()
  /** The last consumer with manual assignment that has committed each partition. */
  readonly standalone = new WeakMap<Ledger, Committer>()

  constructor(options: ConsumerFatesOptions) {
    this.#options = options
  }

  pendingOf(ledger: Ledger): readonly PendingCommit[] {
    return this.#pending.get(ledger) ?? NO_COMMITS
  }

  /** Called for each commit that takes effect. `previousOffset` is −1 if there was none. */
  committed(id: GroupPartition, previousOffset: number, commit: PendingCommit): void {
    // KafkaJS commits a negative offset after OFFSET_OUT_OF_RANGE, which stands for no offset.
    if (commit.offset < 0 || commit.offset === previousOffset) return
    const ledger = this.ledgerOf(id, previousOffset, commit.timeMs)
    if (ledger !== null) this.#enqueue(ledger, previousOffset < 0 ? { ...commit, isFirst: true } : commit)
  }

  /** Called once the first pending commit's records have their fates. Later commits may have joined it meanwhile. */
  settled(ledger: Ledger, commit: PendingCommit): void {
    const pending = this.#pending.get(ledger) ?? []
    if (pending[0] === commit) pending.shift()
    if (pending.length === 0) this.#pending.delete(ledger)
  }

  /**
   * The partition's ledger, which is created if necessary; null below FATES_VERSION or for an unknown partition.
   * `committedOffset` is the group's offset, or −1. If the ledger does not cover it, it becomes a pending commit.
   */
  ledgerOf({ groupId, topic: name, partition }: GroupPartition, committedOffset: number, nowMs: number): Ledger | null {
    const { ledgers, topics } = this.#options
    const topic = ledgers.isEnabled ? topics.topicByName(name) : undefined
    if (topic === undefined || partition >= topic.partitions.length || partition < 0) return null
    const id = { groupId, topicId: topic.id, partition }
    const ledger = ledgers.get(id)
    if (ledger?.head.isQueue === false) {
      this.current.add(ledger)
      if (ledger.head.partitionCount === 0)
        ledgers.update(ledger, { ...ledger.head, partitionCount: topic.partitions.length })
      if (committedOffset >= 0 && committedOffset !== ledger.head.committedOffset && !this.#pending.has(ledger))
        this.#enqueue(ledger, { committer: this.#lastCommitter(ledger), offset: committedOffset, timeMs: nowMs })
      return ledger
    }
    const [sibling] = ledgers.of(groupId, topic.id)
    const partitionCount = sibling?.head.partitionCount || topic.partitions.length
    const isAdded = partition >= partitionCount && this.#options.readsAddedPartitions(groupId)
    const position = committedOffset >= 0 ? committedOffset : isAdded ? 0 : -1
    const offsets = { position, knownOffset: Math.max(0, position), committedOffset: Math.max(-1, committedOffset) }
    const created = ledgers.create(id, nowMs, { topic: name, isQueue: false, partitionCount, ...offsets })
    this.current.add(created)
    return created
  }

  /** Whether the group will start this partition at its beginning, even if it has no members now. */
  isAdded({ groupId, topic, partition }: GroupPartition): boolean {
    if (partition < this.#firstAdded(groupId, topic)) return false
    const { ledgers, topics } = this.#options
    return ledgers.get({ groupId, topicId: topics.topicByName(topic)?.id ?? '', partition })?.head.position !== -1
  }

  /** Where the group resumes: at its committed `offsets`, and at the starts of the partitions added to their topics. */
  resumeOffsets(groupId: string, offsets: GroupOffsets, nowMs: number): ResumeOffset[] {
    const result: ResumeOffset[] = []
    for (const [topic, committed] of offsets) {
      for (const [partition, { offset }] of committed) result.push({ topic, partition, offset })
      const count = this.#options.topics.topicByName(topic)?.partitions.length ?? 0
      for (let partition = this.#firstAdded(groupId, topic); partition < count; partition++) {
        const offset = committed.has(partition) ? -1 : this.startOffset({ groupId, topic, partition }, nowMs)
        if (offset >= 0) result.push({ topic, partition, offset })
      }
    }
    return result
  }

  #firstAdded(groupId: string, topic: string): number {
    const { ledgers, topics, find, hasCommits, readsAddedPartitions } = this.#options
    const isReader = find(groupId)?.protocolTypeName === CONSUMER_PROTOCOL_TYPE && hasCommits(groupId, topic)
    const [sibling] = isReader ? ledgers.of(groupId, topics.topicByName(topic)?.id ?? '') : []
    const count = sibling?.head.partitionCount ?? 0
    return count > 0 && readsAddedPartitions(groupId) ? count : Number.POSITIVE_INFINITY
  }

  /**
   * The records that delete the fates together with these offsets. While the group has other offsets in the topic, an
   * added partition keeps an empty ledger, or the group would start it at its beginning again.
   */
  deletion(groupId: string, offsets: GroupOffsets, partitions: readonly TopicPartition[]): FateRecord[] {
    const { ledgers, topics } = this.#options
    return [...Map.groupBy(partitions, ({ topic }) => topic)].flatMap(([topic, own]) => {
      const deleted = new Set(own.map(({ partition }) => partition))
      const keepsTopic = [...(offsets.get(topic)?.keys() ?? [])].some(partition => !deleted.has(partition))
      return [...deleted].flatMap(partition => {
        const id = { groupId, topicId: topics.topicByName(topic)?.id ?? '', partition }
        const { partitionCount = 0, movedMs = 0 } = ledgers.get(id)?.head ?? {}
        if (!keepsTopic || partitionCount === 0 || partition < partitionCount) return ledgers.deletion(id)
        const empty = ledgers.draft(id, movedMs, { topic, isQueue: false, partitionCount, position: -1 })
        return headRecord(empty, empty.head)
      })
    })
  }

  /** Called when the group's last offset in a topic is removed. After that, no partition counts as added. */
  left(groupId: string, topic: string): void {
    const { ledgers, topics } = this.#options
    for (const ledger of ledgers.of(groupId, topics.topicByName(topic)?.id ?? '')) {
      const { head } = ledger
      const isUnread = head.committedOffset < 0 && !this.#pending.has(ledger)
      if (!head.isQueue) ledgers.update(ledger, { ...head, partitionCount: 0, position: isUnread ? -1 : head.position })
    }
  }

  /**
   * The offset at which a subscriber starts a partition without a commit; −1 if its `auto.offset.reset` decides. A
   * group that never commits the topic gets it only until it has fetched, or each rebalance would repeat it all.
   */
  startOffset(id: GroupPartition, nowMs: number): number {
    const { hasCommits, readsAddedPartitions } = this.#options
    const head = this.ledgerOf(id, -1, nowMs)?.head
    if (head === undefined || id.partition < head.partitionCount || head.committedOffset >= 0) return -1
    return readsAddedPartitions(id.groupId) && (head.readOffset <= 0 || hasCommits(id.groupId, id.topic))
      ? head.position
      : -1
  }

  /** Called for each periodic measurement of a partition's backlog, to notice what happens without a commit. */
  observe(ledger: Ledger, { logStartOffset, fetch }: Backlog, isCommitted: boolean): void {
    if (this.#options.ledgers.get(ledger.id) !== ledger) return
    const { head } = ledger
    const hasFetched = !isCommitted && fetch !== null && fetch !== undefined && fetch.offset >= 0
    if (hasFetched && fetch.offset > 0 && head.readOffset <= 0)
      this.#options.ledgers.update(ledger, { ...head, readOffset: fetch.offset })
    const isPassed = hasFetched && (head.position < 0 || fetch.firstOffset > head.position)
    if (isPassed || (head.position >= 0 && logStartOffset > head.position)) this.unsettled.add(ledger)
  }

  #enqueue(ledger: Ledger, commit: PendingCommit): void {
    const pending = this.#pending.get(ledger)
    this.unsettled.add(ledger)
    if (pending === undefined) return void this.#pending.set(ledger, [commit])
    const last = pending[pending.length - 1] as PendingCommit
    const previousOffset = pending.at(-2)?.offset ?? ledger.head.committedOffset
    const isForward = previousOffset <= last.offset && last.offset <= commit.offset && previousOffset >= 0
    if (isForward && commit.isFirst !== true && isSame(last.committer, commit.committer))
      pending[pending.length - 1] = last.isFirst === true ? { ...commit, isFirst: true } : commit
    else if (pending.push(commit) > PENDING_MAX) {
      const lowest = pending.reduce((a, b) => (b.offset < a.offset ? b : a))
      pending.splice(0, pending.length, ...[lowest, commit].map(each => ({ ...each, committer: UNKNOWN_COMMITTER })))
    }
  }

  /**
   * Guesses the client of commits that a former coordinator had not settled. If the last known committer is still a
   * member, the group has not been empty since, so the commits cannot be an operator's offset reset.
   */
  #lastCommitter({ id, head }: Ledger): Committer {
    const member = this.#options.find(id.groupId)?.members.get(head.memberId ?? '')
    return member === undefined ? UNKNOWN_COMMITTER : memberCommitter(member)
  }
}
