// The follower's side of a push stream: appends the leader's batches, and acknowledges each fsync.
import { mark } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import type { FollowerFetchState, FollowStep, LeaderResponse } from './follower-fetch-state.ts'
import type { PushConnection } from './push-connection.ts'
import type { RecordsMessage } from './push-messages.ts'

const NO_DIVERGENCE = { epoch: -1, endOffset: -1 }

export interface PushSubscriptionOptions {
  readonly sessionId: number
  /** The offset that the last Fetch request has acknowledged. */
  readonly fetchOffset: number
  readonly apply: (response: LeaderResponse) => FollowStep
  /** The partition must be fetched again; after a backoff if `hasFailed`. */
  readonly onEnd: (hasFailed: boolean) => void
}

/** Each message is applied as a further response to the partition's last Fetch request, with the same checks. */
export class PushSubscription {
  readonly #connection: PushConnection
  readonly #id: number
  readonly #fetchState: FollowerFetchState
  readonly #options: PushSubscriptionOptions
  #ackedOffset: number

  constructor(connection: PushConnection, fetchState: FollowerFetchState, options: PushSubscriptionOptions) {
    this.#connection = connection
    this.#id = connection.nextStreamId()
    this.#fetchState = fetchState
    this.#options = options
    this.#ackedOffset = options.fetchOffset
    const { topicId, index, log } = fetchState.replica
    const request = { sessionId: options.sessionId, sessionEpoch: fetchState.lastSessionEpoch, topicId, index }
    connection.inbound.set(this.#id, this)
    connection.send({ kind: 'subscribe', streamId: this.#id, ...request, logEndOffset: log.logEndOffset })
    this.acknowledge()
  }

  receive({ records, endOffset, highWatermark, purgeLimit, purgedOffset }: RecordsMessage): void {
    const { replica } = this.#fetchState
    // An append may roll a segment, whose fsync would block the event loop for as long as the disk is stalled.
    if (replica.directory.isStalled) return this.end()
    const { truncationCount } = replica
    const step = this.#options.apply({
      errorCode: Errors.NONE.code,
      highWatermark,
      // The leader ends the stream when its log start moves.
      logStartOffset: 0,
      divergingEpoch: NO_DIVERGENCE,
      compaction: { purgeLimit, purgedOffset, divergingGapEnd: -1 },
      records
    })
    const isApplied = replica.log.logEndOffset === endOffset && replica.truncationCount === truncationCount
    if (isApplied && step !== 'later') return this.acknowledge()
    mark('a follower cannot apply a pushed message')
    this.end(step === 'later')
  }

  /** Reports the records that have become durable. */
  acknowledge(): void {
    const offset = this.#fetchState.durableEndOffset
    if (offset <= this.#ackedOffset) return
    this.#ackedOffset = offset
    this.#connection.send({ kind: 'ack', streamId: this.#id, offset })
  }

  end(hasFailed = false): void {
    this.#options.onEnd(hasFailed)
  }

  /** Ignores further messages. The partition's next Fetch request ends the leader's side. */
  close(): void {
    this.#connection.inbound.delete(this.#id)
    this.#fetchState.onSessionLost()
  }
}
