// The leader's side of a push stream: sends each batch of one partition to an in-sync follower as it is appended.
import { isFaultAt, mark } from '@streambus/base'
import type { FollowerContact } from '../isr-tracker.ts'
import type { Leadership } from '../leadership.ts'
import { tryRead } from '../log-dirs/disk-failure.ts'
import type { Replica } from '../replica.ts'
import type { ReplicationReporter } from '../replication-reporter.ts'
import type { FollowedPartition } from './follower-fetch-state.ts'
import type { PushConnection } from './push-connection.ts'
import { NO_RECORDS, PUSH_BYTES_MAX, type RecordsMessage, type SubscribeMessage } from './push-messages.ts'

export interface PushStreamOptions {
  readonly leadership: Leadership
  readonly session: FollowerContact
  /** The follower's last Fetch request for the partition. Its size limit applies to the unacknowledged records. */
  readonly requested: FollowedPartition
  readonly reporter: Pick<ReplicationReporter, 'bytesOut'>
  /** Called with each acknowledged offset. */
  readonly onAcknowledged: (offset: number) => void
}

/** The compaction field of a response. Null for partitions that were never compacted. Throws DiskError. */
export function purgeStateOf(replica: Replica): { readonly purgeLimit: number; readonly purgedOffset: number } | null {
  const { settings, replicatedOffset, purgedOffset } = replica
  return settings.isCompacted || purgedOffset > 0 ? { purgeLimit: replicatedOffset, purgedOffset } : null
}

/** A stream handles only the steady state. In any other case it ends, and the follower's next fetch takes over. */
export class PushStream {
  readonly #connection: PushConnection
  readonly #id: number
  readonly #options: PushStreamOptions
  #sentOffset: number
  #ackedOffset: number
  #unackedBytes = 0
  /** The state of the stream at an earlier time. It is replaced when the follower has acknowledged its offset. */
  #milestone: { readonly offset: number; readonly unackedBytes: number; readonly ms: number } | null = null
  #isOpen = true

  constructor(connection: PushConnection, { streamId, logEndOffset }: SubscribeMessage, options: PushStreamOptions) {
    this.#connection = connection
    this.#id = streamId
    this.#options = options
    this.#sentOffset = logEndOffset
    this.#ackedOffset = options.requested.fetchOffset
    connection.outbound.set(streamId, this)
    if (!this.#isInSync) this.end()
    else if (logEndOffset < options.leadership.replica.log.logEndOffset) this.#catchUp()
    else this.committed()
  }

  /** The first offset that the follower has been sent and has not acknowledged, or −1. */
  get unconfirmedOffset(): number {
    return this.#ackedOffset < this.#sentOffset ? this.#ackedOffset : -1
  }

  /** `batches` are all that the log has after the last call, or null if they are not in memory. */
  appended(batches: Buffer | null): void {
    if (!this.#isOpen) return
    if (batches === null || !this.#fits(batches.length)) {
      mark('a push stream falls back to fetching')
      return this.end()
    }
    const message = this.#message(batches)
    if (message === null) return this.end()
    const { reporter, leadership, session } = this.#options
    this.#sentOffset = message.endOffset
    this.#unackedBytes += batches.length
    if (this.#milestone === null) this.#setMilestone()
    this.#connection.send(message)
    reporter.bytesOut(batches.length, leadership.inSync?.isAdding(session.brokerId) === true)
  }

  /** The high watermark or the log start has risen. */
  committed(): void {
    if (!this.#isOpen) return
    const message = this.#message(NO_RECORDS)
    if (message === null) this.end()
    else this.#connection.sendLater(message)
  }

  acknowledge(offset: number): void {
    if (offset <= this.#ackedOffset || offset > this.#sentOffset) return this.end()
    const { leadership, session, onAcknowledged } = this.#options
    this.#ackedOffset = offset
    if (this.#milestone !== null && offset >= this.#milestone.offset) {
      // Under constant load more batches are always in flight, so the follower never acknowledges the current log end.
      leadership.inSync?.markCaughtUp(session.brokerId, this.#milestone.ms)
      this.#unackedBytes -= this.#milestone.unackedBytes
      this.#milestone = null
      if (offset < this.#sentOffset) this.#setMilestone()
    }
    onAcknowledged(offset)
    // A follower rejoins the ISR by fetching.
    if (!this.#isInSync) this.end()
  }

  end(): void {
    if (!this.#isOpen) return
    this.#isOpen = false
    this.#connection.outbound.delete(this.#id)
    this.#connection.send({ kind: 'end', streamId: this.#id })
  }

  get #isInSync(): boolean {
    const { leadership, session } = this.#options
    return leadership.inSync?.members.includes(session.brokerId) === true
  }

  #setMilestone(): void {
    const ms = this.#options.leadership.replica.clock.monotonicMs()
    this.#milestone = { offset: this.#sentOffset, unackedBytes: this.#unackedBytes, ms }
  }

  #fits(bytes: number): boolean {
    if (this.#connection.isBackpressured || isFaultAt('a push stream is full')) return false
    return bytes <= PUSH_BYTES_MAX && this.#unackedBytes + bytes <= this.#options.requested.partitionMaxBytes
  }

  /** Sends the batches that were appended since the Fetch response, if one message can hold them. */
  #catchUp(): void {
    const { replica } = this.#options.leadership
    const range = { fromOffset: this.#sentOffset, untilOffset: replica.log.logEndOffset }
    if (range.fromOffset < replica.log.logStartOffset) return this.end()
    mark('a push stream begins behind the log end')
    const read = tryRead(() => replica.read({ ...range, bytesMax: PUSH_BYTES_MAX, minOneBatch: false }))
    this.appended(read?.nextOffset === range.untilOffset ? read.buffer : null)
    read?.release()
  }

  /** Null if the follower must fetch, because the log start has moved or the disk cannot be read. */
  #message(records: Buffer): RecordsMessage | null {
    const { leadership, requested } = this.#options
    const { replica } = leadership
    if (requested.logStartOffset < replica.sharedLogStart) return null
    return tryRead(() => {
      const purgeState = purgeStateOf(replica)
      return {
        kind: 'records',
        streamId: this.#id,
        endOffset: records.length > 0 ? replica.log.logEndOffset : this.#sentOffset,
        highWatermark: replica.highWatermark,
        purgeLimit: purgeState?.purgeLimit ?? 0,
        purgedOffset: purgeState?.purgedOffset ?? 0,
        records
      }
    })
  }
}
