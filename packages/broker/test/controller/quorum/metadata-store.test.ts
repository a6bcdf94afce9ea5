import { ManualClock } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { MetadataStore } from '../../../src/controller/quorum/metadata-store.ts'
import type { MetadataImage } from '../../../src/metadata/image.ts'
import type { MetadataRecord } from '../../../src/metadata/records.ts'
import { yieldToEventLoop } from '../../completed.ts'
import { MIRROR_RECORDS } from '../../rpc/mirror-samples.ts'
import { RECORD_SAMPLES } from '../../rpc/samples.ts'
import { dump } from '../harness.ts'

const replica = { leader: 2, leaderEpoch: 3, partitionEpoch: 4, replicas: [2, 1], isr: [2], directories: ['a', ''] }
const moving = { eligible: [1], adding: [2], removing: [1] }

const ENDPOINT = { host: 'a', port: 1 }

const RULE = {
  resourceType: 'TOPIC',
  resourceName: 't',
  patternType: 'LITERAL',
  principal: 'User:a',
  host: '*',
  operation: 'READ',
  permission: 'ALLOW'
} as const

/** One record of each type that changes the image. A new type does not compile without a sample. */
const SAMPLES: Record<
  Exclude<MetadataRecord['type'], 'topic-removed' | 'topic-purged' | 'transaction-outcome' | 'acl-removed'>,
  MetadataRecord
> = {
  cluster: { type: 'cluster', clusterId: 'c' },
  'protocol-version': { type: 'protocol-version', version: 1 },
  broker: { type: 'broker', nodeId: 1, host: 'h', port: 9092, rack: 'r', endpoints: { A: ENDPOINT }, isClean: true },
  'broker-state': { type: 'broker-state', nodeId: 1, isFenced: false, isStopping: true, isFull: true },
  'broker-removed': { type: 'broker-removed', nodeId: 3, epoch: 9 },
  topic: { type: 'topic', name: 't', id: 'ID' },
  partition: { type: 'partition', topicId: 'ID', index: 0, ...replica, ...moving },
  config: { type: 'config', resource: 'group', name: 'g', key: 'k', value: 'v' },
  acl: { type: 'acl', rule: RULE },
  'scram-user': {
    type: 'scram-user',
    user: 'u',
    mechanism: 'SCRAM-SHA-256',
    credential: { salt: 'cw==', storedKey: 'aw==', serverKey: 'aw==', iterations: 4096 }
  },
  quota: { type: 'quota', entity: { user: 'a' }, key: 'producer_byte_rate', limit: 5 },
  'offset-owner': { type: 'offset-owner', name: 't', ownerId: 'OLD' },
  'topic-restore': { type: 'topic-restore', topicId: 'ID', restoreId: 'r' },
  balance: { type: 'balance', isPending: true, leavingIds: [1], moves: [], remaining: null, throttleFactor: 2 },
  'producer-ids': { type: 'producer-ids', next: 7 },
  'remote-store': { type: 'remote-store', storeId: 'S', lastCutMs: 2 ** 41 },
  'remote-log': RECORD_SAMPLES['remote-log'],
  ...MIRROR_RECORDS
}

function storeOf(records: readonly MetadataRecord[]): MetadataStore {
  const store = new MetadataStore(new ManualClock())
  store.onCommitted({ index: 1, records })
  return store
}

const topic = (name: string): MetadataRecord => ({ type: 'topic', name, id: `id of ${name}` })

describe('a snapshot', () => {
  test('covers every record type, and restores the same image', () => {
    const store = storeOf([
      ...Object.values(SAMPLES),
      { type: 'broker', nodeId: 2, host: 'i', port: 9092, rack: null, isClean: true },
      { type: 'broker', nodeId: 1, host: 'h', port: 9093, rack: null, isClean: true },
      { type: 'broker-state', nodeId: 2, isFenced: true, isStopping: false, isFull: true },
      { type: 'config', resource: 'topic', name: 't', key: 'k', value: '1' },
      { type: 'config', resource: 'topic', name: 't', key: 'l', value: '2', isAutomatic: true },
      { type: 'config', resource: 'broker', name: '', key: 'k', value: '2' },
      topic('gone'),
      { type: 'topic-removed', topicId: 'id of gone' }
    ])
    const records = [...store.records()]
    expect(new Set(records.map(({ type }) => type))).toEqual(new Set(Object.keys(SAMPLES)))
    const other = storeOf([
      { type: 'acl', rule: { ...RULE, resourceName: 'other' } },
      { type: 'quota', entity: { user: null }, key: 'request_percentage', limit: 1 },
      topic('other'),
      { type: 'config', resource: 'group', name: 'x', key: 'k', value: 'v' }
    ])
    other.onSnapshot({ index: 9, records })
    expect(dump(other.image)).toEqual(dump(store.image))
    expect([...other.image.configuredGroups()]).toEqual(['g'])
    expect([...other.image.acls.all()]).toEqual([RULE])
    expect(other.image.quotas.limitOf('a', 'x', 'producer_byte_rate')?.limit).toBe(5)
    expect(other.image.quotas.size).toBe(1)
    expect([...other.records()]).toEqual(records)
  })

  test('notifies listeners of all old and new topics', async () => {
    const store = storeOf([topic('gone'), topic('kept')])
    const notified: string[][] = []
    store.onImage(changed => {
      notified.push([...changed].sort())
      return null
    })
    store.onSnapshot({ index: 9, records: [topic('kept'), topic('new')] })
    await store.applied()
    expect(notified).toEqual([['gone', 'kept', 'new']])
    expect(store.appliedIndex).toBe(9)
  })
})

test('a new listener is notified of the changes since the image that it knows', async () => {
  const store = storeOf([topic('same'), topic('changed'), topic('gone')])
  const known = [...store.image.topics()]
  store.onCommitted({ index: 7, records: [{ type: 'topic-removed', topicId: 'id of gone' }, topic('new')] })
  const config = { type: 'config', resource: 'topic', name: 'changed', key: 'k', value: 'v' } as const
  store.onCommitted({ index: 8, records: [config] })
  const notified: string[][] = []
  store.onImage(changed => {
    notified.push([...changed].sort())
    return null
  }, known)
  await store.applied()
  expect(notified).toEqual([['changed', 'gone', 'new']])
  expect([store.appliedIndex, store.unappliedSinceMs]).toEqual([8, null])
})

test('records that commit while listeners are busy update the image at once, and are applied together', async () => {
  const store = new MetadataStore(new ManualClock())
  const notified: string[][] = []
  const gate = Promise.withResolvers<void>()
  store.onImage((changed: ReadonlySet<string>, image: MetadataImage) => {
    notified.push([...changed, `of ${image.topicCount}`])
    return gate.promise
  })
  for (const [index, name] of ['a', 'b', 'c'].entries()) store.onCommitted({ index, records: [topic(name)] })
  await yieldToEventLoop()
  expect(store.image.topicCount).toBe(3)
  expect([store.appliedIndex, store.unappliedSinceMs]).toEqual([-1, 0])
  gate.resolve()
  await store.applied()
  expect(notified).toEqual([
    ['a', 'of 1'],
    ['b', 'c', 'of 3']
  ])
  expect([store.appliedIndex, store.unappliedSinceMs]).toEqual([2, null])
})

test('a failing listener rejects the waiting callers, and not the next change', async () => {
  const store = new MetadataStore(new ManualClock())
  let isBroken = true
  store.onImage(async () => {
    if (isBroken) throw new Error('no room')
  })
  store.onCommitted({ index: 0, records: [topic('a')] })
  await expect(store.applied()).rejects.toThrow('no room')
  isBroken = false
  store.onCommitted({ index: 1, records: [topic('b')] })
  await store.applied()
  expect(store.appliedIndex).toBe(1)
})
