// The locks that a member holds in one partition, and their unsent acknowledgements. They outlive a share session.
import { AcknowledgeType, Errors } from '@streambus/protocol'
import type { BatchRecord } from '@streambus/protocol/records'
import type { BrokerError } from '@streambus/wire-client'
import { LockLostError } from './lock-lost-error.ts'

/** A record that this member has acquired. */
export interface Delivery extends BatchRecord {
  readonly partition: number
  /** How many times the record has been delivered, including this delivery. */
  readonly deliveryCount: number
  /** Whether the broker supports the outcome `unstarted`. Otherwise that outcome is sent as a release. */
  readonly canGiveBack: boolean
  /** Whether the record may have crashed its earlier consumers. Always false without `isolatesSuspects`. */
  readonly isSuspect: boolean
  readonly group: GroupInfo
  /** False if the lock may have expired or been released. The caller must then not start to process the record. */
  isLocked(): boolean
  /**
   * Reports to the broker that the caller will process this record alone, after all earlier acknowledgements have a
   * result. Resolves once the broker has confirmed that, or the lock has ended. Requires `group.hasJobControl`.
   */
  isolate(): Promise<void>
  /** Call it exactly once, also after the lock was lost: the record counts against the capacity until then. */
  acknowledge(outcome: Outcome, details?: AckDetails): Promise<AckResult>
}

/** The group's settings at the time of a delivery. */
export interface GroupInfo {
  readonly lockDurationMs: number
  /** Null if the broker does not report it. The next two fields are then false. */
  readonly deliveryCountLimit: number | null
  /** Whether locks survive a disconnect and a failover, as they do in every key-ordered group. */
  readonly keepsLocks: boolean
  /** Whether the cluster supports AckDetails and suspects. */
  readonly hasJobControl: boolean
}

/** The details of a release or a reject. They are sent only with `hasJobControl`; ShareFetch documents the fields. */
export interface AckDetails {
  readonly errorMessage?: string
  readonly errorStack?: string
  readonly retryDelayMs?: number
}

/** `unstarted` makes the record available at once, without counting the delivery and without backoff. */
export type Outcome = 'accept' | 'release' | 'reject' | 'unstarted'

/**
 * A confirmed acknowledgement is durable. An unconfirmed one may still have been applied, if a response was lost;
 * otherwise the record is delivered again. `delayError` means that the broker rejected `retryDelayMs`, and that the
 * record was released without it.
 */
export type AckResult =
  | { readonly isConfirmed: true; readonly delayError?: BrokerError }
  | { readonly isConfirmed: false; readonly error: LockLostError }

export interface Lock {
  readonly delivery: Delivery
  /** When the request that acquired or last renewed the lock was sent. The broker's lock timer starts later. */
  sinceMs: number
  durationMs: number
  canRenew: boolean
  isRenewing: boolean
  /** Resolves the promise of the caller's `acknowledge` call. Null until that call. */
  settle: ((result: AckResult) => void) | null
  /** Whether a request with the caller's acknowledgement is in flight. */
  isSettling: boolean
  lost: LockLostError | null
}

/** An acknowledgement of one locked record, or of a range of offsets that were not delivered. */
export interface Ack {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly type: number
  readonly lock: Lock | null
  /** Whether this acknowledgement must be the only one for its partition in a request. */
  readonly mustSendAlone: boolean
  readonly details?: AckDetails | undefined
  readonly delayError?: BrokerError
}

export interface PartitionLocksOptions {
  readonly topic: string
  readonly partition: number
  /** Not called for a record that the caller has acknowledged. */
  readonly onLockLost: (delivery: Delivery, error: LockLostError) => void
}

const CONFIRMED: AckResult = { isConfirmed: true }
/** A lock is renewed after this fraction of its duration, which leaves time for a failover. */
const RENEWAL_FRACTION = 1 / 3
/**
 * Brokers report share.renew.acknowledge.enable=false with the same error code as a lost lock, and a worker may lack
 * the ACL to read that setting. An unknown message counts as a lost lock, which is the safer assumption.
 */
const RENEWAL_DISABLED = /not enabled|disabled|share\.renew/i
/** INVALID_REQUEST means an offset beyond the acquired ones, as after an offset reset or an unclean election. */
const NOT_LOCKED_ERRORS: ReadonlySet<number> = new Set([Errors.INVALID_RECORD_STATE.code, Errors.INVALID_REQUEST.code])

export class PartitionLocks {
  readonly partition: number
  readonly #options: PartitionLocksOptions
  readonly #locks = new Map<number, Lock>()
  /**
   * Locks from an earlier share session. The broker keeps them only for a group with key ordering or lock retention, so
   * the member renews each lock to check that it still holds it.
   */
  readonly #unverifiedLocks = new Set<Lock>()
  /** The pending `isolate` calls. The renewals of these locks are sent with the type `isolated`. */
  readonly #isolations = new Map<Lock, () => void>()
  #renewals: Ack[] = []
  #outcomes: Ack[] = []

  constructor(options: PartitionLocksOptions) {
    this.partition = options.partition
    this.#options = options
  }

  get isEmpty(): boolean {
    return this.#locks.size === 0 && this.#outcomes.length === 0
  }

  get hasRenewals(): boolean {
    return this.#renewals.length > 0
  }

  get hasOutcomes(): boolean {
    return this.#outcomes.length > 0
  }

  /** If true, do not fetch: a record could be reacquired, and its old acknowledgement applied to the new delivery. */
  get hasUnverified(): boolean {
    return this.#unverifiedLocks.size > 0
  }

  /** Whether an acknowledgement of the caller still has no result. */
  get hasUnsettled(): boolean {
    return [...this.#locks.values()].some(lock => lock.settle !== null)
  }

  add(lock: Lock): void {
    const previousLock = this.#locks.get(lock.delivery.offset)
    if (previousLock?.isSettling === false) this.#markLost(previousLock, 'the broker has delivered the record again')
    this.#locks.set(lock.delivery.offset, lock)
  }

  /** Also gives the lock up if it has expired. */
  isLocked(lock: Lock, nowMs: number): boolean {
    this.#checkExpiry(lock, nowMs)
    return lock.lost === null && (lock.delivery.group.keepsLocks || !this.#unverifiedLocks.has(lock))
  }

  async isolate(lock: Lock): Promise<void> {
    if (lock.lost !== null || lock.settle !== null) return
    this.#renewals.push(ackOf(lock, AcknowledgeType.isolated))
    await new Promise<void>(resolve => this.#isolations.set(lock, resolve))
  }

  acknowledge(lock: Lock, outcome: Outcome, details?: AckDetails): Promise<AckResult> {
    if (lock.lost !== null) return Promise.resolve({ isConfirmed: false, error: lock.lost })
    const isSupported = outcome !== 'unstarted' || lock.delivery.canGiveBack
    this.#outcomes.push(ackOf(lock, AcknowledgeType[isSupported ? outcome : 'release'], details))
    return new Promise(resolve => {
      lock.settle = resolve
    })
  }

  /** Best effort: if the request fails, the offsets' locks expire. */
  acknowledgeRange(firstOffset: number, lastOffset: number, type: number): void {
    this.#outcomes.push({ firstOffset, lastOffset, type, lock: null, mustSendAlone: false })
  }

  /** Gives up expired locks, and queues the renewals that are due. */
  tick(nowMs: number): void {
    for (const lock of this.#locks.values()) {
      this.#checkExpiry(lock, nowMs)
      if (nowMs - lock.sinceMs >= lock.durationMs * RENEWAL_FRACTION) this.#renew(lock)
    }
  }

  /** Queues a renewal of every lock, even if the response to its last renewal has not been read yet. */
  renewAll(): void {
    for (const lock of this.#locks.values()) {
      lock.isRenewing = false
      this.#renew(lock)
    }
  }

  /** Starts verifying that the locks are still held. Called when the partition leaves its share session. */
  verifyAll(): void {
    for (const lock of this.#locks.values()) {
      if (!lock.canRenew && lock.settle === null) this.#markLost(lock, 'its share session has ended')
      else this.#unverifiedLocks.add(lock)
      this.#renew(lock)
    }
  }

  loseAll(reason: string, cause?: unknown): void {
    for (const lock of this.#locks.values()) this.#markLost(lock, reason, cause)
    this.#outcomes = []
    this.#renewals = []
  }

  /** Removes the acknowledgements for one request from the queue, sorted by offset. */
  dequeueAcks(kind: 'renewals' | 'outcomes'): Ack[] {
    const isRenewal = kind === 'renewals'
    const queuedAcks = (isRenewal ? this.#distinctRenewals() : this.#outcomes).filter(
      ({ lock }) => lock === null || (lock.lost === null && !(isRenewal && lock.settle !== null))
    )
    const acks = queuedAcks.splice(0, queuedAcks[0]?.mustSendAlone ? 1 : queuedAcks.length)
    if (isRenewal) this.#renewals = queuedAcks
    else {
      this.#outcomes = queuedAcks
      for (const { lock } of acks) if (lock !== null) lock.isSettling = true
    }
    return acks.sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** `durationMs` is the response's lock duration, or 0 if it has none. */
  confirm(acks: readonly Ack[], sentMs: number, durationMs: number): void {
    for (const { lock, type, delayError } of acks) {
      if (lock === null || lock.lost !== null) continue
      if (type === AcknowledgeType.isolated) this.#endIsolate(lock)
      if (renewsLock(type)) {
        this.#unverifiedLocks.delete(lock)
        lock.isRenewing = false
        lock.sinceMs = sentMs
        if (durationMs > 0) lock.durationMs = durationMs
      } else {
        this.#remove(lock)
        lock.settle?.(delayError === undefined ? CONFIRMED : { isConfirmed: true, delayError })
      }
    }
  }

  /** Queues the acknowledgements of a failed request again. */
  retry(acks: readonly Ack[], mustSendAlone = false): void {
    const retryAcks: Ack[] = []
    for (const ack of acks) {
      const { lock } = ack
      if (lock === null || lock.lost !== null) continue
      if (!renewsLock(ack.type)) lock.isSettling = false
      if (this.#locks.get(ack.firstOffset) === lock) retryAcks.push({ ...ack, mustSendAlone })
      else if (!renewsLock(ack.type)) this.#markLost(lock, 'the broker has delivered the record again')
    }
    if (renewsLock(retryAcks[0]?.type)) this.#renewals = [...retryAcks, ...this.#renewals]
    else this.#outcomes = [...retryAcks, ...this.#outcomes]
  }

  /** Handles a partition's acknowledgement error. Returns false if the error is not about the locks. */
  fail(acks: readonly Ack[], error: BrokerError): boolean {
    const isDelayRejected =
      error.code === Errors.POLICY_VIOLATION.code && acks.some(({ details }) => details?.retryDelayMs !== undefined)
    if (!isDelayRejected && !NOT_LOCKED_ERRORS.has(error.code)) {
      this.retry(acks)
      return false
    }
    const [first] = acks
    if (acks.some(({ type }) => type === AcknowledgeType.renew) && RENEWAL_DISABLED.test(error.message)) {
      for (const { lock } of acks) if (lock !== null) this.#stopRenewing(lock, error)
      this.retry(acks.filter(({ type }) => type === AcknowledgeType.isolated))
    } else if (acks.length > 1) {
      // One invalid offset fails all acknowledgements of its partition, so retry each in its own request.
      this.retry(acks, true)
    } else if (first !== undefined && isDelayRejected) {
      this.retry([{ ...first, details: { errorMessage: error.message }, delayError: error }], true)
    } else if (first?.lock && (!renewsLock(first.type) || first.lock.settle === null)) {
      this.#markLost(first.lock, 'the broker has released it, after an expiry, a disconnect or a failover', error)
    }
    return true
  }

  /** One queued renewal per lock, because the broker rejects a request that repeats an offset. */
  #distinctRenewals(): Ack[] {
    return [...new Map(this.#renewals.map(ack => [ack.lock, ack])).values()].map(ack =>
      ack.lock !== null && this.#isolations.has(ack.lock) ? { ...ack, type: AcknowledgeType.isolated } : ack
    )
  }

  #endIsolate(lock: Lock): void {
    this.#isolations.get(lock)?.()
    this.#isolations.delete(lock)
  }

  #checkExpiry(lock: Lock, nowMs: number): void {
    if (nowMs - lock.sinceMs < lock.durationMs || lock.isSettling) return
    const cause = lock.canRenew ? 'it could not be renewed in time' : 'the broker or group does not allow renewal'
    this.#markLost(lock, `it expired after ${lock.durationMs} ms, because ${cause}`)
  }

  #stopRenewing(lock: Lock, error: BrokerError): void {
    lock.canRenew = false
    if (this.#unverifiedLocks.has(lock) && lock.settle === null)
      this.#markLost(lock, 'its share session has ended', error)
  }

  #renew(lock: Lock): void {
    if (!lock.canRenew || lock.isRenewing || lock.settle !== null || lock.lost !== null) return
    lock.isRenewing = true
    this.#renewals.push(ackOf(lock, AcknowledgeType.renew))
  }

  #markLost(lock: Lock, reason: string, cause?: unknown): void {
    if (lock.lost !== null) return
    const { topic, partition, onLockLost } = this.#options
    const record = `offset ${lock.delivery.offset} in partition ${partition} of ${topic}`
    const error = new LockLostError(`lost the lock on ${record}: ${reason}`, cause === undefined ? {} : { cause })
    lock.lost = error
    this.#remove(lock)
    if (lock.settle === null) onLockLost(lock.delivery, error)
    else lock.settle({ isConfirmed: false, error })
  }

  #remove(lock: Lock): void {
    this.#endIsolate(lock)
    this.#unverifiedLocks.delete(lock)
    if (this.#locks.get(lock.delivery.offset) === lock) this.#locks.delete(lock.delivery.offset)
  }
}

function renewsLock(type: number | undefined): boolean {
  return type === AcknowledgeType.renew || type === AcknowledgeType.isolated
}

function ackOf(lock: Lock, type: number, details?: AckDetails): Ack {
  const { offset } = lock.delivery
  return { firstOffset: offset, lastOffset: offset, type, lock, mustSendAlone: false, details }
}

/** Merges adjacent acknowledgements with the same type and details. They must be sorted by offset. */
export function acknowledgementBatches(acks: readonly Ack[]) {
  const batches: (AckDetails & { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] })[] = []
  let lastDetails: AckDetails | undefined
  for (const { firstOffset, lastOffset, type, details } of acks) {
    const lastBatch = details === lastDetails ? batches.at(-1) : undefined
    if (lastBatch?.lastOffset === firstOffset - 1 && lastBatch.acknowledgeTypes[0] === type)
      lastBatch.lastOffset = lastOffset
    else batches.push({ firstOffset, lastOffset, acknowledgeTypes: [type], ...details })
    lastDetails = details
  }
  return batches
}
