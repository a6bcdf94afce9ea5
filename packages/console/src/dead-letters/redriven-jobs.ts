// Finds the jobs of a source partition that were already redriven, by scanning that partition: a redriven job is
// appended after its original, and names the original in a header. A redrive therefore needs no state of its own, and
// sees the writes of all other runs, including crashed ones.
import {
  type DeadLetterOrigin,
  ORIGIN_HEADER,
  type RecordView,
  readDeadLetterOrigin
} from '@streambus/protocol/records'
import { type DeadLetterStore, visitNext } from './dead-letter-store.ts'

export interface SourceName {
  readonly topic: string
  readonly topicId: string | null
  readonly partition: number
}

/** Identifies a job within its source partition: its offset, followed by the topic id if the topic was recreated. */
export type JobId = string

export class RedrivenJobs {
  readonly #store: DeadLetterStore
  readonly #source: SourceName
  /** The offsets of the copies that other redrives have sent. */
  readonly #otherRunJobs = new Map<JobId, number>()
  /** Jobs that this redrive has sent, and that `scan` has not yet seen in the source partition. */
  readonly #unscannedSentJobs = new Set<JobId>()
  /** Jobs that this redrive has sent, and that `scan` has seen. A second copy reveals a concurrent redrive. */
  readonly #scannedSentJobs = new Map<JobId, number>()
  #scannedRange: { from: number; until: number } | null = null

  constructor(store: DeadLetterStore, source: SourceName) {
    this.#store = store
    this.#source = source
  }

  get size(): number {
    return this.#otherRunJobs.size + this.#unscannedSentJobs.size + this.#scannedSentJobs.size
  }

  isRecreated({ topicId }: DeadLetterOrigin): boolean {
    return topicId !== null && this.#source.topicId !== null && topicId !== this.#source.topicId
  }

  idOf(origin: DeadLetterOrigin): JobId {
    return this.isRecreated(origin) ? `${origin.offset}/${origin.topicId}` : `${origin.offset}`
  }

  /** The streambus.redriven.from header value that identifies this job. */
  originOf(id: JobId): string {
    return `${this.#source.topic}-${this.#source.partition}@${id}`
  }

  has(id: JobId): boolean {
    return this.#otherRunJobs.has(id) || this.#unscannedSentJobs.has(id) || this.#scannedSentJobs.has(id)
  }

  /** The offset of the job's copy, if `scan` has seen it. */
  copyOffsetOf(id: JobId): number | undefined {
    return this.#otherRunJobs.get(id) ?? this.#scannedSentJobs.get(id)
  }

  /** Records a job that this run has sent. */
  add(id: JobId): void {
    this.#unscannedSentJobs.add(id)
  }

  /** Reads the parts of [from, until) that earlier calls have not, and yields after each read. */
  async *scan(from: number, until: number): AsyncGenerator<void, void> {
    const range = this.#scannedRange ?? { from, until: from }
    yield* this.#read(from, range.from)
    yield* this.#read(range.until, until)
    this.#scannedRange = { from: Math.min(from, range.from), until: Math.max(until, range.until) }
  }

  async *#read(fromOffset: number, untilOffset: number): AsyncGenerator<void, void> {
    // Read uncommitted, because with read_committed an open transaction would hide all later jobs.
    const visit = { untilOffset, find: ORIGIN_HEADER, kind: 'all', onRecord: this.#trackRecord.bind(this) } as const
    for (let next = fromOffset; next < untilOffset;) {
      next = await visitNext(this.#store, this.#source, { ...visit, fromOffset: next })
      yield
    }
  }

  #trackRecord(record: RecordView): boolean {
    const id = this.#originalOf(record)
    if (id === null) return true
    if (this.#scannedSentJobs.has(id))
      throw new Error(
        'Another redrive is sending the same jobs, and some were sent twice. ' +
          'It may stop too. Once it has ended, run one more redrive to send the rest.'
      )
    const jobs = this.#unscannedSentJobs.delete(id) ? this.#scannedSentJobs : this.#otherRunJobs
    jobs.set(id, record.offset)
    return true
  }

  /**
   * The id of the job that this record is a redriven copy of, or null. In a copy made by records/redrive.ts,
   * streambus.redriven.from points to the dead letter instead of the job, so the id comes from the dead-letter headers.
   */
  #originalOf({ headers }: RecordView): JobId | null {
    const text = headers.findLast(({ key }) => key === ORIGIN_HEADER)?.value?.toString()
    if (text === undefined) return null
    const prefix = this.originOf('')
    if (text.startsWith(prefix)) return text.slice(prefix.length)
    const origin = readDeadLetterOrigin(headers)
    const isSamePartition = origin?.topic === this.#source.topic && origin.partition === this.#source.partition
    return isSamePartition ? this.idOf(origin) : null
  }
}
