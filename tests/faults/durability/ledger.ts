// Records what was sent and acknowledged in a durability test, and checks what is read back against it.
import { historyFaults } from '@streambus/testkit'
import type { Faults } from './faults.ts'

/**
 * A producer's retry policy, which determines the duplicates allowed in the log. `idempotent` retries without
 * duplicates. `retrying` has one batch in flight, which may appear once per attempt. `once` never retries.
 */
export type Discipline = 'idempotent' | 'retrying' | 'once'

export interface Entry {
  readonly sequence: number
  /** Sequence of the first record of its batch. */
  readonly batchStart: number
  attempts: number
  isAcknowledged: boolean
  /** The record's offset, or −1 until a response reports it. */
  offset: number
}

export interface ReadRecord {
  readonly offset: number
  readonly producer: number
  readonly sequence: number
  /** False when the bytes are not what was sent. */
  readonly isIntact: boolean
}

/** All of one partition, as a reader sees it. */
export interface PartitionRead {
  readonly logStartOffset: number
  readonly endOffset: number
  readonly records: readonly ReadRecord[]
  /** The total size of the fetched batches. */
  readonly sizeBytes: number
}

const keyOf = (producer: number, sequence: number): string => `${producer}/${sequence}`

class ProducerEntries {
  readonly discipline: Discipline
  entries: Entry[] = []

  constructor(discipline: Discipline) {
    this.discipline = discipline
  }

  /** Sequences are contiguous, because entries are removed only from the front. */
  at(sequence: number): Entry | undefined {
    const first = this.entries[0]
    return first === undefined ? undefined : this.entries[sequence - first.sequence]
  }

  /** Drops everything up to the last acknowledged record below the log start. */
  forgetBelow(logStartOffset: number): void {
    const last = this.entries.findLastIndex(({ offset }) => offset >= 0 && offset < logStartOffset)
    this.entries = this.entries.slice(last + 1)
  }
}

/**
 * The records that a partition must contain. The ledger lives in the test's process, so it survives broker crashes.
 * `check` compares a complete read with it.
 */
export class PartitionLedger {
  readonly name: string
  acknowledgedCount = 0
  readonly #retentionBytes: number
  readonly #producers = new Map<number, ProducerEntries>()
  /** The record that was acknowledged or read at each offset, which must never change. */
  readonly #expected = new Map<number, string>()
  #deletionRequested = 0
  #deletionAcknowledged = 0

  /** `retentionBytes`: −1 when only DeleteRecords may move the log start. */
  constructor(name: string, retentionBytes = -1) {
    this.name = name
    this.#retentionBytes = retentionBytes
  }

  join(producer: number, discipline: Discipline): void {
    this.#producers.set(producer, new ProducerEntries(discipline))
  }

  /** The next `count` records of a producer, about to be sent for the first time. */
  sent(producer: number, batchStart: number, count: number): void {
    const { entries } = this.#historyOf(producer)
    for (let index = 0; index < count; index++) {
      entries.push({ sequence: batchStart + index, batchStart, attempts: 1, isAcknowledged: false, offset: -1 })
    }
  }

  sentAgain(producer: number, batchStart: number, count: number): void {
    const history = this.#historyOf(producer)
    for (let index = 0; index < count; index++) {
      const entry = history.at(batchStart + index)
      if (entry !== undefined) entry.attempts++
    }
  }

  /** `baseOffset` is −1 if the broker reported a duplicate without its offset. */
  acknowledged(producer: number, batchStart: number, count: number, baseOffset: number): void {
    const history = this.#historyOf(producer)
    this.acknowledgedCount += count
    for (let index = 0; index < count; index++) {
      const entry = history.at(batchStart + index)
      if (entry === undefined) continue
      entry.isAcknowledged = true
      if (baseOffset < 0) continue
      entry.offset = baseOffset + index
      this.#expected.set(entry.offset, keyOf(producer, entry.sequence))
    }
  }

  deletionRequested(offset: number): void {
    this.#deletionRequested = Math.max(this.#deletionRequested, offset)
  }

  deletionAcknowledged(offset: number): void {
    this.#deletionAcknowledged = Math.max(this.#deletionAcknowledged, offset)
  }

  /** Adds violations to `faults`, remembers the records read, and drops legitimately deleted ones. */
  check(read: PartitionRead, faults: Faults): void {
    this.#checkLogStart(read, faults)
    for (const history of this.#producers.values()) history.forgetBelow(read.logStartOffset)
    for (const offset of this.#expected.keys()) if (offset < read.logStartOffset) this.#expected.delete(offset)
    this.#checkOffsets(read, faults)
    for (const [producer, history] of this.#producers) this.#checkProducer(producer, history, { read, faults })
    for (const { offset, producer, sequence } of read.records) this.#expected.set(offset, keyOf(producer, sequence))
  }

  /** The number of acknowledged records at or above the last check's log start offset. */
  get owed(): number {
    let count = 0
    for (const { entries } of this.#producers.values()) for (const entry of entries) if (entry.isAcknowledged) count++
    return count
  }

  #historyOf(producer: number): ProducerEntries {
    const history = this.#producers.get(producer)
    if (history === undefined) throw new Error(`${this.name}: producer ${producer} did not join`)
    return history
  }

  #checkLogStart({ logStartOffset, sizeBytes }: PartitionRead, faults: Faults): void {
    if (logStartOffset < this.#deletionAcknowledged) {
      faults.add(
        'log-start',
        `${this.name}: is ${logStartOffset}, DeleteRecords had made it ${this.#deletionAcknowledged}`
      )
    }
    if (logStartOffset <= this.#deletionRequested) return
    // Retention also counted the unacknowledged tail, which may have been lost since.
    const slackBytes = 256 * 1024
    if (this.#retentionBytes >= 0 && sizeBytes + slackBytes >= this.#retentionBytes) return
    faults.add(
      'log-start',
      `${this.name}: is ${logStartOffset}, nobody asked for more than ${this.#deletionRequested}, and ${sizeBytes} bytes are left`
    )
  }

  #checkOffsets({ logStartOffset, endOffset, records }: PartitionRead, faults: Faults): void {
    let next = logStartOffset
    const found = new Map<number, string>()
    for (const { offset, producer, sequence, isIntact } of records) {
      if (offset !== next) faults.add('hole', `${this.name}: offset ${offset} follows ${next - 1}`)
      if (!isIntact) faults.add('damaged', `${this.name}: offset ${offset} does not hold what was sent`)
      found.set(offset, keyOf(producer, sequence))
      next = offset + 1
    }
    if (next !== endOffset) faults.add('hole', `${this.name}: reading ended at ${next}, the log end is ${endOffset}`)
    for (const [offset, key] of this.#expected) {
      const present = found.get(offset)
      if (present === key) continue
      const kind = present === undefined ? 'lost' : 'moved'
      faults.add(
        kind,
        `${this.name}: offset ${offset} held ${key} and now ${present ?? `is beyond the end, ${endOffset}`}`
      )
      // Report the fault only once.
      this.#expected.delete(offset)
    }
  }

  #checkProducer(
    producer: number,
    history: ProducerEntries,
    { read, faults }: { readonly read: PartitionRead; readonly faults: Faults }
  ): void {
    const seen = firstCopies(
      history,
      read.records.filter(record => record.isIntact && record.producer === producer)
    )
    const found = historyFaults({
      sent: history.entries.map(({ sequence }) => String(sequence)),
      acknowledged: history.entries
        .filter(({ isAcknowledged }) => isAcknowledged)
        .map(({ sequence }) => String(sequence)),
      read: seen.map(String)
    })
    for (const kind of ['lost', 'duplicated', 'reordered', 'unknown'] as const) {
      for (const value of found[kind])
        faults.add(kind, `${this.name}: record ${value} of producer ${producer} (${history.discipline})`)
    }
    // Report each lost record only once.
    for (const value of found.lost) (history.at(Number(value)) as Entry).isAcknowledged = false
    if (history.discipline === 'once') return
    seen.forEach((sequence, index) => {
      const before = seen[index - 1]
      if (before === undefined || sequence <= before + 1) return
      faults.add('gap', `${this.name}: producer ${producer} (${history.discipline}): ${sequence} follows ${before}`)
    })
  }
}

/** The sequences in offset order, without the duplicates that a `retrying` producer may cause. */
function firstCopies(history: ProducerEntries, records: readonly ReadRecord[]): number[] {
  if (history.discipline !== 'retrying') return records.map(({ sequence }) => sequence)
  const copies = new Map<number, number>()
  const kept: number[] = []
  for (const { sequence } of withoutPartialBatch(history, records)) {
    const entry = history.at(sequence)
    const earlier = copies.get(sequence) ?? 0
    copies.set(sequence, earlier + 1)
    const latest = kept.at(-1)
    // With one batch in flight, a duplicate directly follows its original.
    const isInPlace = latest !== undefined && entry !== undefined && history.at(latest)?.batchStart === entry.batchStart
    if (earlier > 0 && isInPlace && earlier < entry.attempts) continue
    kept.push(sequence)
  }
  return kept
}

/** Drops a partial batch at the log start if a complete duplicate follows it. */
function withoutPartialBatch(history: ProducerEntries, records: readonly ReadRecord[]): readonly ReadRecord[] {
  const first = records[0]
  const batchStart = first === undefined ? undefined : history.at(first.sequence)?.batchStart
  if (first === undefined || batchStart === undefined || first.sequence === batchStart) return records
  const whole = records.findIndex(({ sequence }) => sequence === batchStart)
  const isCopy =
    whole > 0 && records.slice(0, whole).every(({ sequence }) => history.at(sequence)?.batchStart === batchStart)
  return isCopy ? records.slice(whole) : records
}
