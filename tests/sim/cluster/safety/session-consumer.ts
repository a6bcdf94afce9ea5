// A consumer that follows one partition in an incremental fetch session (KIP-227), and must get every committed batch.
import { fetchApi } from '@streambus/protocol'
import { readBaseOffset, readLastOffset, readLeaderEpoch, walkBatches } from '@streambus/protocol/records'
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { errorName, retrying, type Session } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import type { Context } from './context.ts'

export class SessionConsumer {
  readonly #context: Context
  readonly #session: Session
  readonly #ledger: PartitionLedger
  #offset = 0

  constructor(context: Context, ledger: PartitionLedger) {
    this.#context = context
    this.#session = context.cluster.session()
    this.#ledger = ledger
    void retrying(this.#session, () => this.#runSession())
  }

  /** Describes where the consumer is waiting. Null once it has read all committed records. */
  problem(): string | null {
    const { endOffset, label } = this.#context.oracle.historyOf(this.#ledger)
    return this.#isOver || this.#offset >= endOffset ? null : `a consumer of ${label} waits at offset ${this.#offset}`
  }

  /** This consumer stops once the partition is no longer checked: it handles neither truncation nor bit rot. */
  get #isOver(): boolean {
    const { oracle } = this.#context
    return this.#ledger.isAbandoned || this.#ledger.isUnchecked || oracle.isStopped
  }

  /** Requests list the partition only when the position has changed. Throwing starts a new fetch session. */
  async #runSession(): Promise<void> {
    const { topic, index } = this.#ledger
    if (this.#isOver) return
    const { connection, leaderEpoch } = await this.#session.client.leader(topic.name, index)
    let [sessionId, sentOffset] = [0, -1]
    for (let sessionEpoch = 0; !this.#isOver; sessionEpoch++) {
      const wanted = { partition: index, fetchOffset: this.#offset, currentLeaderEpoch: leaderEpoch }
      const partitions = [{ ...wanted, partitionMaxBytes: 2_048 }]
      const topics = sentOffset === this.#offset ? [] : [{ topicId: topic.id, partitions }]
      sentOffset = this.#offset
      const request = { maxWaitMs: 1_500, minBytes: 1, maxBytes: 1 << 20, sessionId, sessionEpoch, topics }
      const response = await connection.send(fetchApi, request, { version: 13 })
      const part = response.responses[0]?.partitions[0]
      const error = errorName(response.errorCode || (part?.errorCode ?? 0))
      if (error === 'OFFSET_OUT_OF_RANGE') this.#offset = Math.max(this.#offset, part?.logStartOffset ?? 0)
      if (error !== 'NONE') throw new Error(error)
      sessionId = response.sessionId
      if (part?.records != null && !this.#isOver) this.#consumeBatches(part.records)
    }
  }

  #consumeBatches(batches: Buffer): void {
    const { oracle } = this.#context
    const history = oracle.historyOf(this.#ledger)
    const isExact = !this.#ledger.isCompacted && oracle.faultyId < 0
    walkBatches(batches, at => {
      const [baseOffset, lastOffset] = [readBaseOffset(batches, at), readLastOffset(batches, at)]
      const what = `a consumer of ${history.label} at offset ${this.#offset} gets ${baseOffset} to ${lastOffset}`
      const isCommitted = history.committedAt(lastOffset)?.epoch === readLeaderEpoch(batches, at)
      holds(!isExact || isCommitted, 'DIRTY_READ', () => `${what}, which are not committed`)
      holds(!isExact || baseOffset <= this.#offset, 'LOST', () => what)
      if (lastOffset < history.endOffset) this.#offset = Math.max(this.#offset, lastOffset + 1)
    })
  }
}
