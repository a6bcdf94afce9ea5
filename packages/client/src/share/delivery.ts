// What a share consumer hands to its caller, and what becomes of an acknowledgement.
import type { BatchRecord } from '@streambus/protocol/records'
import type { LockLostError } from './lock-lost-error.ts'

/** A record that this member has acquired. */
export interface Delivery extends BatchRecord {
  readonly partition: number
  /** 1 on the first delivery. */
  readonly deliveryCount: number
  /** Whether the broker supports the outcome `unstarted`. Otherwise that outcome is sent as a release. */
  readonly canGiveBack: boolean
  /** Call it exactly once, also after the lock was lost: the record counts against the capacity until then. */
  acknowledge(outcome: Outcome): Promise<AckResult>
}

/** `unstarted` makes the record available at once, without counting the delivery and without backoff. */
export type Outcome = 'accept' | 'release' | 'reject' | 'unstarted'

/**
 * A confirmed acknowledgement is durable. An unconfirmed one may still have been applied, if a response was lost;
 * otherwise the record is delivered again.
 */
export type AckResult = { readonly isConfirmed: true } | { readonly isConfirmed: false; readonly error: LockLostError }
