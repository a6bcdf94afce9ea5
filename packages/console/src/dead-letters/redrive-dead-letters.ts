// Sends the jobs of a dead-letter topic (KIP-1191) back to the partitions that they came from.
import type { RecordView } from '@streambus/protocol/records'
import { bytesOf } from '../records/copy-writer.ts'
import { matcher, type Position, partitionsOf, type RecordQuery } from '../records/query.ts'
import type { RecordPosition } from '../records/record-json.ts'
import type { Range } from '../records/redrive-cursor.ts'
import { rangesOf, sizeOf } from '../records/redrive-ranges.ts'
import { type TimeSliceHost, timeSlicer } from '../time-slice.ts'
import { type DeadLetterStore, type TopicIdentity, visitNext } from './dead-letter-store.ts'
import type { DeadLetterReport, LetterCount, LetterOutcome } from './report.ts'
import { type DeadLetter, readLetter, SourcePartition } from './source-partition.ts'

const REPORT_MS = 250
/**
 * The maximum number of dead letters that are read into memory and redriven together. Each such step first scans the
 * source partitions for jobs that were already redriven.
 */
const STEP_LETTERS_MAX = 2_000
const STEP_BYTES_MAX = 4 * 1024 * 1024
/** The maximum number of redriven job ids in memory. */
const JOBS_MAX = 500_000
const SOURCE_TOPICS_MAX = 100
/** Once a report has this many rows, further reasons are aggregated under `OTHER_REASONS`. */
const ROWS_MAX = 100

const NOT_A_LETTER = 'The record has no __dlq.errors.* headers that name a job in another topic.'
const OTHER_REASONS = 'There are further reasons. Select fewer letters to see them.'

export interface DeadLetterRedrive {
  readonly query: Pick<RecordQuery, 'topic' | 'partition' | 'start' | 'find' | 'place'>
  /** The exclusive end of the selection. Null means the end of the topic. */
  readonly until: Position | null
  /** The end offsets from a dry run's report, which limit the redrive; null for no limit. */
  readonly ends: DeadLetterReport['ends'] | null
  /** Selects only this share group's dead letters. Null selects all groups. */
  readonly group: string | null
  /** Selects only the dead letters from this source topic. Null selects all topics. */
  readonly sourceTopic: string | null
  readonly includesUnverified: boolean
  readonly isDryRun: boolean
}

/**
 * Yields progress reports, and finally the result. An unusable source topic is reported in the result and not thrown,
 * because any producer can write a dead letter that names such a topic. Other errors are thrown, after a report with
 * the exact counts. `onEnd` receives those counts however the run ends.
 */
export async function* redriveDeadLetters(
  request: DeadLetterRedrive,
  store: DeadLetterStore,
  host: TimeSliceHost,
  onEnd: (report: DeadLetterReport) => void = () => {}
): AsyncGenerator<DeadLetterReport, void> {
  const ranges = await selectedRanges(request, store)
  const producerId = request.isDryRun ? null : await store.newProducerId()
  if (producerId === null && !request.isDryRun)
    throw new Error('A redrive needs a producer id, and the metadata quorum is unavailable.')
  const run = new DeadLetterRun(request, store, { ranges, producerId })
  const yieldIfDue = timeSlicer(host)
  let reportedMs = host.monotonicMs()
  try {
    yield run.report(false)
    for await (const _ of run.steps()) {
      await yieldIfDue()
      if (host.monotonicMs() - reportedMs < REPORT_MS) continue
      yield run.report(false)
      reportedMs = host.monotonicMs()
    }
    yield run.report(true)
  } catch (error) {
    yield run.report(false)
    throw error
  } finally {
    onEnd(run.report(false))
  }
}

async function selectedRanges({ query, until, ends }: DeadLetterRedrive, store: DeadLetterStore): Promise<Range[]> {
  const { topic } = query
  const partitions = partitionsOf(query, (await store.describe(topic, ['READ'])).partitionCount)
  const ranges = await rangesOf(query, partitions, store)
  const excludedRanges = until === null ? [] : await rangesOf({ topic, start: until }, partitions, store)
  const firstExcluded = new Map(excludedRanges.map(([partition, next]) => [partition, next]))
  const previewEnds = ends === null ? null : new Map(ends)
  return ranges.flatMap(([partition, next, stableOffset]): Range[] => {
    const previewEnd = previewEnds === null ? stableOffset : (previewEnds.get(partition) ?? 0)
    const end = Math.min(stableOffset, previewEnd, firstExcluded.get(partition) ?? stableOffset)
    return next < end ? [[partition, next, end]] : []
  })
}

interface Plan {
  readonly ranges: readonly Range[]
  readonly producerId: number | null
}

class DeadLetterRun {
  readonly #request: DeadLetterRedrive
  readonly #store: DeadLetterStore
  readonly #plan: Plan
  /** The source topics by name, each with its identity or an error message. */
  readonly #topics = new Map<string, TopicIdentity | string>()
  readonly #sources = new Map<string, SourcePartition>()
  readonly #counts = new Map<string, LetterCount>()
  #scannedOffsets = 0
  #unmarked: string | null = null

  constructor(request: DeadLetterRedrive, store: DeadLetterStore, plan: Plan) {
    this.#request = request
    this.#store = store
    this.#plan = plan
  }

  report(isAll: boolean): DeadLetterReport {
    const { ranges } = this.#plan
    const ends = ranges.map(([partition, , end]) => [partition, end] as const)
    const progress = { done: this.#scannedOffsets, total: sizeOf(ranges), ends, isAll }
    return { letters: [...this.#counts.values()], ...progress, ...(this.#unmarked && { unmarked: this.#unmarked }) }
  }

  /** Runs the redrive, and yields between reads so that the caller can report progress. */
  async *steps(): AsyncGenerator<void, void> {
    for (const [partition, first, end] of this.#plan.ranges) {
      for (let offset = first; offset < end;) {
        const { letters, nextOffset } = await this.#read([partition, offset, end])
        for (const [key, sourceLetters] of Map.groupBy(
          letters,
          ({ origin }) => `${origin.topic}-${origin.partition}`
        )) {
          const source = this.#sources.get(key) ?? (await this.#open(key, sourceLetters[0] as DeadLetter))
          if (typeof source !== 'string') yield* source.redrive(sourceLetters)
          else for (const letter of sourceLetters) this.#count(letter.origin.topic, letter, 'failed', source)
        }
        this.#scannedOffsets += nextOffset - offset
        offset = nextOffset
        if (offset < end && [...this.#sources.values()].reduce((sum, { size }) => sum + size, 0) > JOBS_MAX)
          throw new Error(`A redrive tracks at most ${JOBS_MAX} jobs. Select a shorter range of letters.`)
        yield
      }
    }
  }

  async #read([partition, fromOffset, untilOffset]: Range): Promise<{ letters: DeadLetter[]; nextOffset: number }> {
    const { query, group, sourceTopic } = this.#request
    const { topic, find, place } = query
    const matches = matcher(find, place)
    const letters: DeadLetter[] = []
    let bytes = 0
    const onRecord = (record: RecordView): boolean => {
      if (!matches(record)) return true
      const letter = readLetter(record, topic, partition)
      if (group !== null && letter?.origin.group !== group) return true
      if (sourceTopic !== null && letter?.origin.topic !== sourceTopic) return true
      if (letter === null) this.#count(null, { partition, offset: record.offset }, 'invalid', NOT_A_LETTER)
      else letters.push(letter)
      bytes += letter?.job ? bytesOf(letter.job) : 0
      return letters.length < STEP_LETTERS_MAX && bytes < STEP_BYTES_MAX
    }
    const visit = { fromOffset, untilOffset, find, kind: 'committed', onRecord } as const
    return { letters, nextOffset: await visitNext(this.#store, { topic, partition }, visit) }
  }

  /** Opens a dead letter's source partition, or returns an error message. */
  async #open(key: string, { origin: { topic, partition } }: DeadLetter): Promise<SourcePartition | string> {
    const identity = this.#topics.get(topic) ?? (await this.#describe(topic))
    if (typeof identity === 'string') return identity
    if (partition >= identity.partitionCount)
      return `${topic} has only the partitions 0 to ${identity.partitionCount - 1}.`
    const options = {
      store: this.#store,
      producerId: this.#plan.producerId,
      includesUnverified: this.#request.includesUnverified,
      onOutcome: this.#count.bind(this, topic),
      onUnmarked: (problem: string) => void (this.#unmarked ??= problem)
    }
    const source = new SourcePartition(options, { topic, topicId: identity.id, partition })
    this.#sources.set(key, source)
    return source
  }

  /** Requires READ as well as WRITE, because the source topic is scanned for jobs that were already redriven. */
  async #describe(topic: string): Promise<TopicIdentity | string> {
    if (this.#topics.size === SOURCE_TOPICS_MAX)
      throw new Error(
        `The letters name more than ${SOURCE_TOPICS_MAX} source topics. Select a group or a source topic.`
      )
    const identity = await this.#store.describe(topic, ['READ', 'WRITE']).catch((error: Error) => error.message)
    this.#topics.set(topic, identity)
    return identity
  }

  #count(
    topic: string | null,
    { partition, offset }: RecordPosition,
    outcome: LetterOutcome,
    cause: string | null
  ): void {
    const keyOf = (reason: string | null): string => `${topic} ${outcome} ${reason}`
    const reason =
      cause === null || this.#counts.size < ROWS_MAX || this.#counts.has(keyOf(cause)) ? cause : OTHER_REASONS
    const { count = 0, example = { partition, offset } } = this.#counts.get(keyOf(reason)) ?? {}
    this.#counts.set(keyOf(reason), { topic, outcome, reason, count: count + 1, example })
  }
}
