import { nodeClock } from '@streambus/base/node'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { SchemaLogError } from '@streambus/schema-registry/log'
import { expect, test } from 'vitest'
import { SchemaApi } from '../../../src/http/schema-registry/schema-api.ts'
import { SchemaTopic, type SchemaTopicOptions } from '../../../src/http/schema-registry/topic-log.ts'
import { SchemasTopicReader } from '../../../src/http/schema-registry/topic-reader.ts'
import { openDataPlane } from '../../data-plane.ts'

test('a topic that cannot be read does not look like one without schemas', async () => {
  let response: ReturnType<SchemaTopicOptions['leader']> = 'UNKNOWN_TOPIC_OR_PARTITION'
  const localTopic = new SchemaTopic({
    clock: nodeClock,
    leader: () => response,
    partitionCount: () => 1,
    ensureTopic: async () => null,
    commitTimeoutMs: () => 1_000
  })
  const topic = new SchemasTopicReader({
    clock: nodeClock,
    localTopic,
    locateLeader: () => 'here',
    reader: () => expect.fail(),
    sendRpc: async () => null
  })
  const countFailed: string[] = []
  const api = new SchemaApi({
    topic,
    reporter: {
      schemaRegistered() {},
      compatibilityChecked() {},
      schemaLookedUp() {},
      responded() {},
      corruptRecord() {},
      conflict() {},
      bug() {},
      countFailed: error => void countFailed.push(error.message)
    },
    monotonicMs: () => 0,
    clusterId: () => '',
    version: '',
    notReady: () => null
  })
  const list = async (): Promise<unknown> => {
    const request = { method: 'GET', path: '/subjects', query: new URLSearchParams(), accept: undefined, body: '' }
    const { status, text } = await api.handle(request)
    return [status, JSON.parse(text)]
  }
  expect(await list()).toEqual([200, []])
  expect(await api.count()).toEqual({ subjects: 0, schemas: new Map() })
  response = 'KAFKA_STORAGE_ERROR'
  expect(await list()).toEqual([500, { error_code: 50_001, message: expect.stringContaining('KAFKA_STORAGE_ERROR') }])
  expect(await api.count()).toBeNull()
  expect(countFailed).toHaveLength(1)
  const problem = expect.stringContaining('KAFKA_STORAGE_ERROR')
  expect([await api.catalogue(), await api.recordReader()]).toMatchObject([{ problem }, { problem }])
})

test('unreadable records make the topic unusable, also for the next request', async () => {
  const plane = await openDataPlane({ settings: { isCompacted: true } })
  await plane.createTopic('orders')
  const record = { key: Buffer.from('a'), value: Buffer.from('b'), headers: [], timestamp: 1_700_000_000_000 }
  plane.leader('orders').appendFromClient(new RecordBatchBuilder().append(record).build(), 11)
  plane.leader('orders').replica.log.requestSync()
  await plane.settle()
  const topic = new SchemaTopic({
    clock: nodeClock,
    leader: () => plane.leader('orders'),
    partitionCount: () => 1,
    ensureTopic: async () => null,
    commitTimeoutMs: () => 1_000
  })
  expect(topic.page(0).records).toHaveLength(1)
  plane.disk.failAlways('read', { code: 'EIO' })
  for (const _ of ['at first', 'while its segment is left alone']) {
    expect(() => topic.page(0)).toThrow(SchemaLogError)
    await expect(topic.read(0, () => {})).rejects.toThrow(SchemaLogError)
  }
})
