// The committed records of one partition, and the invariants that its replicas must keep after every event.
import { labelOf, type PartitionRef, type TopicRef } from '../../../faults/safety/session.ts'
import type { PartitionImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import { type Machine, nameOf } from '../machine.ts'
import { completeReplicas } from './model.ts'
import { checkProducers } from './producer-checks.ts'
import { Proposals } from './proposals.ts'
import { type Records, ReplicaState, type StoredRecord } from './replica-state.ts'

export interface HistoryOptions {
  readonly topic: TopicRef
  readonly image: PartitionImage
  /** Whether some file of that broker contains the bytes. */
  readonly isOnDisk: (id: number, bytes: Buffer) => boolean
  /** Whether the broker's disk is the one that loses data in this episode. */
  readonly isFaulty: (id: number) => boolean
}

export class PartitionHistory implements PartitionRef {
  readonly topic: TopicRef
  readonly index: number
  readonly label: string
  readonly proposals = new Proposals()
  readonly #isOnDisk: HistoryOptions['isOnDisk']
  readonly #isFaulty: HistoryOptions['isFaulty']
  readonly #knownRecords = new Map<string, StoredRecord>()
  readonly #states = new Map<number, ReplicaState>()
  /** The replicas that have changed since their producer state was checked. */
  readonly #uncheckedReplicas = new Set<ReplicaState>()
  /** Committed records that an unclean election has lost. */
  readonly #lostRecords: StoredRecord[] = []
  /** The offsets of the DeleteRecords requests that have no acknowledgement, and so may still take effect. */
  readonly #pendingDeletions = new Set<{ readonly offset: number }>()
  #committed: Records = []
  /** The highest leader epoch that has committed records. */
  #commitEpoch = -1
  /** True from an unclean election until the new leader's log shows which records survived. */
  #awaitsUncleanLeader = false
  /** The latest partition metadata that any broker has applied. */
  image: PartitionImage
  /** The offset of the last acknowledged DeleteRecords. */
  deletedBefore = 0
  /** A DeleteRecords request was sent, which a failover can leave applied on only some replicas. */
  hasHadDeletion = false
  /** An operator or the topic's setting has allowed an unclean election. */
  isUncleanAllowed = false
  /** The topic has had a retention limit or remote segments, so each replica deletes committed records by itself. */
  isExpiring = false
  /** The topic has had `flush.policy=os`. */
  mayLoseUnflushed = false
  /** The topic is being deleted, or a disk fault has hit the only complete replica. Nothing is checked any more. */
  isAbandoned = false
  /** Whether the next election must pick the longest log, although the only complete replica is on a bad disk. */
  expectsFurthest = false

  constructor({ topic, image, isOnDisk, isFaulty }: HistoryOptions) {
    this.topic = topic
    this.index = image.index
    this.label = labelOf(this)
    this.image = image
    this.#isOnDisk = isOnDisk
    this.#isFaulty = isFaulty
  }

  /** One more than the highest committed offset. */
  get endOffset(): number {
    return this.#committed.length
  }

  /** The number of committed offsets that the replicas which are being added lack in total. */
  get backlog(): number {
    const { adding = [] } = this.image
    return adding.reduce((sum, id) => sum + Math.max(0, this.endOffset - this.stateOf(id).endOffset), 0)
  }

  get uncleanEpoch(): number {
    return this.image.uncleanEpoch ?? -1
  }

  stateOf(id: number): ReplicaState {
    const state = this.#states.get(id) ?? new ReplicaState(id, this.#knownRecords)
    this.#states.set(id, state)
    return state
  }

  committedAt(offset: number): StoredRecord | undefined {
    return this.#committed[offset]
  }

  /** The first committed offset at which the broker's disk has another record, or undefined if there is none. */
  divergenceOf(id: number): number | undefined {
    const { records, endOffset } = this.stateOf(id)
    const isOther = (own: StoredRecord | undefined, offset: number): boolean =>
      own !== undefined && offset < endOffset && own !== (this.#committed[offset] ?? own)
    return records.find(isOther)?.offset
  }

  /** The minimum log end offset of a complete replica, or 0 if it is unknown. */
  requiredEnd({ partitionEpoch }: PartitionImage): number {
    return this.#awaitsUncleanLeader || this.isAbandoned || partitionEpoch !== this.image.partitionEpoch
      ? 0
      : this.endOffset
  }

  /** The leaders from before the last unclean election that have not learnt of it, and may acknowledge requests. */
  get deposedLeaders(): ReplicaState[] {
    return [...this.#states.values()].filter(({ leaderEpoch }) => leaderEpoch >= 0 && leaderEpoch < this.uncleanEpoch)
  }

  /** Tracks a DeleteRecords request, which may outlast an unclean election. Call the result once it is acknowledged. */
  beginDeletion(offset: number): () => void {
    const deletion = { offset }
    this.hasHadDeletion = true
    this.#pendingDeletions.add(deletion)
    this.allowDeletion(offset)
    return () => void this.#pendingDeletions.delete(deletion)
  }

  /** Called before a DeleteRecords request is sent. */
  allowDeletion(offset: number): void {
    for (const record of this.#committed.slice(0, offset)) if (record !== undefined) record.isDeletable = true
  }

  update(image: PartitionImage): void {
    const before = this.image
    this.image = image
    for (const id of image.isr.filter(each => !before.isr.includes(each))) {
      const state = this.stateOf(id)
      if (state.replica !== null) state.isSuspect = false
    }
    if (this.isAbandoned || this.uncleanEpoch <= (before.uncleanEpoch ?? -1)) return
    const what = `${this.label} has an unclean election in epoch ${this.uncleanEpoch}, which was not allowed`
    // A broker that crashed before it created a new partition's directory cannot tell that from having lost it.
    const isUnwritten = this.endOffset === 0 && completeReplicas(before).every(id => !this.stateOf(id).wasOpened)
    holds(this.isUncleanAllowed || isUnwritten, 'UNCLEAN_ELECTION', () => what)
    this.#awaitsUncleanLeader = true
    this.deletedBefore = 0
  }

  /** `formerEpoch` is the leader epoch before the event, in which the replica may have committed or deleted. */
  replicaChanged(state: ReplicaState, formerEpoch: number): void {
    const epoch = Math.max(state.leaderEpoch, formerEpoch)
    if (epoch >= 0 || this.isExpiring) for (const record of state.deleted) record.isDeletable ||= record.wasCommitted
    // A mirror's leader follows its source's log start, also past records that it has compacted away.
    if (formerEpoch >= 0 && state.replica?.limits.isMirrored === true) this.allowDeletion(state.startOffset)
    this.#uncheckedReplicas.add(state)
    this.#checkDiscarded(state)
    if (this.expectsFurthest && state.leaderEpoch > formerEpoch) this.#checkFurthest(state)
    if (epoch < 0 || this.isAbandoned) return
    if (epoch < this.uncleanEpoch) {
      // A deposed leader that is alone in its ISR keeps committing until it learns of the election.
      for (const record of state.records.slice(0, state.highWatermark)) if (record) record.wasCommitted = true
      return
    }
    if (this.#awaitsUncleanLeader) this.#adoptLog(state)
    if (state.leaderEpoch > Math.max(formerEpoch, this.#commitEpoch)) this.#checkComplete(state, 'is elected')
    this.#commit(state, epoch)
    if ([...this.#pendingDeletions].some(({ offset }) => offset === state.startOffset))
      this.allowDeletion(state.startOffset)
    this.#compare(state, Math.min(state.highWatermark, this.endOffset))
  }

  /** Called after each change of the metadata or of a replica. */
  check(): void {
    if (this.isAbandoned || this.#awaitsUncleanLeader) return
    for (const id of [...completeReplicas(this.image), ...this.proposals.joining(this.image)]) {
      const state = this.stateOf(id)
      if (state.isSuspect) continue
      this.#checkComplete(state, 'can be elected')
      const { replica, durableEndOffset, endOffset } = state
      const name = `${nameOf(id)} can be elected for ${this.label}`
      const what = `${name}, and has fsynced ${durableEndOffset} of ${this.endOffset} committed offsets`
      holds(
        this.mayLoseUnflushed || this.#commitEpoch < this.uncleanEpoch || durableEndOffset >= this.endOffset,
        'NOT_DURABLE',
        () => what
      )
      this.#checkDeleted(state)
      // Skips a faulty disk: recovery rebuilds producer state from batch headers whose CRCs are not yet verified.
      if (replica === null || this.#isFaulty(id) || !this.#uncheckedReplicas.delete(state)) continue
      const records = this.#committed.concat(state.records.slice(this.endOffset, endOffset))
      checkProducers(replica, records, this.endOffset, `${this.label} on ${nameOf(id)}`)
    }
  }

  /** Checks that records lost in an unclean election remain on some disk. Runs after healing if no disk lost data. */
  checkCopies(machines: readonly Machine[]): void {
    const isCompacted = this.stateOf(this.image.leader).replica?.settings.isCompacted !== false
    if (this.isAbandoned || this.isExpiring || isCompacted) return
    const isGone = ({ isDeletable, header }: StoredRecord): boolean =>
      !isDeletable && !machines.some(machine => machine.hasStored(header))
    const gone = this.#lostRecords.splice(0).find(isGone)
    holds(
      gone === undefined,
      'DESTROYED',
      () => `no broker has a copy of the lost offset ${gone?.offset} of ${this.label}`
    )
  }

  /** Resets the history to the log of an unclean election's winner, which may lose whatever it has not fsynced. */
  #adoptLog(winner: ReplicaState): void {
    let endOffset = winner.highWatermark
    const isShared = (offset: number): boolean => winner.records[offset] === this.#committed[offset]
    while (endOffset < Math.min(winner.durableEndOffset, this.endOffset) && isShared(endOffset)) endOffset++
    this.#lostRecords.push(...this.#committed.flatMap((each, offset) => (each && !isShared(offset) ? [each] : [])))
    this.#committed = Array.from({ length: endOffset }, (_, offset) => winner.records[offset])
    this.allowDeletion(winner.startOffset)
    this.#awaitsUncleanLeader = false
    for (const state of this.#states.values()) state.comparedOffset = 0
  }

  #commit(leader: ReplicaState, epoch: number): void {
    // The successor of an unclean election's winner can still have its high watermark from before that election.
    const isSuccessor = this.#commitEpoch < this.uncleanEpoch && epoch > this.uncleanEpoch
    const last = leader.records[leader.highWatermark - 1]
    if (isSuccessor && last?.wasCommitted === true && !this.#isOnAllComplete(last)) return
    if (leader.highWatermark > this.endOffset) this.#commitEpoch = Math.max(this.#commitEpoch, epoch)
    while (this.endOffset < leader.highWatermark) {
      const record = leader.records[this.endOffset]
      this.#committed.push(record)
      if (record !== undefined) record.wasCommitted = true
    }
  }

  /** Whether every replica that can be elected has fsynced the record. */
  #isOnAllComplete(record: StoredRecord): boolean {
    return completeReplicas(this.image).every(id => {
      const { records, durableEndOffset } = this.stateOf(id)
      return records[record.offset] === record && durableEndOffset > record.offset
    })
  }

  #checkComplete(state: ReplicaState, role: string): void {
    const { id, startOffset, endOffset } = state
    const name = `${nameOf(id)} ${role} for ${this.label}`
    holds(
      endOffset >= this.endOffset,
      'LOST',
      () => `${name}, and ends at ${endOffset}; ${this.endOffset} are committed`
    )
    const lost = this.isExpiring
      ? undefined
      : this.#committed.slice(0, startOffset).find(each => each && !each.isDeletable)
    holds(lost === undefined, 'LOST', () => `${name}, and starts at ${startOffset}; ${lost?.offset} was not deleted`)
    this.#compare(state, this.endOffset)
  }

  /**
   * Checks that a clean election did not prefer a log that lost committed records to a log that still has them. If the
   * winner has other records in their place, only a replica that serves the committed ones can prove that.
   */
  #checkFurthest({ id, endOffset }: ReplicaState): void {
    this.expectsFurthest = false
    const divergence = this.divergenceOf(id)
    const offset = divergence ?? endOffset
    const next = this.#committed[offset]
    if (next === undefined || next.isDeletable || this.uncleanEpoch >= 0 || this.mayLoseUnflushed || this.isExpiring)
      return
    const { replicas, adding = [] } = this.image
    const better = replicas.find(other => {
      const { isSuspect, records, durableEndOffset, highWatermark } = this.stateOf(other)
      const provenEnd = divergence === undefined ? durableEndOffset : highWatermark
      return !isSuspect && !adding.includes(other) && provenEnd > offset && records[offset] === next
    })
    const what = `${nameOf(id)} is elected for ${this.label} without the committed offset ${offset}`
    holds(better === undefined, 'LOST', () => `${what}, which ${nameOf(better ?? -1)} has`)
  }

  /** Checks that the replica has the committed record at each offset below `untilOffset`. */
  #compare(state: ReplicaState, untilOffset: number): void {
    const isCompacted = state.replica?.settings.isCompacted ?? true
    for (let offset = Math.max(state.comparedOffset, state.startOffset); offset < untilOffset; offset++) {
      const [own, committed] = [state.records[offset], this.#committed[offset]]
      if (own === committed || committed === undefined || (own === undefined && isCompacted)) continue
      const has = `${nameOf(state.id)} has ${own === undefined ? 'nothing' : `a record of epoch ${own.epoch}`}`
      holds(
        false,
        'DIVERGED',
        () => `${has} at ${offset} of ${this.label}, where epoch ${committed.epoch} committed one`
      )
    }
    state.comparedOffset = Math.max(state.comparedOffset, untilOffset)
  }

  /** Checks that deleted records stay deleted. An election may assign a log start that the winner has yet to apply. */
  #checkDeleted({ id, startOffset, leaderEpoch }: ReplicaState): void {
    const promised = leaderEpoch < 0 ? (this.image.logStart?.offset ?? 0) : 0
    const what = `${nameOf(id)} can be elected for ${this.label}, and starts at ${startOffset}`
    const isDeleted = Math.max(startOffset, promised) >= this.deletedBefore
    holds(isDeleted, 'UNDELETED', () => `${what}; DeleteRecords up to ${this.deletedBefore} was acknowledged`)
  }

  /**
   * A replica truncates committed records only after an unclean election, and keeps a copy. Even for a leader that
   * has silently lost records, it does not truncate those that it knows to be committed.
   */
  #checkDiscarded({ id, discarded, replica, isSuspect, formerHighWatermark, endOffset }: ReplicaState): void {
    if (isSuspect || this.isExpiring || replica?.settings.isCompacted !== false) return
    const isGivenUp = (record: StoredRecord): boolean =>
      this.isAbandoned
        ? record.offset < formerHighWatermark && record.offset >= endOffset
        : record.wasCommitted && (this.uncleanEpoch < 0 || this.#committed[record.offset] !== record)
    const gone = discarded.find(
      record => !record.isDeletable && isGivenUp(record) && !this.#isOnDisk(id, record.header)
    )
    const what = `${nameOf(id)} has discarded offset ${gone?.offset} of ${this.label} without a copy; it was committed`
    holds(gone === undefined, 'DESTROYED', () => what)
  }
}
