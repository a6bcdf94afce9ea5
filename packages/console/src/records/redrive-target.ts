// Writes the copies of a redrive exactly once. A redrive is one idempotent producer that sends in source order, and
// each copy names its origin. So the producer's last record in a target partition shows how far it has come there.
import { visitBatches } from './batches.ts'
import type { NewRecord, ProducerPosition, RecordStore } from './record-store.ts'
import { type Checkpoint, isAfter } from './redrive-cursor.ts'
import type { RecordPlace } from './shown.ts'

/** The header with the source of a copy, as `topic-partition@offset`. Each redrive of a record adds one. */
export const ORIGIN_HEADER = 'streambus.redriven.from'

/** A batch ends once it has this size. */
const BATCH_BYTES = 128 * 1024

export interface Copy extends RecordPlace {
  readonly target: number
  readonly record: NewRecord
  readonly bytes: number
}

export interface WriteFailure {
  readonly kind: 'invalid' | 'failed' | 'unconfirmed' | 'out-of-sequence'
  readonly reason: string
  /** The batch that failed; one record if it is `invalid`. */
  readonly copies: readonly [Copy, ...Copy[]]
}

export class RedriveTarget {
  readonly #store: RecordStore
  readonly #topic: string
  readonly #producerId: number
  /** The next sequence by partition, which is also the number of records written there. */
  readonly #sequences: Map<number, number>
  /** For partitions that are ahead of the checkpoint: their last copy, and their sequence in the checkpoint. */
  readonly #ahead = new Map<number, { readonly last: RecordPlace; readonly sequence: number }>()
  /** Records that this instance has written. */
  written = 0

  constructor(store: RecordStore, topic: string, { producerId, sequences }: Checkpoint) {
    this.#store = store
    this.#topic = topic
    this.#producerId = producerId
    this.#sequences = new Map(sequences)
  }

  get sentTotal(): number {
    return [...this.#sequences.values()].reduce((sum, count) => sum + count, 0)
  }

  /** Finds the writes after the checkpoint. Throws if that is not possible for every partition. */
  async recover(partitionCount: number): Promise<void> {
    const partitions = Array.from({ length: partitionCount }, (_, index) => index)
    const positions = await this.#store.producerPositions(this.#topic, partitions, this.#producerId)
    throwIfUnavailable(this.#topic, partitions, positions)
    for (const [partition, position] of (positions as readonly (ProducerPosition | null)[]).entries()) {
      const sequence = this.#sequences.get(partition) ?? 0
      if (position === null || position.lastSequence + 1 === sequence) continue
      if (position.lastSequence < sequence) {
        const lost = `Partition ${partition} of ${this.#topic} has lost records that this redrive had written`
        throw new Error(`${lost}, probably in an unclean leader election. The redrive cannot resume.`)
      }
      this.#ahead.set(partition, { last: await this.#originAt(partition, position.lastOffset), sequence })
      this.#sequences.set(partition, position.lastSequence + 1)
    }
  }

  has(copy: Copy): boolean {
    const ahead = this.#ahead.get(copy.target)
    return ahead !== undefined && !isAfter(copy, ahead.last)
  }

  /** The sequences for a checkpoint at `next`. A partition that is still ahead keeps its old one, to be found again. */
  sequencesAt(next: RecordPlace): { readonly sequences: Checkpoint['sequences']; readonly isCurrent: boolean } {
    for (const [partition, { last }] of this.#ahead) if (isAfter(next, last)) this.#ahead.delete(partition)
    const sequences = Array.from(
      this.#sequences,
      ([partition, sequence]) => [partition, this.#ahead.get(partition)?.sequence ?? sequence] as const
    )
    return { sequences, isCurrent: this.#ahead.size === 0 }
  }

  /** Writes the partitions concurrently, and each one in order up to its first failure. */
  async write(copies: readonly Copy[]): Promise<WriteFailure[]> {
    const groups = [...Map.groupBy(copies, copy => copy.target).values()]
    // Settled, because the count must include every write before an error is reported.
    const results = await Promise.allSettled(groups.map(group => this.#writeBatches(batchesOf(group))))
    return results.flatMap(result => {
      if (result.status === 'rejected') throw result.reason
      return result.value ?? []
    })
  }

  async #writeBatches(batches: readonly WriteFailure['copies'][]): Promise<WriteFailure | null> {
    for (const copies of batches) {
      const partition = copies[0].target
      const baseSequence = this.#sequences.get(partition) ?? 0
      const records = copies.map(({ record }) => record)
      const producer = { producerId: this.#producerId, baseSequence }
      const result = await this.#store.append({ topic: this.#topic, partition, records, producer })
      if (result.kind === 'written') {
        this.#sequences.set(partition, baseSequence + copies.length)
        this.written += copies.length
        continue
      }
      if (result.kind !== 'invalid' || copies.length === 1) return { ...result, copies }
      // Single records fit a small max.message.bytes, and identify an invalid record.
      const failure = await this.#writeBatches(copies.map(copy => [copy]))
      if (failure !== null) return failure
    }
    return null
  }

  async #originAt(partition: number, offset: number): Promise<RecordPlace> {
    const read = await this.#store.readBack(this.#topic, partition, offset)
    if (typeof read === 'string') throw new Error(unavailableText(this.#topic, [{ partition, reason: read }]))
    let origin = ''
    visitBatches(read, {
      fromOffset: offset,
      untilOffset: offset + 1,
      find: '',
      kind: 'all',
      onUndecodable() {},
      onRecord({ headers }) {
        origin = headers.findLast(({ key }) => key === ORIGIN_HEADER)?.value?.toString() ?? ''
        return false
      }
    })
    const match = /-(\d+)@(\d+)$/.exec(origin)
    if (match !== null) return { partition: Number(match[1]), offset: Number(match[2]) }
    const gone = `The last copy in partition ${partition} of ${this.#topic} (offset ${offset}) has been deleted`
    throw new Error(`${gone}, so the redrive cannot resume without the risk of duplicates.`)
  }
}

export function throwIfUnavailable(topic: string, partitions: readonly number[], results: readonly unknown[]): void {
  const problems = partitions.flatMap((partition, at) => {
    const reason = results[at]
    return typeof reason === 'string' ? [{ partition, reason }] : []
  })
  if (problems.length > 0) throw new Error(unavailableText(topic, problems))
}

export function unavailableText(topic: string, problems: readonly { partition: number; reason: string }[]): string {
  const sentences = Array.from(
    Map.groupBy(problems, ({ reason }) => reason),
    ([reason, group]) => {
      const list = group.map(({ partition }) => partition).join(', ')
      const subject =
        group.length === 1 ? `Partition ${list} of ${topic} is` : `Partitions ${list} of ${topic} are each`
      return `${subject} unavailable: ${reason}.`
    }
  )
  return sentences.join(' ')
}

function batchesOf(copies: readonly Copy[]): WriteFailure['copies'][] {
  const batches: [Copy, ...Copy[]][] = []
  let bytes = 0
  for (const copy of copies) {
    const last = batches.at(-1)
    if (last !== undefined && bytes < BATCH_BYTES) last.push(copy)
    else {
      batches.push([copy])
      bytes = 0
    }
    bytes += copy.bytes
  }
  return batches
}
