// Replays producer state from the batches of a log and compares it with the stored snapshots.
import { HEADER_BYTES } from '@streambus/protocol/records'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import { readMarker } from '../producer/producer-replay.ts'
import { type ProducerEntry, ProducerState } from '../producer/producer-state.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import type { Say } from './finding.ts'

const PROBLEMS_MAX = 20

/**
 * Replays producer and transaction state from the log start or from a snapshot. The state is exact while no batch is
 * missing. After corruption or a compaction gap, only the next snapshot makes it exact again.
 */
export class ProducerReplay {
  readonly #producersMax: number
  #state = new ProducerState()
  /** Offset at which the replay began. */
  knownFrom: number
  isExact: boolean
  /** Whether batches are missing, as after compaction, which may have removed aborted transactions. */
  hasHoles = false

  constructor(options: { baseOffset: number; producersMax: number }) {
    this.#producersMax = options.producersMax
    this.knownFrom = options.baseOffset
    this.isExact = options.baseOffset === 0
  }

  /** `bytes` is the whole batch. Returns the transaction that its marker aborts. */
  apply(batch: StoredBatch, bytes: Buffer): AbortedTransaction | null {
    if (batch.producerId < 0) return null
    if (!batch.isControl) {
      this.#state.apply(batch, batch.lastOffset, 0)
      if (this.#state.size > this.#producersMax) this.#giveUp()
      return null
    }
    const marker = readMarker(bytes, HEADER_BYTES)
    if (marker === null) return null
    const { producerId, producerEpoch, maxTimestamp: timestampMs } = batch
    return this.#state.applyMarker({ producerId, producerEpoch, timestampMs, ...marker }, batch.lastOffset, 0)
  }

  /** Marks the state as inexact, because batches are missing. */
  loseTrack(): void {
    this.isExact = false
    this.hasHoles = true
  }

  /** Continues the replay from a snapshot's state. */
  adopt(state: ProducerState, offset: number): void {
    this.#state = state
    this.knownFrom = offset
    this.isExact = true
  }

  /** Compares the replayed state with the snapshot taken at the same offset. */
  compare(snapshot: ProducerState, say: Say): void {
    let problems = 0
    for (const entry of snapshot.values()) {
      const mine = this.#state.get(entry.producerId)
      const problem = mine === undefined ? 'the log has no batch from it' : difference(entry, mine)
      if (problem !== null && problems++ < PROBLEMS_MAX) {
        say('damage', 'bad-snapshot', -1, `producer ${entry.producerId}: ${problem}`)
      }
    }
    const missing = this.#state.size - snapshot.size + problems
    // Idle producers expire (producer.id.expiration.ms) by wall-clock time, which the log does not record.
    if (problems === 0 && missing > 0) say('info', 'bad-snapshot', -1, `${missing} idle producers are no longer in it`)
  }

  #giveUp(): void {
    this.#state = new ProducerState()
    this.isExact = false
  }
}

function difference(snapshot: ProducerEntry, replayed: ProducerEntry): string | null {
  const pairs: readonly (readonly [string, number, number])[] = [
    ['epoch', snapshot.epoch, replayed.epoch],
    ['last sequence', snapshot.lastSequence, replayed.lastSequence],
    ['last offset', lastOffset(snapshot), lastOffset(replayed)],
    ['last timestamp', snapshot.lastTimestampMs, replayed.lastTimestampMs],
    ['coordinator epoch', snapshot.coordinatorEpoch, replayed.coordinatorEpoch],
    ['first offset of the open transaction', snapshot.txnFirstOffset, replayed.txnFirstOffset]
  ]
  const wrong = pairs.filter(([, saved, seen]) => saved !== seen)
  if (wrong.length === 0) return null
  return wrong.map(([name, saved, seen]) => `${name} ${saved}, but the batches have ${seen}`).join('; ')
}

function lastOffset(entry: ProducerEntry): number {
  return entry.batchCount === 0 ? -1 : entry.lastOffsetOf(entry.batchCount - 1)
}
