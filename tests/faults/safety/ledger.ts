// The oracle of one partition: what clients have sent and had acknowledged, and what a replica may therefore serve.
import type { Random } from '../../sim/kit/random.ts'
import { holds } from '../../sim/kit/violation.ts'
import type { ReadRecord, ReplicaView } from './read-replica.ts'
import { labelOf, type PartitionRef, type TopicRef } from './session.ts'

/** `committing`: EndTxn(commit) was sent, and its result is unknown. */
export interface Transaction {
  outcome: 'open' | 'committing' | 'committed' | 'aborted'
}

export interface Entry {
  /** Unique in the cluster, and stored in a header, so that a tombstone has one, too. */
  readonly id: string
  readonly key: string
  readonly value: string | null
  readonly transaction: Transaction | null
  /** The record's offset, or −1 until it is acknowledged or read. */
  offset: number
}

/** Keys come from a sliding window, so that old keys keep their last value or stay deleted. */
const KEYS = { window: 4, recordsPerStep: 4 }

export class PartitionLedger implements PartitionRef {
  readonly topic: TopicRef
  readonly index: number
  readonly isCompacted: boolean
  readonly #entries = new Map<string, Entry>()
  readonly #byOffset = new Map<number, Entry>()
  readonly #byKey = new Map<string, Entry[]>()
  readonly #confirmed = new Set<Entry>()
  /** The highest offset of any DeleteRecords request, whatever its result. */
  deletableBefore = 0
  /** The highest offset of an acknowledged DeleteRecords request. */
  deletedBefore = 0
  /** Leaders of this epoch and later ones must know `deletedBefore`. */
  deletedInEpoch = 0
  /** One more than the highest offset that was acknowledged. */
  endOffset = 0
  /** Set if the topic is being deleted or its only replica is corrupt. Clients and checks skip the partition. */
  isAbandoned = false
  /** An unclean election may have reused offsets. Clients continue, but nothing is checked here. */
  isUnchecked = false

  constructor({ topic, index }: PartitionRef, isCompacted: boolean) {
    this.topic = topic
    this.index = index
    this.isCompacted = isCompacted
  }

  /** A replica may never have had some batches, and then does not know their sequence numbers. */
  get mayLackBatches(): boolean {
    return this.isUnchecked || this.isCompacted || this.deletableBefore > 0
  }

  /** Generates the next record. */
  newEntry(random: Random, transaction: Transaction | null, valueBytes = random.between(20, 170)): Entry {
    const count = this.#entries.size
    const id = `<${this.topic.id}/${this.index}/${count}>`
    const key = `k${Math.floor(count / KEYS.recordsPerStep) + random.below(KEYS.window)}`
    const isTombstone = this.isCompacted && random.chance(0.3)
    const value = isTombstone ? null : `v${count}`.padEnd(valueBytes, '.')
    const entry = { id, key, value, transaction, offset: -1 }
    this.add(entry)
    return entry
  }

  add(entry: Entry): void {
    this.#entries.set(entry.id, entry)
    this.#byKey.set(entry.key, [...(this.#byKey.get(entry.key) ?? []), entry])
    if (entry.offset >= 0) this.acknowledged([entry], entry.offset)
  }

  /** Every record that was generated, whatever became of it. */
  entries(): Entry[] {
    return [...this.#entries.values()]
  }

  acknowledged(entries: readonly Entry[], baseOffset: number): void {
    if (this.isAbandoned || this.isUnchecked) return
    for (const [i, entry] of entries.entries()) this.#place(entry, baseOffset + i, 'its leader')
    this.endOffset = Math.max(this.endOffset, baseOffset + entries.length)
  }

  /** The client has reported the records as written, possibly without their offsets. */
  confirmed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#confirmed.add(entry)
  }

  /** Committed records that neither DeleteRecords nor compaction may have removed. */
  required(): Entry[] {
    return [...this.#byOffset.values()].filter(entry => this.#isRequired(entry))
  }

  /** The records whose offsets are known, outside aborted and undecided transactions. */
  committed(): Entry[] {
    return [...this.#byOffset.values()].filter(isCommitted)
  }

  /** Records that let compaction remove `entry`, if they were written and committed. */
  replacementsOf(entry: Entry): Entry[] {
    const mayReplace = ({ offset, transaction }: Entry): boolean =>
      (offset < 0 || offset > entry.offset) && transaction?.outcome !== 'open' && transaction?.outcome !== 'aborted'
    return this.isCompacted ? (this.#byKey.get(entry.key) ?? []).filter(mayReplace) : []
  }

  /** Holds at any time for any replica: the view has only committed records, at their offsets, and skips none. */
  checkView({ records, endOffset }: ReplicaView, replica: string, fromOffset = 0): void {
    if (this.isAbandoned || this.isUnchecked) return
    for (const record of records) this.checkRecord(record, replica)
    const served = new Set(records.map(({ offset }) => offset))
    const lost = this.required().filter(
      ({ offset }) => offset >= fromOffset && offset < endOffset && !served.has(offset)
    )
    holds(lost.length === 0, 'LOST', () => `${replica} skips ${this.#offsets(lost)}`)
  }

  /** The records that should precede the view's start; null if there are none. */
  missingBefore({ startOffset }: ReplicaView): string | null {
    if (this.isAbandoned || this.isUnchecked) return null
    const missing = this.required().filter(({ offset }) => offset >= 0 && offset < startOffset)
    return missing.length > 0 ? this.#offsets(missing) : null
  }

  /** For a view of a quiescent cluster: the records that should follow its end; null if there are none. */
  missingAfter({ endOffset }: ReplicaView): string | null {
    const missing = this.required().filter(({ offset }) => offset >= endOffset)
    if (missing.length > 0) return this.#offsets(missing)
    // Reading a record gives it its offset.
    const unread = this.mayLackBatches ? undefined : [...this.#confirmed].find(({ offset }) => offset < 0)
    return unread === undefined ? null : `${unread.id} of ${labelOf(this)}, which its producer has confirmed`
  }

  /** For a complete view of a quiescent cluster: a key that it shows with a value that was replaced or deleted. */
  resurrectedIn({ records }: ReplicaView): string | null {
    for (const [key, { offset, value }] of new Map(records.map(record => [record.key, record]))) {
      const later = this.#byKey.get(key ?? '')?.find(entry => entry.offset > offset && isCommitted(entry))
      if (later !== undefined && value !== null)
        return `${key} of ${labelOf(this)} has its value of offset ${offset}, and was deleted at ${later.offset}`
    }
    return null
  }

  /** The record must be a committed one, at its offset. */
  checkRecord({ id, key, value, offset }: ReadRecord, replica: string): Entry {
    const entry = this.#entries.get(id ?? '')
    const where = `offset ${offset} of ${labelOf(this)}`
    const isKnown = entry !== undefined && entry.key === key && entry.value === value
    holds(isKnown, 'CORRUPT', () => `${replica} serves ${id} at ${where}, which no client has sent there`)
    this.#place(entry, offset, replica)
    const { transaction } = entry
    if (transaction === null) return entry
    if (transaction.outcome === 'committing') transaction.outcome = 'committed'
    const { outcome } = transaction
    holds(outcome === 'committed', 'ABORTED_READ', () => `${replica} serves ${where}, whose transaction is ${outcome}`)
    return entry
  }

  #place(entry: Entry, offset: number, replica: string): void {
    const other = this.#byOffset.get(offset) ?? entry
    const has = `${replica} has ${entry.id} at offset ${offset} of ${labelOf(this)}`
    holds(other === entry, 'LOST', () => `${has}, where ${other.id} was committed`)
    holds(entry.offset < 0 || entry.offset === offset, 'MOVED', () => `${has}; it was committed at ${entry.offset}`)
    entry.offset = offset
    this.#byOffset.set(offset, entry)
  }

  #isRequired(entry: Entry): boolean {
    if (!isCommitted(entry) || entry.offset < this.deletableBefore) return false
    return !this.isCompacted || (entry.value !== null && this.replacementsOf(entry).length === 0)
  }

  #offsets(entries: readonly Entry[]): string {
    const offsets = entries.map(({ offset }) => offset).toSorted((a, b) => a - b)
    return `${offsets.length} acknowledged records of ${labelOf(this)}, offsets ${offsets[0]} to ${offsets.at(-1)}`
  }
}

function isCommitted({ transaction }: Entry): boolean {
  return transaction === null || transaction.outcome === 'committed'
}
