// What is committed, said once: whoever says otherwise later is wrong.
import { readRecords, walkBatches } from '@streambus/protocol/records'
import type { PartitionSet, Replica } from '../broker-parts.ts'
import { holds } from '../kit/violation.ts'

const TOPIC = 't'
const READ_BYTES = 1 << 20

/** A simulated broker. */
export interface Holder {
  readonly id: number
  readonly running: { readonly partitions: PartitionSet } | null
}

/** The records of one partition by offset, as the first leader had them that called them committed. */
export class CommittedPartition {
  readonly index: number
  readonly #values: string[] = []
  /** How far each replica was compared; after a cut, from there again. */
  readonly #compared = new WeakMap<Replica, number>()

  readonly #isSafe: (endOffset: number) => boolean

  /** `isSafe`: enough disks have all below an offset, should its leader have ended in the event that committed it. */
  constructor(index: number, isSafe: (endOffset: number) => boolean = () => false) {
    this.index = index
    this.#isSafe = isSafe
  }

  get endOffset(): number {
    return this.#values.length
  }

  at(offset: number): string | undefined {
    return this.#values[offset]
  }

  get values(): readonly string[] {
    return this.#values
  }

  /** After each event: no replica says anything else than the others, and a leader may add to it. */
  compare(node: Holder): void {
    const replica = node.running?.partitions.find(TOPIC, this.index)
    if (replica === undefined) return
    const { highWatermark, log } = replica
    const isLeader = typeof node.running?.partitions.leader(TOPIC, this.index) !== 'string'
    const fromOffset = Math.min(this.#compared.get(replica) ?? 0, log.logEndOffset)
    if (fromOffset < highWatermark) {
      for (const { offset, value } of this.#soundRecords(replica, fromOffset)) {
        if (offset < this.#values.length) {
          const known = this.#values[offset]
          holds(known === value, 'R3', () => `n${node.id} has ${value} at t-${this.index}/${offset}, others ${known}`)
        } else {
          holds(
            isLeader || this.#isSafe(offset + 1),
            'R5',
            () => `follower n${node.id} calls ${offset} of t-${this.index} committed, no leader did`
          )
          holds(offset === this.#values.length, 'R3', () => `t-${this.index}/${this.#values.length} is missing`)
          this.#values.push(value)
        }
      }
    }
    this.#compared.set(replica, Math.max(fromOffset, highWatermark))
  }

  /** What is damaged is old, and known from others; it is looked at again when the replica was made anew. */
  #soundRecords(replica: Replica, fromOffset: number): Iterable<{ readonly offset: number; readonly value: string }> {
    const { highWatermark } = replica
    const newOffset = Math.max(fromOffset, this.#values.length)
    if (replica.isDamaged) return newOffset < highWatermark ? recordsIn(replica, newOffset, highWatermark) : []
    try {
      const records = [...recordsIn(replica, fromOffset, highWatermark)]
      if (!replica.isDamaged) return records
    } catch (error) {
      if (!replica.isDamaged) throw error
    }
    return this.#soundRecords(replica, newOffset)
  }

  /** All that `node` has: for the end, when everybody has the same. */
  readAll(node: Holder): string[] {
    const replica = node.running?.partitions.find(TOPIC, this.index)
    if (replica === undefined) return []
    return [...recordsIn(replica, 0, replica.log.logEndOffset)].map(({ value }) => value)
  }
}

function* recordsIn(
  { log }: Replica,
  fromOffset: number,
  untilOffset: number
): Generator<{ readonly offset: number; readonly value: string }> {
  for (let next = fromOffset; next < untilOffset; ) {
    const read = log.read({ fromOffset: next, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
    if (read.buffer === null) return
    const found: { offset: number; value: string }[] = []
    const { buffer } = read
    walkBatches(buffer, (at, sizeBytes) => {
      for (const { offset, value } of readRecords(buffer.subarray(at, at + sizeBytes))) {
        if (offset >= next) found.push({ offset, value: value?.toString() ?? '' })
      }
    })
    read.release()
    yield* found
    next = read.nextOffset
  }
}
