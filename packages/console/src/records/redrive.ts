// Copies the selected records of one topic to another, unchanged, at a limited rate, and exactly once.
import { ORIGIN_HEADER, partitionForKey, type RecordView } from '@streambus/protocol/records'
import { timeSlicer } from '../time-slice.ts'
import { visitBatches } from './batches.ts'
import { bytesOf, cloneRecord, type RecordCopy, type WriteFailure } from './copy-writer.ts'
import { matcher, partitionsOf, type RecordQuery } from './query.ts'
import type { RecordPosition, RedriveProgress } from './record-json.ts'
import type { RecordStore } from './record-store.ts'
import { type Checkpoint, cursorText, type Range } from './redrive-cursor.ts'
import { rangesOf, sizeOf } from './redrive-ranges.ts'
import { RedriveTarget, unavailableText } from './redrive-target.ts'
import type { ScanSources } from './scan.ts'

/** Each step writes as many records as the rate limit allows in this time. */
const STEP_MS = 100
/** The interval of progress lines while nothing is written. */
const REPORT_MS = 250
/** The maximum number of copied records in memory. A compressed batch can hold many more. */
const COPIES_MAX = 5_000
const COPY_BYTES_MAX = 4 * 1024 * 1024
/** The maximum number of retries after a sequence conflict with another request that runs the same redrive. */
const CONFLICTS_MAX = 3

export interface RedriveRequest {
  /** Only committed records are sent, up to the last stable offsets at the start of the redrive. */
  readonly query: RecordQuery
  readonly to: string
  readonly perSecond: number
  /** A dry run only counts. Resuming from the cursor of its first progress report sends the counted records. */
  readonly isDryRun: boolean
  /** The checkpoint to resume from. Null starts a new redrive. */
  readonly resume: Checkpoint | null
  readonly skip: RecordPosition | null
  /** The response ends at the first checkpoint after this time. */
  readonly durationMs: number
}

/** Called once when the response ends, even after an error, with the record counts of this response. */
export type OnFinished = (written: number, unconfirmed: number) => void

/** Yields progress, first before any write. Before throwing a user-facing error, it yields the exact counts. */
export async function* redrive(
  request: RedriveRequest,
  store: RecordStore,
  host: ScanSources,
  onFinished: OnFinished = () => {}
): AsyncGenerator<RedriveProgress, void> {
  const start =
    request.resume === null
      ? await initialCheckpoint(request, store, host)
      : validateCheckpoint(request, request.resume, store, host)
  const { skip } = request
  const isNewSkip = skip !== null && !isSkipped(start, skip)
  const skipped = isNewSkip ? [...start.skipped, [skip.partition, skip.offset] as const] : start.skipped
  const run = new RedriveRun(request, { ...start, skipped }, store, host)
  try {
    yield* run.lines()
  } finally {
    onFinished(run.written, run.unconfirmed)
  }
}

class RedriveRun {
  readonly #request: RedriveRequest
  readonly #store: RecordStore
  readonly #host: ScanSources
  readonly #sentBefore: number
  readonly #startedMs: number
  #checkpoint: Checkpoint
  #target: RedriveTarget
  #writtenEarlier = 0
  #dryRunCount = 0
  #rejectedRecord: RecordPosition | null = null
  #conflictCount = 0
  #lastWriteMs: number
  unconfirmed = 0

  constructor(request: RedriveRequest, checkpoint: Checkpoint, store: RecordStore, host: ScanSources) {
    this.#request = request
    this.#store = store
    this.#host = host
    this.#checkpoint = checkpoint
    this.#sentBefore = checkpoint.sent
    this.#target = new RedriveTarget(store, request.to, checkpoint)
    this.#startedMs = host.monotonicMs()
    this.#lastWriteMs = this.#startedMs
  }

  get written(): number {
    return this.#writtenEarlier + this.#target.writtenCount
  }

  async *lines(): AsyncGenerator<RedriveProgress, void> {
    const host = this.#host
    await this.#target.recover(this.#checkpoint.targetCount)
    yield this.#progressLine()
    let reportedMs = host.monotonicMs()
    try {
      for await (const hasWritten of this.#steps()) {
        const isLast =
          this.#checkpoint.ranges.length === 0 || host.monotonicMs() - this.#startedMs >= this.#request.durationMs
        if (!hasWritten && !isLast && host.monotonicMs() - reportedMs < REPORT_MS) continue
        yield this.#progressLine()
        if (isLast) return
        reportedMs = host.monotonicMs()
      }
    } catch (error) {
      yield this.#progressLine()
      throw error
    }
  }

  /** Yields at each checkpoint whether records were written since the previous one. */
  async *#steps(): AsyncGenerator<boolean, void> {
    const { isDryRun, perSecond } = this.#request
    const yieldIfDue = timeSlicer(this.#host)
    const stepRecords = isDryRun ? COPIES_MAX : Math.max(1, Math.round((perSecond * STEP_MS) / 1000))
    for (let range = this.#checkpoint.ranges[0]; range !== undefined; range = this.#checkpoint.ranges[0]) {
      const { copies, nextOffset } = await this.#read(range)
      let index = 0
      do {
        const step = copies.slice(index, index + stepRecords)
        index += stepRecords
        if (isDryRun) this.#dryRunCount += step.length
        else if (step.length > 0 && !(await this.#write(step))) break
        this.#advance(copies[index]?.offset ?? nextOffset)
        yield !isDryRun && step.length > 0
      } while (index < copies.length)
      await yieldIfDue()
    }
  }

  /** Reads once from the source, and returns copies of the records that the target does not have yet. */
  async #read([partition, next, end]: Range): Promise<{ readonly copies: RecordCopy[]; readonly nextOffset: number }> {
    const { topic, find, place } = this.#request.query
    const throwUnreadable = (reason: string): never => {
      throw new Error(unavailableText(topic, [{ partition, reason }]))
    }
    const read = await this.#store.read({ topic, partition, fromOffset: next, isReadCommitted: true })
    requireSameTopics(this.#request, this.#checkpoint, this.#store)
    if (typeof read === 'string') return throwUnreadable(read)
    const matches = matcher(find, place)
    const copies: RecordCopy[] = []
    let bytes = 0
    const onRecord = (record: RecordView): boolean => {
      if (!matches(record) || isSkipped(this.#checkpoint, { partition, offset: record.offset })) return true
      const copy = copyOf(record, { topic, partition }, this.#checkpoint.targetCount)
      if (this.#target.has(copy)) return true
      bytes += copy.bytes
      return copies.push(copy) < COPIES_MAX && bytes < COPY_BYTES_MAX
    }
    const range = { fromOffset: next, untilOffset: end, find, kind: 'committed' } as const
    const nextOffset = visitBatches(read, { ...range, onRecord, onUndecodable: throwUnreadable })
    if (typeof nextOffset === 'string') return throwUnreadable(nextOffset)
    const first = Math.min(end, read.logStartOffset)
    if (first > next) {
      const { ranges, expired } = this.#checkpoint
      this.#checkpoint = {
        ...this.#checkpoint,
        ranges: ranges.with(0, [partition, first, end]),
        expired: expired + first - next
      }
    }
    return { copies, nextOffset }
  }

  /** Resolves to false after a sequence conflict with another request. The caller then rereads from the checkpoint. */
  async #write(copies: readonly RecordCopy[]): Promise<boolean> {
    const host = this.#host
    // Pause before the write, so that a series of short requests also keeps the rate limit.
    await host.pause(
      Math.max(0, (copies.length / this.#request.perSecond) * 1000 - (host.monotonicMs() - this.#lastWriteMs))
    )
    this.#lastWriteMs = host.monotonicMs()
    requireSameTopics(this.#request, this.#checkpoint, this.#store)
    const failures = await this.#target.write(copies)
    if (failures.length === 0) return true
    if (failures.some(({ kind }) => kind !== 'out-of-sequence') || ++this.#conflictCount > CONFLICTS_MAX)
      this.#fail(failures)
    const target = new RedriveTarget(this.#store, this.#request.to, this.#checkpoint)
    await target.recover(this.#checkpoint.targetCount)
    this.#writtenEarlier = this.written
    this.#target = target
    return false
  }

  #fail(failures: readonly WriteFailure[]): never {
    const { to, query } = this.#request
    const sentences = failures.map(({ kind, reason, copies: [first, ...others] }) => {
      const target = `partition ${first.target} of ${to}`
      if (kind === 'out-of-sequence') return 'Another request is running this redrive.'
      if (kind === 'failed') return `The write to ${target} failed: ${reason}.`
      if (kind === 'unconfirmed') {
        this.unconfirmed += 1 + others.length
        return `The write to ${target} is not confirmed: ${reason}.`
      }
      this.#rejectedRecord ??= { partition: first.partition, offset: first.offset }
      return `${to} rejected the record at partition ${first.partition}, offset ${first.offset} of ${query.topic}: ${reason}.`
    })
    throw new Error([...new Set(sentences)].join(' '))
  }

  /** Advances the checkpoint to `offset` in the source partition that is being read. */
  #advance(offset: number): void {
    const [[partition, , end], ...laterRanges] = this.#checkpoint.ranges as readonly [Range, ...Range[]]
    const ranges: readonly Range[] = offset < end ? [[partition, offset, end], ...laterRanges] : laterRanges
    this.#checkpoint = { ...this.#checkpoint, ranges }
    if (this.#request.isDryRun) return
    const { sequences, isCurrent } = this.#target.sequencesAt({ partition, offset })
    const atMs = isCurrent ? Math.floor(this.#host.wallMs()) : this.#checkpoint.atMs
    this.#checkpoint = { ...this.#checkpoint, sequences, atMs }
  }

  #progressLine(): RedriveProgress {
    const { ranges, total, expired, skipped } = this.#checkpoint
    const { sentTotal } = this.#target
    const { isDryRun } = this.#request
    return {
      sent: isDryRun ? this.#dryRunCount : sentTotal - this.#sentBefore,
      sentTotal,
      unconfirmed: this.unconfirmed,
      expired,
      skipped: skipped.length,
      rejected: this.#rejectedRecord,
      done: total - sizeOf(ranges),
      total,
      cursor: cursorText(isDryRun ? this.#checkpoint : { ...this.#checkpoint, sent: sentTotal }),
      isAll: ranges.length === 0
    }
  }
}

async function initialCheckpoint(request: RedriveRequest, store: RecordStore, host: ScanSources): Promise<Checkpoint> {
  const { query, to } = request
  const { topic } = query
  const targetCount = targetCountOf(to, store)
  const topicIds = [topic, to].map(name => store.topicId?.(name) ?? null)
  const ranges = await rangesOf(query, partitionsOf(query, store.partitionCount(topic)), store)
  const producerId = await store.newProducerId()
  if (producerId === null) throw new Error('A redrive needs a producer id, and the metadata quorum is unavailable.')
  const initialProgress = { sequences: [], sent: 0, expired: 0, skipped: [] }
  const selection = selectionOf(request)
  const atMs = Math.floor(host.wallMs())
  return { selection, topicIds, producerId, targetCount, ranges, total: sizeOf(ranges), atMs, ...initialProgress }
}

function validateCheckpoint(
  request: RedriveRequest,
  checkpoint: Checkpoint,
  store: RecordStore,
  host: ScanSources
): Checkpoint {
  const { to } = request
  if (checkpoint.selection !== selectionOf(request))
    throw new Error('The cursor belongs to a redrive with another source, target or filter.')
  requireSameTopics(request, checkpoint, store)
  if (targetCountOf(to, store) < checkpoint.targetCount)
    throw new Error(`${to} has been recreated with fewer partitions. Start a new redrive.`)
  // The target's producer state may have expired, which would hide writes made after the checkpoint.
  if (checkpoint.ranges.length > 0 && host.wallMs() - checkpoint.atMs >= store.producerExpirationMs())
    throw new Error(
      'The redrive is older than producer.id.expiration.ms, so it cannot resume without the risk of duplicates.'
    )
  return checkpoint
}

function requireSameTopics({ query, to }: RedriveRequest, { topicIds }: Checkpoint, store: RecordStore): void {
  const deletedTopic = [query.topic, to].find((name, index) => (store.topicId?.(name) ?? null) !== topicIds[index])
  if (deletedTopic !== undefined)
    throw new Error(`The topic ${deletedTopic} has been deleted since the redrive began. Start a new redrive.`)
}

function targetCountOf(topic: string, store: RecordStore): number {
  const count = store.partitionCount(topic)
  if (count === null) throw new Error(`The topic ${topic} does not exist.`)
  return count
}

function selectionOf({ query: { topic, place, find }, to }: RedriveRequest): string {
  return JSON.stringify([topic, to, place, find])
}

function isSkipped({ skipped }: Checkpoint, position: RecordPosition): boolean {
  return skipped.some(([partition, offset]) => partition === position.partition && offset === position.offset)
}

/** The key selects the target partition, as in a producer. A record without a key keeps its partition number. */
function copyOf(record: RecordView, source: { topic: string; partition: number }, targetCount: number): RecordCopy {
  const { topic, partition } = source
  const { offset } = record
  const { key, value, headers } = cloneRecord(record)
  const origin = { key: ORIGIN_HEADER, value: Buffer.from(`${topic}-${partition}@${offset}`) }
  const copy = { key, value, headers: [...headers, origin] }
  const target = key === null ? partition % targetCount : partitionForKey(key, targetCount)
  return { partition, offset, target, record: copy, bytes: bytesOf(copy) }
}
