// A deposed leader that does not know it yet must not tell clients that records are missing.

import {
  type ErrorName,
  Errors,
  type FetchRequest,
  type FetchResponse,
  type Input,
  type ProduceResponse
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { describe, expect, test } from 'vitest'
import { produceHandler } from '../../../src/handlers/00-produce.ts'
import { fetchHandler } from '../../../src/handlers/01-fetch.ts'
import { listOffsetsHandler } from '../../../src/handlers/02-list-offsets.ts'
import { deleteRecordsHandler } from '../../../src/handlers/21-delete-records.ts'
import { offsetForLeaderEpochHandler } from '../../../src/handlers/23-offset-for-leader-epoch.ts'
import { FollowerReader } from '../../../src/replica/follower-reader.ts'
import { SILENT_PARTITION_REPORTER } from '../../../src/replica/partition-reporter.ts'
import { PLAIN_FETCH } from './fetch-services.ts'
import { hostOf, Leadership, ManualClock, newReplica, rolesOf } from './replicas.ts'

/** The possible results when a leader confirms its leadership with the controller. */
const CONFIRMATIONS = {
  nothing: { isUpToDate: false, errorName: 'NOT_LEADER_OR_FOLLOWER' },
  'that another broker leads': { isUpToDate: true, errorName: 'FENCED_LEADER_EPOCH' },
  'that it is still the leader': { isUpToDate: true, errorName: null }
} as const

function batchOf(baseSequence: number): Buffer {
  const builder = new RecordBatchBuilder()
  builder.append({ key: null, value: Buffer.from('x'), headers: [], timestamp: 1_000 })
  return builder.build({ producerId: 7, producerEpoch: 0, baseSequence })
}

const context = {
  apiVersion: 9,
  session: {},
  access: { isAllowed: () => true },
  holdBack() {},
  bytesAtOnce: 0,
  fetchBytesMax: 9
}
const AHEAD = { partition: 0, fetchOffset: 100, currentLeaderEpoch: -1, lastFetchedEpoch: -1, partitionMaxBytes: 9 }

function fetchOf(partitions: readonly (typeof AHEAD)[]): FetchRequest {
  const consumer = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 }, isolationLevel: 0, rackId: '' }
  const limits = { maxWaitMs: 0, minBytes: 0, maxBytes: 9, sessionId: 0, sessionEpoch: -1 }
  return { ...consumer, ...limits, topics: [{ topic: 't', topicId: '', partitions }] } as never
}

function lastOf(response: unknown) {
  return (response as Input<FetchResponse>).responses[0]?.partitions.at(-1)
}

describe.each(Object.entries(CONFIRMATIONS))(
  'when the leadership check returns %s',
  (word, { isUpToDate, errorName }) => {
    function stale(clock: ManualClock, isEmpty = false): Record<string, unknown> {
      const leadership = new Leadership(newReplica(clock).replica, 1)
      const host = hostOf(clock, {
        isUpToDate: async () => {
          if (word === 'that another broker leads') leadership.end('FENCED_LEADER_EPOCH')
          return isUpToDate
        }
      })
      if (!isEmpty) leadership.appendFromClient(batchOf(0), 9)
      leadership.update(rolesOf([1, 2, 3]), host)
      const partitions = { leader: () => leadership, nameOf: () => 't' }
      return {
        ...PLAIN_FETCH,
        isUpToDate: async () => true,
        catchUpAfterPause: () => null,
        partitions,
        clock,
        reporter: SILENT_PARTITION_REPORTER,
        bytesMax: () => 1_000,
        schemas: {},
        transactions: {}
      }
    }

    test('a producer whose earlier records are not here', async () => {
      const topicData = [{ name: 't', topicId: '', partitionData: [{ index: 0, records: batchOf(5) }] }]
      const request = { transactionalId: null, acks: -1, timeoutMs: 1_000, topicData }
      const result = await produceHandler(stale(new ManualClock()) as never).handle(request, context as never)
      const { responses } = result as Input<ProduceResponse>
      const expected = Errors[errorName ?? 'OUT_OF_ORDER_SEQUENCE_NUMBER'].code
      expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(expected)
    })

    const codeOr = (own: ErrorName): number => Errors[errorName ?? own].code

    test('a consumer that has read further', async () => {
      const response = await fetchHandler(stale(new ManualClock()) as never).handle(fetchOf([AHEAD]), context as never)
      expect(lastOf(response)?.errorCode).toBe(codeOr('OFFSET_OUT_OF_RANGE'))
    })

    test('the same in a later slice of a wide fetch', async () => {
      const clock = new ManualClock()
      const partitions = [...Array.from({ length: 2_000 }, () => ({ ...AHEAD, fetchOffset: 1 })), AHEAD]
      // Each clock reading exhausts the time slice, so that the handler yields.
      let nowMs = 0
      const slow = { monotonicMs: () => (nowMs += 1_000), after: (_: number, run: () => void) => queueMicrotask(run) }
      const handler = fetchHandler({ ...stale(clock), clock: slow } as never)
      const response = await handler.handle(fetchOf(partitions), context as never)
      expect(lastOf(response)?.errorCode).toBe(codeOr('OFFSET_OUT_OF_RANGE'))
    })

    test('a consumer whose last epoch ends earlier here', async () => {
      const request = fetchOf([{ ...AHEAD, lastFetchedEpoch: 1 }])
      const response = await fetchHandler(stale(new ManualClock()) as never).handle(request, context as never)
      const divergingEpoch = errorName === null ? { epoch: 1, endOffset: 1 } : { epoch: -1, endOffset: -1 }
      expect(lastOf(response)).toMatchObject({ errorCode: codeOr('NONE'), divergingEpoch })
    })

    test.each([
      ['OffsetForLeaderEpoch of a newer epoch', offsetForLeaderEpochHandler, 'NONE'],
      ['ListOffsets of a later time', listOffsetsHandler, 'NONE'],
      ['DeleteRecords above the high watermark', deleteRecordsHandler, 'OFFSET_OUT_OF_RANGE']
    ] as const)('%s', async (_name, handler, own) => {
      const partition = { partition: 0, partitionIndex: 0, leaderEpoch: 2, timestamp: 2_000, offset: 100 }
      const request = { topics: [{ topic: 't', name: 't', partitions: [partition] }], timeoutMs: 1_000 }
      const dependencies = { ...stale(new ManualClock(), true), isOnlyCompacted: () => false, isProtected: () => false }
      const response = await handler(dependencies as never).handle(request as never, context as never)
      expect(response).toMatchObject({ topics: [{ partitions: [{ errorCode: codeOr(own) }] }] })
    })
  }
)

test('a follower sends a consumer to the leader unless its offset was deleted', async () => {
  const clock = new ManualClock()
  const copy = new FollowerReader(newReplica(clock).replica)
  const partitions = { leader: () => 'NOT_LEADER_OR_FOLLOWER', followerReader: () => copy }
  const handler = fetchHandler({
    ...PLAIN_FETCH,
    partitions,
    clock,
    reporter: SILENT_PARTITION_REPORTER,
    bytesMax: () => 1_000
  } as never)
  const response = await handler.handle({ ...fetchOf([AHEAD]), rackId: 'a' }, context as never)
  expect(lastOf(response)?.errorCode).toBe(Errors.NOT_LEADER_OR_FOLLOWER.code)
  copy.replica.truncateFullyAndStartAt(AHEAD.fetchOffset + 1)
  const deleted = await handler.handle({ ...fetchOf([AHEAD]), rackId: 'a' }, context as never)
  expect(lastOf(deleted)?.errorCode).toBe(Errors.OFFSET_OUT_OF_RANGE.code)
})
