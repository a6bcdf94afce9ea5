// The ids of the jobs that one group has not finished in one partition, whatever their age.
import { JOB_ID_HEADER } from '@streambus/protocol'
import { forEachRecord } from '@streambus/protocol/records'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import { ShareLogReader, WindowCache } from '../share/share-log-reader.ts'
import { accessErrorOf, type SharePartition } from '../share/share-partition.ts'
import { IdTable } from './id-table.ts'
import { IndexLoader, type IndexOptions } from './index-loader.ts'

/** Bounds the work and the response of one lookup. */
const MATCHES_MAX = 1000
/** An index is rebuilt once it has this many ids more than twice the number of unfinished jobs. */
const SPARE_IDS = 1000

/**
 * Reads only the batches with unfinished jobs. It is valid for one loaded share partition, in which a finished job
 * stays finished. It includes uncommitted records, and jobs that have finished since they were read.
 */
export class UnfinishedIndex {
  readonly #queue: SharePartition
  /** The offset of the latest job with each id. */
  readonly #latest: IdTable
  /** The offset of the previous job with the same id, by the offset of a job that repeats an id. */
  readonly #previous: IdTable
  readonly #reader: ShareLogReader
  readonly #loader: IndexLoader
  /** Every unfinished job below this offset is indexed. */
  #nextOffset = 0

  /** `queue` must have settled. */
  constructor(queue: SharePartition, options: IndexOptions) {
    this.#queue = queue
    this.#latest = new IdTable(options.hash)
    this.#previous = new IdTable(options.hash)
    this.#reader = new ShareLogReader(queue.leadership.replica, new WindowCache())
    this.#loader = new IndexLoader(options, {
      isBehind: () => this.#isBehind(),
      readNext: () => this.#readNext(),
      clear: () => this.#reader.clear()
    })
  }

  get size(): number {
    return this.#latest.size + this.#previous.size
  }

  /** True if the share partition has closed, or if most of the indexed jobs are finished. */
  get isObsolete(): boolean {
    return this.#queue.closedBy !== null || this.size > 2 * this.#queue.unfinishedCountMax + SPARE_IDS
  }

  /** Stops a running read. Requests that wait for it fail with a retriable error. */
  close(): void {
    this.#loader.close()
  }

  /** The offsets of the unfinished jobs with `id`, latest first. Rejects with CoordinatorError or DataAccessError. */
  offsetsOf(id: string): Promise<number[]> {
    return this.#loader.whenCurrent(() => {
      const offsets: number[] = []
      let offset = this.#latest.get(Buffer.from(id), 0)
      for (; offset !== null && offsets.length <= MATCHES_MAX; offset = this.#previous.get(keyOf(offset), 0))
        if (this.#queue.firstUnfinished(offset) === offset) offsets.push(offset)
      if (offsets.length <= MATCHES_MAX) return offsets
      const problem = `more than ${MATCHES_MAX} unfinished jobs of a partition have the id ${id}`
      throw new CoordinatorError('POLICY_VIOLATION', `${problem}; refer to a job by its partition and offset`)
    })
  }

  #isBehind(): boolean {
    const { closedBy, leadership } = this.#queue
    if (closedBy !== null) throw accessErrorOf(closedBy)
    return this.#nextOffset < leadership.replica.log.logEndOffset
  }

  #readNext(): void {
    const { clientLogStart, log } = this.#queue.leadership.replica
    const offset = this.#queue.firstUnfinished(Math.max(this.#nextOffset, clientLogStart))
    this.#nextOffset = offset
    if (offset >= log.logEndOffset) return
    const { first, nextOffset } = this.#reader.from(offset, false)
    if (nextOffset <= offset) throw new CoordinatorError('KAFKA_STORAGE_ERROR', `offset ${offset} cannot be read`)
    if (first !== null) this.#addIds(first.batch.uncompressed)
    this.#nextOffset = nextOffset
  }

  #addIds(batch: Buffer): void {
    forEachRecord(batch, {}, record => {
      const { offset } = record
      const id = record.header(JOB_ID_HEADER)
      if (id === null || this.#queue.firstUnfinished(offset) !== offset) return
      const previous = this.#latest.get(id, 0)
      if (previous !== null && previous < offset) this.#previous.put(keyOf(offset), previous, 0)
      this.#latest.put(id, offset, 0)
    })
  }
}

function keyOf(offset: number): Buffer {
  return Buffer.from(String(offset))
}
