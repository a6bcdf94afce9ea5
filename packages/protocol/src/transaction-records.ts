// Encodes and decodes the records of `__transaction_state`, as Kafka 4 defines them.
import { WireReader } from './primitives/wire-reader.ts'
import { WireWriter } from './primitives/wire-writer.ts'
import { array, int8, int16, int32, int64, type Message, message, string } from './schema/index.ts'

const KEY_VERSION = 0
const VALUE_VERSION = 1

const transactionKey = message({
  name: 'TransactionLogKey',
  versions: '0',
  flexible: 'never',
  fields: [string('transactionalId')]
})

const transactionValue = message({
  name: 'TransactionLogValue',
  versions: '0-1',
  flexible: '1+',
  fields: [
    int64('producerId'),
    int64('previousProducerId', { since: 1, tag: 0, fallback: -1, ignorable: true }),
    int64('nextProducerId', { since: 1, tag: 1, fallback: -1, ignorable: true }),
    int16('producerEpoch'),
    int32('transactionTimeoutMs'),
    int8('transactionStatus'),
    array('transactionPartitions', [string('topic'), array('partitionIds', 'int32')], { nullable: '0+' }),
    int64('transactionLastUpdateTimestampMs'),
    int64('transactionStartTimestampMs'),
    int16('clientTransactionVersion', { since: 1, tag: 2, fallback: 0, ignorable: true })
  ]
})
export type TransactionValue = Message<typeof transactionValue>

/** The state of a transactional id. A null value is a tombstone. */
export interface TransactionRecord {
  readonly transactionalId: string
  readonly value: TransactionValue | null
}

export function encodeTransactionRecord({ transactionalId, value }: TransactionRecord): {
  key: Buffer
  value: Buffer | null
} {
  const key = new WireWriter()
  key.int16(KEY_VERSION)
  transactionKey.encode(key, { transactionalId }, KEY_VERSION)
  if (value === null) return { key: Buffer.concat(key.chunks()), value: null }
  const writer = new WireWriter()
  writer.int16(VALUE_VERSION)
  transactionValue.encode(writer, value, VALUE_VERSION)
  return { key: Buffer.concat(key.chunks()), value: Buffer.concat(writer.chunks()) }
}

/** Returns null for an unknown record type. Throws DecodeError if malformed, RangeError for a newer value version. */
export function decodeTransactionRecord(key: Buffer, value: Buffer | null): TransactionRecord | null {
  const keyReader = new WireReader(key)
  if (keyReader.int16() !== KEY_VERSION) return null
  const { transactionalId } = transactionKey.decode(keyReader, KEY_VERSION)
  if (value === null) return { transactionalId, value: null }
  const reader = new WireReader(value)
  return { transactionalId, value: transactionValue.decode(reader, reader.int16()) }
}
