// Writes a redrive's records to the target topic exactly once. A redrive is one idempotent producer that sends in
// source order, and a header gives each record's source position. The producer's last record in a target partition
// therefore shows where to resume.
import { ORIGIN_HEADER } from '@streambus/protocol/records'
import { visitBatches } from './batches.ts'
import { CopyWriter, type RecordCopy } from './copy-writer.ts'
import type { RecordPosition } from './record-json.ts'
import type { ProducerPosition, RecordStore } from './record-store.ts'
import { type Checkpoint, isAfter } from './redrive-cursor.ts'

export class RedriveTarget extends CopyWriter {
  readonly #store: RecordStore
  readonly #topic: string
  readonly #producerId: number
  /**
   * The target partitions with writes after the checkpoint. `last` is the source position of the last record written,
   * and `sequence` is the producer sequence number in the checkpoint.
   */
  readonly #partitionsAhead = new Map<number, { readonly last: RecordPosition; readonly sequence: number }>()

  constructor(store: RecordStore, topic: string, { producerId, sequences }: Checkpoint) {
    super(store, topic, { producerId, sequences })
    this.#store = store
    this.#topic = topic
    this.#producerId = producerId
  }

  get sentTotal(): number {
    return [...this.sequences.values()].reduce((sum, count) => sum + count, 0)
  }

  /** Finds the writes after the checkpoint. Throws if that is not possible for every partition. */
  async recover(partitionCount: number): Promise<void> {
    const partitions = Array.from({ length: partitionCount }, (_, index) => index)
    const positions = await this.#store.producerPositions(this.#topic, partitions, this.#producerId)
    throwIfUnavailable(this.#topic, partitions, positions)
    for (const [partition, position] of (positions as readonly (ProducerPosition | null)[]).entries()) {
      const sequence = this.sequences.get(partition) ?? 0
      if (position === null || position.lastSequence + 1 === sequence) continue
      if (position.lastSequence < sequence) {
        const problem = `Partition ${partition} of ${this.#topic} has lost records that this redrive had written`
        throw new Error(`${problem}, probably in an unclean leader election. The redrive cannot resume.`)
      }
      this.#partitionsAhead.set(partition, { last: await this.#originAt(partition, position.lastOffset), sequence })
      this.sequences.set(partition, position.lastSequence + 1)
    }
  }

  has(copy: RecordCopy): boolean {
    const progress = this.#partitionsAhead.get(copy.target)
    return progress !== undefined && !isAfter(copy, progress.last)
  }

  /**
   * The producer sequence numbers for a checkpoint at source position `next`. A target partition that already has
   * records from `next` onward keeps its previously checkpointed number, so that `recover` finds those records again.
   */
  sequencesAt(next: RecordPosition): { readonly sequences: Checkpoint['sequences']; readonly isCurrent: boolean } {
    for (const [partition, { last }] of this.#partitionsAhead)
      if (isAfter(next, last)) this.#partitionsAhead.delete(partition)
    const sequences = Array.from(
      this.sequences,
      ([partition, sequence]) => [partition, this.#partitionsAhead.get(partition)?.sequence ?? sequence] as const
    )
    return { sequences, isCurrent: this.#partitionsAhead.size === 0 }
  }

  async #originAt(partition: number, offset: number): Promise<RecordPosition> {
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
    const problem = `The last copy in partition ${partition} of ${this.#topic} (offset ${offset}) has been deleted`
    throw new Error(`${problem}, so the redrive cannot resume without the risk of duplicates.`)
  }
}

export function throwIfUnavailable(topic: string, partitions: readonly number[], results: readonly unknown[]): void {
  const problems = partitions.flatMap((partition, index) => {
    const reason = results[index]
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
