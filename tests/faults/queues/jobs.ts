// Generates the jobs of one topic, and produces them with and without transactions.
import { TransactionalProducer } from '@streambus/client'
import { DELAY_HEADER } from '@streambus/protocol'
import { CODEC_NAMES, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { sleep } from '@streambus/wire-client'
import type { Random } from '../../sim/kit/random.ts'
import { holds } from '../../sim/kit/violation.ts'
import { initProducerId, produce } from '../safety/producers.ts'
import { retrying, type Session } from '../safety/session.ts'
import type { Position } from './events.ts'
import type { GroupSettings, JobTopic } from './groups.ts'

const DELAY_MS_MAX = 4_000

/** The value of a record, as JSON. A flaky job fails on half of its attempts; a poison job fails on all. */
export interface JobData {
  readonly id: number
  readonly kind: 'quick' | 'slow' | 'flaky' | 'poison' | 'invalid'
}

/** What a producer knows about a job. */
export interface AddedJob {
  /** The broker has acknowledged the record and, in a transaction, the commit. */
  isAcknowledged: boolean
  /** When its transaction's commit was requested; Infinity until then. 0 without a transaction. */
  commitMs: number
  /** The `runAt` option of `add`. */
  runAtMs?: number
}

export interface NewJob {
  readonly data: JobData
  readonly key: string | null
  readonly delayMs: number | null
  readonly added: AddedJob
}

export type Outcome = 'accept' | 'release' | 'reject'

/** The message of a handler's error. It differs between jobs, so that a dead letter with another job's text is found. */
export function errorTextOf({ partition, offset }: Position): string {
  return `job ${partition}:${offset} has failed`
}

/** What a worker does with a job. Without dead letters it rejects a poison job, which would otherwise be retried. */
export function outcomeOf({ kind }: JobData, hasDeadLetters: boolean, random: Random): Outcome {
  if (kind === 'invalid' || (kind === 'poison' && !hasDeadLetters)) return 'reject'
  return kind === 'poison' || (kind === 'flaky' && random.chance(hasDeadLetters ? 0.5 : 0.3)) ? 'release' : 'accept'
}

/** A slow job sometimes takes longer than its lock. */
export function durationMsOf({ kind }: JobData, { lockMs, jobMsMax }: GroupSettings, random: Random): number {
  return random.between(0, kind === 'slow' ? 1.3 * lockMs : jobMsMax)
}

export class JobSource {
  readonly topic: JobTopic
  readonly added = new Map<string, AddedJob>()
  isStopped = false
  readonly #keyCount: number
  readonly #slowdownJobs: number

  /** Pauses grow by their initial length with every `slowdownJobs` jobs, to bound the cost of a long run. */
  constructor(topic: JobTopic, keyCount: number, slowdownJobs = Number.POSITIVE_INFINITY) {
    this.topic = topic
    this.#keyCount = keyCount
    this.#slowdownJobs = slowdownJobs
  }

  drawPauseMs(random: Random, initialMsMax: number): number {
    return random.between(1, initialMsMax * (1 + Math.floor(this.added.size / this.#slowdownJobs)))
  }

  next(random: Random, kind?: JobData['kind']): NewJob {
    const unusual = ['slow', 'flaky', 'flaky', 'flaky', 'flaky', 'poison', 'invalid', 'invalid'] as const
    const data: JobData = { id: this.added.size, kind: kind ?? (random.chance(0.2) ? random.pick(unusual) : 'quick') }
    const added = { isAcknowledged: false, commitMs: 0 }
    this.added.set(JSON.stringify(data), added)
    const key = random.chance(0.1) ? null : `k${random.below(this.#keyCount)}`
    return { data, key, delayMs: random.chance(0.1) ? random.between(1, DELAY_MS_MAX) : null, added }
  }

  /** Writes idempotent batches to one partition until `isStopped`. */
  async produce(session: Session, index: number, pauseMsMax: number): Promise<void> {
    const { clock, random } = session
    const id = await initProducerId(session, null)
    for (let baseSequence = 0; !this.isStopped; await sleep(clock, this.drawPauseMs(random, pauseMsMax))) {
      const jobs = this.#batch(random)
      const builder = new RecordBatchBuilder()
      for (const job of jobs) builder.append(recordOf(job, session))
      const records = builder.build({ ...id, baseSequence, codec: random.pick(CODEC_NAMES) })
      const to = { topic: this.topic, index }
      const { error } = await retrying(session, () => produce(session, to, { records, transactionalId: null }))
      holds(error === 'NONE', 'REJECTED', () => `${this.topic.name} rejects a batch with ${error}`)
      for (const { added } of jobs) added.isAcknowledged = true
      baseSequence += jobs.length
    }
  }

  /** Commits and aborts transactions until `isStopped`. After an error, a new producer aborts the open one. */
  transact(session: Session, pauseMsMax: number): Promise<void> {
    const { client, clock, random } = session
    const { name, partitionCount } = this.topic
    return retrying(session, async () => {
      const producer = await TransactionalProducer.open(client, name)
      for (; !this.isStopped; await sleep(clock, this.drawPauseMs(random, pauseMsMax))) {
        const jobs = this.#batch(random)
        for (const { added } of jobs) added.commitMs = Infinity
        await producer.send(
          name,
          random.below(partitionCount),
          jobs.map(job => recordOf(job, session))
        )
        await sleep(clock, random.pick([1, 100, 500]))
        if (random.chance(0.4)) {
          await producer.abort()
          continue
        }
        for (const { added } of jobs) added.commitMs = clock.wallMs()
        await producer.commit()
        for (const { added } of jobs) added.isAcknowledged = true
      }
    })
  }

  #batch(random: Random): NewJob[] {
    return Array.from({ length: random.chance(0.02) ? 80 : random.between(1, 5) }, () => this.next(random))
  }
}

function recordOf({ data, key, delayMs }: NewJob, { clock, random }: Session): RecordInput {
  const delay = random.chance(0.1) ? 'soon' : String(delayMs)
  return {
    key: key === null ? null : Buffer.from(key),
    value: Buffer.from(JSON.stringify(data)),
    headers: delayMs === null ? [] : [{ key: DELAY_HEADER, value: Buffer.from(delay) }],
    timestamp: clock.wallMs()
  }
}
