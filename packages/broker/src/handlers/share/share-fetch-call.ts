// Acquires records for one ShareFetch request, and delays the response while none are available.
import type { Timer } from '@streambus/base'
import type { ShareFetchRequest } from '@streambus/protocol'
import type { DelayedFetchEntry } from '../../replica/fetch-watchers.ts'
import type { SharePartitionId } from '../../rpc/share-state.ts'
import type { ShareError } from '../../share/acknowledge.ts'
import type { Acquisition } from '../../share/dispatcher.ts'
import type { ShareFetchWaiter, SharePartition } from '../../share/share-partition.ts'
import type { WaitResult } from '../handler.ts'
import { type ShareRequest, type ShareServices, topicError } from './share-request.ts'
import type { SessionPartition } from './share-session.ts'

const WAIT_MS_MAX = 300_000

export interface PartitionFetchResult {
  readonly id: SharePartitionId
  /** The acquired records, whose acquisition locks the coordinator has committed, or an error. */
  readonly result: Acquisition | ShareError
}

export class ShareFetchCall implements ShareFetchWaiter {
  readonly #services: ShareServices
  readonly #call: ShareRequest<ShareFetchRequest>
  /** The partitions that may still contribute records. */
  readonly #openPartitions = new Map<SharePartition, SessionPartition>()
  readonly #reloadedPartitions = new Set<SessionPartition>()
  readonly #results: Promise<PartitionFetchResult>[] = []
  #recordsLeft: number
  #bytesLeft: number
  #hasRecords = false
  /** True after an error that the client must receive immediately. */
  #mustRespondNow = false
  #timer: Timer | null = null
  #parkedEntry: DelayedFetchEntry | null = null
  #resolve: ((results: Promise<PartitionFetchResult[]>) => void) | null = null

  readonly #interrupt = (): void => this.#finish('satisfied')

  constructor(services: ShareServices, call: ShareRequest<ShareFetchRequest>) {
    const { request, context } = call
    this.#services = services
    this.#call = call
    this.#recordsLeft = request.maxRecords
    this.#bytesLeft = Math.min(request.maxBytes, services.bytesMax(), context.fetchBytesMax)
  }

  run(): Promise<PartitionFetchResult[]> {
    const { request, session } = this.#call
    if (session.isClosed || request.maxRecords <= 0 || request.maxBytes <= 0) return Promise.resolve([])
    for (const partition of session.partitions()) this.#add(partition)
    const waitMs = Math.min(request.maxWaitMs, WAIT_MS_MAX)
    if (waitMs <= 0 || this.#mustRespondNow || this.#hasMinBytes()) this.#acquireAll()
    if (waitMs <= 0 || this.#mustRespondNow || this.#hasRecords) return Promise.all(this.#results)
    const { clock, parked } = this.#services
    this.#parkedEntry = parked.add(this.#interrupt)
    session.interrupt = this.#interrupt
    for (const queue of this.#openPartitions.keys()) queue.wait(this)
    this.#timer = clock.after(waitMs, () => {
      this.#acquireAll()
      this.#finish(this.#hasRecords ? 'satisfied' : 'expired')
    })
    return new Promise(resolve => {
      this.#resolve = resolve
    })
  }

  wake(queue: SharePartition): void {
    const partition = this.#openPartitions.get(queue)
    if (partition === undefined) return
    if (queue.closedBy !== null) this.#reload(queue, partition, queue.closedBy)
    else if (this.#hasMinBytes()) this.#acquire(queue, partition)
    if (!this.#mustRespondNow && !this.#hasRecords) return
    this.#acquireAll()
    this.#finish('satisfied')
  }

  #add(partition: SessionPartition): SharePartition | null {
    const { context, session } = this.#call
    const denial = topicError(this.#services, partition.id.topicId, context)
    const queue = denial === null ? session.open(partition) : denial.errorName
    if (typeof queue !== 'string') {
      this.#openPartitions.set(queue, partition)
      return queue
    }
    this.#mustRespondNow = true
    this.#fail(partition, { errorName: queue, message: null })
    return null
  }

  /**
   * Reopens a failed share partition once. A second error is reported only when the long poll ends, to slow down the
   * client's retries.
   */
  #reload(queue: SharePartition, partition: SessionPartition, error: ShareError): void {
    this.#stopWaitingOn(queue)
    if (this.#reloadedPartitions.has(partition) && queue.leadership.endedBy === null)
      return this.#fail(partition, error)
    this.#reloadedPartitions.add(partition)
    this.#add(partition)?.wait(this)
  }

  #hasMinBytes(): boolean {
    let missingBytes = this.#call.request.minBytes
    if (missingBytes <= 1) return true
    for (const queue of this.#openPartitions.keys()) if (missingBytes > 0) missingBytes -= queue.bytesAvailable()
    return missingBytes <= 0
  }

  #acquireAll(): void {
    for (const [queue, partition] of this.#openPartitions) this.#acquire(queue, partition)
  }

  #acquire(queue: SharePartition, partition: SessionPartition): void {
    const { request, session } = this.#call
    const { id } = partition
    if (this.#recordsLeft <= 0 || (this.#hasRecords && this.#bytesLeft <= 0)) return
    const limits = { recordsMax: this.#recordsLeft, bytesMax: this.#bytesLeft, isFirst: !this.#hasRecords }
    const result = queue.acquire({
      memberHash: session.memberHash,
      isolatesSuspects: request.isolatesSuspects,
      ...limits
    })
    if (result === null) return
    this.#stopWaitingOn(queue)
    if ('errorName' in result) return this.#fail(partition, result)
    this.#hasRecords = true
    this.#recordsLeft = result.isAlone ? 0 : this.#recordsLeft - result.count
    this.#bytesLeft -= result.records.length
    session.moveToEnd(partition)
    this.#results.push(queue.commit().then(error => ({ id, result: error ?? result })))
  }

  #fail({ id }: SessionPartition, error: ShareError): void {
    this.#results.push(Promise.resolve({ id, result: error }))
  }

  #stopWaitingOn(queue: SharePartition): void {
    queue.stopWaiting(this)
    this.#openPartitions.delete(queue)
  }

  #finish(result: WaitResult): void {
    const resolve = this.#resolve
    if (resolve === null) return
    const { context, session } = this.#call
    this.#resolve = null
    this.#timer?.cancel()
    this.#services.parked.delete(this.#parkedEntry)
    session.interrupt = null
    for (const queue of this.#openPartitions.keys()) this.#stopWaitingOn(queue)
    context.waitResult = result
    context.unpark()
    resolve(Promise.all(this.#results))
  }
}
