// Retries and discards the dead jobs of the queues that this broker coordinates. README.md describes the steps.

import { ownText } from '@streambus/base'
import { CLIENT_ID_LENGTH_MAX } from '@streambus/diagnosis/lag'
import { fateRange, type JobSpan, type ResolveDeadJobsRequest } from '@streambus/protocol'
import { asOutcome, DataAccessError, unwrap } from '../../../partition-access/partition-access.ts'
import { InFlightLimit } from '../../../partition-access/router.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { SharePartitionId } from '../../../rpc/share-state.ts'
import { respond } from '../../runtime/shard.ts'
import type { Ledger, StoredRange } from '../fates/ledger.ts'
import { type LedgerEdit, partOf } from '../fates/ledger-edit.ts'
import type { GroupResult } from '../group.ts'
import type { FinishedJobsOptions } from './finished-jobs.ts'
import { type CopySources, type JobCopy, readCopies, writeCopies } from './job-copies.ts'
import { partitionIdOf, type QueueScope, READ_OPTIONS, REQUEST_MS } from './job-reader.ts'
import { type FinishedJob, jobAt, outcomeOf } from './outcomes.ts'

/** One step of a retry copies at most this many jobs. */
const STEP_JOBS_MAX = 2_000

export interface DeadJobsOptions extends FinishedJobsOptions, CopySources {}

export interface DeadJobsRequest extends Pick<ResolveDeadJobsRequest, 'isAll'> {
  readonly action: 'retry' | 'discard' | 'mark'
  readonly clientId: string
}

export interface Resolution {
  readonly count: number
  /** Why a job cannot be retried. */
  readonly problem: string | null
  /** What the deadline has left of the span. */
  readonly rest: JobSpan | null
}

export class DeadJobs {
  readonly #options: DeadJobsOptions
  /** One request at a time works on a partition, so that two retries do not both copy a job. */
  readonly #turns = new Map<string, { readonly limit: InFlightLimit; users: number }>()

  constructor(options: DeadJobsOptions) {
    this.#options = options
  }

  /** Rejects with CoordinatorError or DataAccessError. The request is safe to repeat. */
  async resolve(scope: QueueScope, span: JobSpan, request: DeadJobsRequest): Promise<Resolution> {
    const key = `${scope.topicId} ${span.partition} ${scope.groupId}`
    const turn = this.#turns.get(key) ?? { limit: new InFlightLimit(1), users: 0 }
    this.#turns.set(key, turn)
    turn.users++
    try {
      return await turn.limit.run(() => new SpanResolver(this.#options, scope, span, request).run())
    } finally {
      if (--turn.users === 0) this.#turns.delete(key)
    }
  }

  /** The action `mark` for a redrive in the console. Resolves with the offset at which to continue, or null. */
  async markRetried(queue: Pick<QueueScope, 'groupId' | 'topic' | 'topicId'>, span: JobSpan): Promise<number | null> {
    const deadlineMs = this.#options.clock.monotonicMs() + REQUEST_MS
    const scope = { ...queue, deadLetterTopic: null, authorizeLetters() {}, deadlineMs }
    const request = { action: 'mark', isAll: false, clientId: 'streambus-console' } as const
    const result = await this.resolve(scope, span, request).catch(asOutcome)
    // An RPC transmits only this class of error.
    if (result instanceof DataAccessError) throw new CoordinatorError(result.errorName, result.message)
    return result.rest?.fromOffset ?? null
  }
}

class SpanResolver {
  readonly #options: DeadJobsOptions
  readonly #scope: QueueScope
  readonly #id: SharePartitionId
  readonly #span: JobSpan
  readonly #request: DeadJobsRequest
  #count = 0
  #problem: string | null = null

  constructor(options: DeadJobsOptions, scope: QueueScope, span: JobSpan, request: DeadJobsRequest) {
    this.#options = options
    this.#scope = scope
    this.#id = partitionIdOf(scope, span.partition)
    this.#span = span
    this.#request = { ...request, clientId: ownText(request.clientId, CLIENT_ID_LENGTH_MAX) }
  }

  async run(): Promise<Resolution> {
    const { action } = this.#request
    let { fromOffset, toOffset } = this.#span
    const head = await this.#edit(edit => edit.head)
    if (head === null) return { count: 0, problem: null, rest: null }
    // With a fixed end, a retry does not include the copies that fail again.
    toOffset = Math.min(toOffset, action === 'mark' ? await this.#endOffset() : head.readOffset)
    const isSettled = head.retryOffset < 0 || (await this.#settle(head.retryOffset))
    while (isSettled && fromOffset < toOffset && !this.#isLate()) {
      if (action === 'mark') fromOffset = await this.#markNext(fromOffset, toOffset)
      else if (action === 'discard') fromOffset = await this.#discardNext(fromOffset, toOffset)
      else {
        const { nextOffset, isMarked } = await this.#retryNext(fromOffset, toOffset)
        // The next request settles the copies first, and so skips their jobs.
        if (!isMarked) break
        fromOffset = nextOffset
      }
    }
    const rest = fromOffset < toOffset ? { ...this.#span, fromOffset, toOffset } : null
    return { count: this.#count, problem: this.#problem, rest }
  }

  async #retryNext(fromOffset: number, toOffset: number): Promise<{ nextOffset: number; isMarked: boolean }> {
    const jobs = await this.#edit((_, ledger) => this.#retriable(ledger.rangesIn(fromOffset, toOffset), fromOffset))
    if (jobs === null || jobs.length === 0) return { nextOffset: toOffset, isMarked: true }
    const retryOffset = await this.#endOffset()
    // Unlike a read, this write fails on a deposed coordinator.
    const announce = (): Promise<unknown> => this.#edit(edit => edit.set({ retryOffset }), true)
    const written = await writeCopies(this.#options, this.#scope, { partition: this.#id.partition, jobs, announce })
    this.#problem ??= written.problem
    return { nextOffset: written.nextOffset, isMarked: await this.#settle(retryOffset) }
  }

  #retriable(ranges: readonly StoredRange[], fromOffset: number): FinishedJob[] {
    const jobs: FinishedJob[] = []
    for (const range of ranges) {
      const outcome = outcomeOf(range)
      if (outcome !== 'dead' && (outcome !== 'discarded' || this.#request.isAll)) continue
      const toOffset = Math.min(range.toOffset, this.#span.toOffset)
      for (let offset = Math.max(range.fromOffset, fromOffset); offset < toOffset; offset++)
        if (jobs.push(jobAt(range, offset)) === STEP_JOBS_MAX) return jobs
    }
    return jobs
  }

  /** Marks the jobs whose copies lie after `retryOffset`. Returns false if the deadline interrupts that. */
  async #settle(retryOffset: number): Promise<boolean> {
    const endOffset = await this.#endOffset()
    let offset = retryOffset
    do offset = await this.#markNext(offset, endOffset)
    while (offset < endOffset && !this.#isLate())
    await this.#edit(edit => edit.set({ retryOffset: offset < endOffset ? offset : -1 }), true)
    return offset >= endOffset
  }

  /** Marks the jobs whose copies one read finds, and returns the next offset to read. */
  async #markNext(fromOffset: number, toOffset: number): Promise<number> {
    const span = { ...this.#span, fromOffset, toOffset }
    const { copies, nextOffset } = await readCopies(this.#options, this.#scope, span)
    for (let rest: readonly JobCopy[] = copies; rest.length > 0;)
      rest = (await this.#edit((edit, ledger) => this.#mark(edit, ledger, rest))) ?? []
    return nextOffset
  }

  /** Returns the copies for which the edit has no room. */
  #mark(edit: LedgerEdit, ledger: Ledger, copies: readonly JobCopy[]): readonly JobCopy[] {
    const { action, clientId } = this.#request
    const { partition, fromOffset, toOffset } = this.#span
    for (const [index, { offset, copyOffset }] of copies.entries()) {
      if (index > 0 && !edit.hasRoom) return copies.slice(index)
      const range = ledger.rangeAt(offset)
      if (range?.fate !== 'dead' || range.reason === 'retried') continue
      const retried = fateRange(offset, offset + 1, { fate: 'dead', reason: 'retried', clientId })
      edit.put({ ...retried, linkPartition: partition, linkOffset: copyOffset })
      if (action === 'mark' || (action === 'retry' && fromOffset <= offset && offset < toOffset)) this.#count++
    }
    return []
  }

  /** Returns the offset at which to continue. A discarded job keeps the link to its letter, which has its error. */
  async #discardNext(fromOffset: number, toOffset: number): Promise<number> {
    const { isAll, clientId } = this.#request
    const nextOffset = await this.#edit((edit, ledger) => {
      const ranges = ledger.rangesIn(fromOffset, toOffset).filter(range => outcomeOf(range) === 'dead')
      if (isAll) {
        this.#count += edit.head.unlistedDead
        edit.set({ unlistedDead: 0 })
      }
      for (const [index, range] of ranges.entries()) {
        if (index > 0 && !edit.hasRoom) return range.fromOffset
        const part = partOf(range, Math.max(range.fromOffset, fromOffset), Math.min(range.toOffset, toOffset))
        edit.put({ ...part, reason: 'discarded', clientId })
        this.#count += part.toOffset - part.fromOffset
      }
      return toOffset
    }, isAll)
    return nextOffset ?? toOffset
  }

  /** Resolves once the change is committed; with null if the partition has no ledger. */
  #edit<T>(change: (edit: LedgerEdit, ledger: Ledger) => T, changesHead = false): Promise<T | null> {
    return this.#options.runtime.execute(this.#id.groupId, ({ ledgers }, nowMs): GroupResult<T | null> => {
      const ledger = ledgers.get(this.#id)
      if (ledger?.head.isQueue !== true) return respond(null)
      let response: T | null = null
      const records = ledgers.edit(ledger, nowMs, edit => void (response = change(edit, ledger)), changesHead)
      return { records, response }
    })
  }

  async #endOffset(): Promise<number> {
    const request = { topic: this.#scope.topic, partitions: [this.#id.partition], timestamp: null }
    return unwrap((await this.#options.reader.offsets(request, READ_OPTIONS))[0]).highWatermark
  }

  #isLate(): boolean {
    return this.#options.clock.monotonicMs() >= this.#scope.deadlineMs
  }
}
