// Requests that a partition leader must reject in every state, without changing its log.
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { AppendError, OffsetOutOfRange } from '@streambus/storage-log'
import type { Leadership } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'

/** No coordinator has added a partition to a transaction of this producer. */
const UNVERIFIED_PRODUCER = { producerId: 2 ** 39, producerEpoch: 0, baseSequence: 0, isTransactional: true }

export function sendInvalidRequests(leadership: Leadership, produceVersion: number): void {
  const { replica, epoch } = leadership
  const { log, clock, highWatermark, topic, index } = replica
  const { logStartOffset, logEndOffset } = log
  const rule = (condition: boolean, what: string): void =>
    holds(condition, 'INVALID_REQUEST', () => `the leader of ${topic}-${index} ${what}`)

  for (const offset of [-2, highWatermark + 1]) {
    const error = errorOf(() => leadership.deleteRecordsBefore(offset))
    rule(error instanceof OffsetOutOfRange, `does not reject DeleteRecords before ${offset} as out of range`)
  }

  // A corrupt batch can have an epoch above the leader's.
  for (const unknownEpoch of [-1, Math.max(epoch, log.latestEpoch) + 1])
    rule(replica.epochEndForConsumers(unknownEpoch).endOffset === -1, `has an end offset for epoch ${unknownEpoch}`)

  const builder = new RecordBatchBuilder()
  builder.append({ key: Buffer.from('unverified'), value: null, timestamp: clock.wallMs() })
  const error = errorOf(() => leadership.appendFromClient(builder.build(UNVERIFIED_PRODUCER), produceVersion))
  rule(error instanceof AppendError, 'does not reject a transactional batch outside a transaction')

  rule(log.logStartOffset === logStartOffset && log.logEndOffset === logEndOffset, 'applies a rejected request')
}

function errorOf(request: () => unknown): unknown {
  try {
    request()
    return null
  } catch (error) {
    return error
  }
}
