// Writes copies of records to a topic as one idempotent producer, in order within each partition.
import type { RecordPosition } from './record-json.ts'
import type { AppendRequest, AppendResult, NewRecord, RecordStore } from './record-store.ts'
import type { Checkpoint } from './redrive-cursor.ts'

/** A batch ends once it has this size. */
const BATCH_BYTES = 128 * 1024

export interface RecordCopy extends RecordPosition {
  readonly target: number
  readonly record: NewRecord
  readonly bytes: number
}

export interface WriteFailure {
  readonly kind: 'invalid' | 'failed' | 'unconfirmed' | 'out-of-sequence'
  readonly reason: string
  /** The records of the failed batch. If `kind` is `invalid`, there is exactly one. */
  readonly copies: readonly [RecordCopy, ...RecordCopy[]]
}

export class CopyWriter {
  readonly #store: Pick<RecordStore, 'append'>
  readonly #topic: string
  readonly #producerId: number
  /** The next producer sequence number by partition, which is also the number of records written there. */
  protected readonly sequences: Map<number, number>
  /** Records that this instance has written. */
  writtenCount = 0

  constructor(
    store: Pick<RecordStore, 'append'>,
    topic: string,
    { producerId, sequences }: Pick<Checkpoint, 'producerId' | 'sequences'>
  ) {
    this.#store = store
    this.#topic = topic
    this.#producerId = producerId
    this.sequences = new Map(sequences)
  }

  /** Writes the partitions concurrently, and each one in order up to its first failure. */
  async write(copies: readonly RecordCopy[]): Promise<WriteFailure[]> {
    const groups = [...Map.groupBy(copies, copy => copy.target).values()]
    // Wait for all writes even if one fails, so that `writtenCount` is exact when the error is reported.
    const results = await Promise.allSettled(groups.map(group => this.#writeBatches(batchesOf(group))))
    return results.flatMap(result => {
      if (result.status === 'rejected') throw result.reason
      return result.value ?? []
    })
  }

  async #writeBatches(batches: readonly WriteFailure['copies'][]): Promise<WriteFailure | null> {
    for (const copies of batches) {
      const partition = copies[0].target
      const baseSequence = this.sequences.get(partition) ?? 0
      const records = copies.map(({ record }) => record)
      const producer = { producerId: this.#producerId, baseSequence }
      const result = await this.#append({ topic: this.#topic, partition, records, producer })
      if (result.kind === 'written') {
        this.sequences.set(partition, baseSequence + copies.length)
        this.writtenCount += copies.length
        continue
      }
      if (result.kind !== 'invalid' || copies.length === 1) return { ...result, copies }
      // Retry one record per batch, to fit a small max.message.bytes and to identify an invalid record.
      const failure = await this.#writeBatches(copies.map(copy => [copy]))
      if (failure !== null) return failure
    }
    return null
  }

  /** Retries an oversized record with compression, because it may have been compressed in its source topic. */
  async #append(request: AppendRequest): Promise<AppendResult> {
    const result = await this.#store.append(request)
    const isTooLarge = result.kind === 'invalid' && result.reason.includes('MESSAGE_TOO_LARGE')
    return isTooLarge && request.records.length === 1 ? this.#store.append({ ...request, isCompressed: true }) : result
  }
}

/** The size of a record's key, value and headers. */
export function bytesOf({ key, value, headers }: NewRecord): number {
  const headerBytes = headers.reduce((sum, header) => sum + header.key.length + (header.value?.length ?? 0), 0)
  return (key?.length ?? 0) + (value?.length ?? 0) + headerBytes
}

/** Copies the bytes of a record, which are otherwise views into its batch. */
export function cloneRecord({ key, value, headers }: NewRecord): NewRecord {
  const copyBytes = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes)
  return {
    key: copyBytes(key),
    value: copyBytes(value),
    headers: headers.map(each => ({ key: each.key, value: copyBytes(each.value) }))
  }
}

function batchesOf(copies: readonly RecordCopy[]): WriteFailure['copies'][] {
  const batches: [RecordCopy, ...RecordCopy[]][] = []
  let bytes = 0
  for (const copy of copies) {
    const lastBatch = batches.at(-1)
    if (lastBatch !== undefined && bytes < BATCH_BYTES) lastBatch.push(copy)
    else {
      batches.push([copy])
      bytes = 0
    }
    bytes += copy.bytes
  }
  return batches
}
