// The validation thread must give the same results as the event loop.
import { WorkerThread } from '@streambus/base/node'
import { type CodecName, InvalidRecordError, recompressBatch } from '@streambus/protocol/records'
import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import type { TopicSettings } from '../../src/config/topic.ts'
import { type LargeBatchValidator, validateLargeBatch } from '../../src/replica/large-batches/validate.ts'
import { workerValidator } from '../../src/replica/large-batches/worker-validator.ts'
import { Leadership } from '../../src/replica/leadership.ts'
import { batchOf, newReplica } from './replication/replicas.ts'

const BATCH = batchOf('x'.repeat(5_000_000))
const inThread = workerValidator(error => expect.unreachable(error.message))

async function append(validate: LargeBatchValidator, codec: CodecName, settings: Partial<TopicSettings> = {}) {
  const { replica } = newReplica(new ManualClock(), { flushPolicy: 'os', ...settings })
  try {
    await new Leadership(replica, 0).appendLarge(recompressBatch(BATCH, codec, BATCH.length), 12, validate)
    const { buffer } = replica.read({ fromOffset: 0, untilOffset: 1, bytesMax: 1, minOneBatch: true })
    return { error: 'NONE', stored: buffer?.toString('base64') }
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    return { error: error.error.name, message: error.message, recordErrors: error.recordErrors }
  }
}

test.for<[CodecName, Partial<TopicSettings>, string]>([
  ['gzip', {}, 'NONE'],
  ['snappy', { compressionType: 'snappy' }, 'NONE'],
  ['lz4', { compressionType: 'zstd', messageTimestampType: 'LogAppendTime' }, 'NONE'],
  ['zstd', { compressionType: 'none' }, 'MESSAGE_TOO_LARGE'],
  ['zstd', { unpackedBytesMax: 4_500_000 }, 'MESSAGE_TOO_LARGE'],
  ['zstd', { isCompacted: true }, 'INVALID_RECORD']
])('a large %s batch for a topic with %j gets %s', async ([codec, settings, error]) => {
  const result = await append(inThread, codec, settings)
  expect(result.error).toBe(error)
  expect(result).toEqual(await append(validateLargeBatch, codec, settings))
})

test('if the thread fails, the failure is reported and the event loop validates for a minute', async () => {
  const failures: string[] = []
  const call = vi.spyOn(WorkerThread.prototype, 'call').mockRejectedValue(new Error('crashed'))
  const clock = new ManualClock()
  const validator = workerValidator(({ message }) => void failures.push(message))
  const validate: LargeBatchValidator = (batch, rules) => validator(batch, rules, clock)
  expect([(await append(validate, 'zstd')).error, failures]).toEqual(['NONE', ['crashed']])
  expect([(await append(validate, 'zstd')).error, call.mock.calls.length]).toEqual(['NONE', 1])
  clock.advance(60_000)
  expect([(await append(validate, 'zstd')).error, call.mock.calls.length]).toEqual(['NONE', 2])
})
