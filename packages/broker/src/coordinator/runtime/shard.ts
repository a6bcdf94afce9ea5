// Interface of a coordinator shard, which holds the state of one partition and decides what to write to it.
import type { ErrorName } from '@streambus/protocol'

/** What a shard wants to happen; nothing of it has happened yet. */
export interface Decision<R, T> {
  /** Written as one batch: all of them or none. */
  readonly records: readonly R[]
  /** The records belong to a transaction of this producer, and take effect when it is committed. */
  readonly transaction?: TransactionalWrite
  /** Given once everything that was written up to now is committed, so that no answer speaks of what may be lost. */
  readonly answer: T
  /** Nothing is written, and a newer coordinator may know better: the answer waits until it is sure that none does. */
  readonly isLatest?: true
  /** The shard holds already what the records say: they are not replayed. */
  readonly isApplied?: boolean
  /** Called before the answer is given. */
  readonly committed?: () => void
  /** Instead of `committed`: the records were not written, or are not committed yet after too long a time. */
  readonly failed?: (error: ErrorName) => void
}

export interface TransactionalWrite {
  readonly producerId: number
  readonly producerEpoch: number
  /** See Log.transactionOf. */
  readonly admission: number
}

/**
 * One internal partition's share of a coordinator: decides what records to write, and holds what they add up to.
 * Synchronous, without I/O and without a clock. Verbs throw CoordinatorError.
 */
export interface CoordinatorShard<R> {
  /**
   * Applies a record: first those of the log, in order, then each new one as soon as it is written. `writtenMs` is wall
   * time. `producerId` identifies the record's open transaction; −1 if it has none.
   */
  replay(record: R, writtenMs: number, producerId: number): void
  /** Implemented by shards whose records can be transactional. */
  transactionEnded?(producerId: number, isCommit: boolean, nowMs: number): void
  /** The log is replayed: the shard may set its timers. */
  loaded(nowMs: number): void
  /** Nothing is decided here any more: whoever waits for an answer gets the error. Timers are cancelled already. */
  unloaded(error: ErrorName): void
}

export type TimerDecision<R> = (nowMs: number) => Decision<R, void>

/** Due when what happened at the wall time `sinceMs` is `afterMs` old. */
export interface Deadline {
  readonly sinceMs: number
  readonly afterMs: number
}

/** Timers of a shard, by key. What they decide is written like the decision of a request. */
export interface ShardTimers<R> {
  /** Replaces the timer of that key. Counts real time only, as a session or rebalance timeout must. */
  set(key: string, delayMs: number, decide: TimerDecision<R>): void
  /** Like `set`, for a deadline of stored state, which a test's time skips bring closer. */
  setDeadline(key: string, deadline: Deadline, decide: TimerDecision<R>): void
  /** Like `set`, for a periodic search for expired state, which also runs after every time skip. */
  setSweep(key: string, delayMs: number, decide: TimerDecision<R>): void
  /** The age by which stored state expires: it includes time skips. */
  ageMs(sinceMs: number, nowMs: number): number
  cancel(key: string): void
  has(key: string): boolean
}

/** How a shard's records are stored. */
export interface RecordFormat<R> {
  encode(record: R): { readonly key: Buffer; readonly value: Buffer | null }
  /** Null for what this version does not know. Throws for what is damaged. */
  decode(key: Buffer, value: Buffer | null): R | null
}

const NOTHING: Decision<never, void> = { records: [], answer: undefined }

/** Nothing to write, nothing to say. */
export function nothing(): Decision<never, void> {
  return NOTHING
}
