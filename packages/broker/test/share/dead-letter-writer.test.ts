import { randomBytes } from 'node:crypto'
import { type BatchRecord, readCodec, readDeadLetterOrigin, readRecords } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { loadConfig } from '../../src/config/load.ts'
import { DataAccessError } from '../../src/partition-access/partition-access.ts'
import type { DeadLetter } from '../../src/share/dead-letter.ts'
import { DeadLetterWriter } from '../../src/share/dead-letter-writer.ts'

const NOW_MS = 1_800_000_000_000
const OPT_IN = { 'errors.deadletterqueue.group.enable': 'true' }
const SHARE_PARTITION = { groupId: 'mailer', topic: 'jobs', partition: 4 }
const DEFAULTS = (await loadConfig({ flags: {} })).values

type Configs = Record<string, string>

/** Every topic has three partitions. `rejects` stands for the leader of the dead-letter topic. */
function fixture(topics: Record<string, Configs> = { 'dlq.jobs': OPT_IN }) {
  const state = {
    topics: { jobs: {}, ...topics } as Record<string, Configs>,
    group: { 'errors.deadletterqueue.topic.name': 'dlq.jobs', 'errors.deadletterqueue.copy.record.enable': 'true' },
    broker: {},
    mirrors: { links: new Map<string, object>() },
    topicFields: {},
    rejects: (_records: readonly BatchRecord[]): DataAccessError | null => null
  }
  const batches: { topic: string; partition: number; batch: Buffer }[] = []
  const topicByName = (name: string) => {
    const configs = state.topics[name]
    return (
      configs && {
        id: `id-${name}`,
        partitions: [0, 1, 2],
        configs: new Map(Object.entries(configs)),
        ...state.topicFields
      }
    )
  }
  const createTopics = async ([topic]: [{ name: string; configs: Map<string, string> }]) => {
    state.topics[topic.name] = Object.fromEntries(topic.configs)
    return [{ errorCode: 0 }]
  }
  const image = { topicByName, mirrors: state.mirrors, configsOf: () => new Map(Object.entries(state.group)) }
  const writer = new DeadLetterWriter({
    controller: { image, createTopics } as never,
    settings: () => ({ ...DEFAULTS, ...state.broker }),
    clock: { wallMs: () => NOW_MS },
    writer: {
      async append({ topic, partition, batch }) {
        const error = state.rejects(readRecords(Buffer.from(batch)))
        if (error !== null) throw error
        return batches.push({ topic, partition, batch: Buffer.from(batch) })
      }
    }
  })
  const written = (): BatchRecord[] => batches.flatMap(({ batch }) => readRecords(batch))
  return {
    state,
    batches,
    written,
    offsets: () => written().map(({ headers }) => readDeadLetterOrigin(headers)?.offset),
    write: async (letters: readonly DeadLetter[], queue = SHARE_PARTITION) =>
      (await writer.write(queue, letters)).map(each => (each instanceof Error ? each.message : null))
  }
}

function letter(offset: number, record: Partial<BatchRecord> = {}): DeadLetter {
  const original = { offset, timestamp: 5, key: Buffer.from('k'), value: Buffer.from('v'), headers: [], ...record }
  return { record: original, deliveryCount: 3, cause: 'rejected', error: null }
}

const texts = ({ headers }: BatchRecord): string[] => headers.map(({ key, value }) => `${key}=${String(value)}`)

test('a copy keeps key, value and headers, and gets the current time', async () => {
  const { write, written, batches } = fixture()
  const headers = [
    { key: 'a', value: Buffer.from([0xff, 0]) },
    { key: 'a', value: null }
  ]
  const original = { key: Buffer.alloc(0), value: Buffer.from([0x80]), headers }
  expect(await write([letter(7, original)])).toEqual([null])
  const [record] = written() as [BatchRecord]
  expect({ ...record, headers: record.headers.slice(0, 2) }).toEqual({ ...original, offset: 0, timestamp: NOW_MS })
  expect(texts(record).slice(2)).toEqual([
    '__dlq.errors.topic=jobs',
    '__dlq.errors.partition=4',
    '__dlq.errors.offset=7',
    '__dlq.errors.group=mailer',
    '__dlq.errors.delivery.count=3',
    '__dlq.errors.message=A worker rejected the record.',
    '__dlq.errors.topic.id=id-jobs'
  ])
  expect(batches).toMatchObject([{ topic: 'dlq.jobs', partition: 1 }])
})

test('without copy.record.enable a dead letter has no content of its source record', async () => {
  const { write, written, state } = fixture()
  state.group['errors.deadletterqueue.copy.record.enable'] = 'false'
  await write([letter(7, { headers: [{ key: 'secret', value: null }] })])
  expect(written()).toMatchObject([{ key: null, value: null, headers: { length: 7 } }])
})

test('the prefix and the opt-in are checked for each write', async () => {
  const { write, state, offsets } = fixture()
  await write([letter(0)])
  state.topics['dlq.jobs'] = {}
  expect(await write([letter(1)])).toEqual([expect.stringContaining('set errors.deadletterqueue.group.enable=true')])
  state.topics['dlq.jobs'] = OPT_IN
  state.broker = { 'errors.deadletterqueue.topic.name.prefix': 'dead.' }
  expect(await write([letter(2)])).toEqual([expect.stringContaining('does not begin with "dead."')])
  expect(offsets()).toEqual([0])
})

test('a missing topic is created only if the broker allows it, with space for the headers', async () => {
  const { write, state } = fixture({ jobs: { 'max.message.bytes': '5000000' } })
  expect(await write([letter(0)])).toEqual([expect.stringContaining('it does not exist: create it')])
  state.broker = { 'errors.deadletterqueue.auto.create.topics.enable': true }
  expect(await write([letter(0)])).toEqual([null])
  expect(state.topics['dlq.jobs']).toEqual({ ...OPT_IN, 'cleanup.policy': 'delete', 'max.message.bytes': '5065536' })
})

test('a topic that a mirror selects is neither created nor written to before its promotion', async () => {
  const { write, state } = fixture({})
  state.broker = { 'errors.deadletterqueue.auto.create.topics.enable': true }
  state.mirrors.links.set('old', { name: 'old', topics: '.*', excludedTopics: null, isPromoted: false })
  expect(await write([letter(0)])).toEqual([expect.stringContaining('mirror old selects it')])
  state.topics['dlq.jobs'] = OPT_IN
  state.topicFields = { mirror: { state: 'mirroring' } }
  expect(await write([letter(0)])).toEqual([expect.stringContaining('read-only copy: promote it')])
  state.topicFields = { mirror: { state: 'promoted' } }
  expect(await write([letter(0)])).toEqual([null])
})

test('batches fit max.message.bytes, compressed if need be, and a letter that cannot fails alone', async () => {
  const { write, batches, offsets } = fixture({ 'dlq.jobs': { ...OPT_IN, 'max.message.bytes': '2000' } })
  const values = [randomBytes(600), randomBytes(600), randomBytes(600), randomBytes(1990), Buffer.alloc(50_000), null]
  const results = await write(values.map((value, offset) => letter(offset, { value })))
  expect(results).toEqual([
    null,
    null,
    null,
    expect.stringMatching(/offset 3 .*raise its max.message.bytes/),
    null,
    null
  ])
  expect(offsets()).toEqual([0, 1, 2, 4, 5])
  expect(batches.map(({ batch }) => readCodec(batch, 0))).toEqual(['none', 'none', 'gzip', 'none'])
  expect(Math.max(...batches.map(({ batch }) => batch.length))).toBeLessThanOrEqual(2000)
})

test('a letter that the leader rejects fails alone, and the others stay in order', async () => {
  const { write, state, offsets } = fixture()
  state.rejects = records => (records.some(({ key }) => !key) ? new DataAccessError('INVALID_RECORD', 'no key') : null)
  const results = await write([0, 1, 2, 3, 4].map(offset => letter(offset, offset === 1 ? { key: null } : {})))
  expect(results).toEqual([null, expect.stringMatching(/no key.*without compaction/), null, null, null])
  expect(offsets()).toEqual([0, 2, 3, 4])
})

test('no letter overtakes one whose partition was unavailable', async () => {
  const { write, state, offsets } = fixture({ 'dlq.jobs': { ...OPT_IN, 'max.message.bytes': '400' } })
  let appends = 0
  state.rejects = () => (++appends === 2 ? new DataAccessError('LEADER_NOT_AVAILABLE', 'it has no leader') : null)
  const unavailable = expect.stringContaining('partition 1 is unavailable')
  expect(await write([letter(0), letter(1), letter(2)])).toEqual([null, unavailable, unavailable])
  expect(offsets()).toEqual([0])
})

test('a group that consumes its own dead-letter topic writes no letter', async () => {
  const { write, batches } = fixture()
  expect(await write([letter(0)], { ...SHARE_PARTITION, topic: 'dlq.jobs' })).toEqual([null])
  expect(batches).toEqual([])
})

test('headers do not pile up in a cycle of dead-letter topics, and the cycle ends', async () => {
  const { write, written } = fixture({ 'dlq.jobs': OPT_IN, 'dlq.other': OPT_IN })
  await write([letter(0)])
  const again = () => write([letter(0, written().at(-1))], { ...SHARE_PARTITION, topic: 'dlq.other' })
  for (let hop = 1; hop <= 8; hop++) expect(await again()).toEqual([null])
  expect(written().at(-1)?.headers).toHaveLength(8)
  expect(await again()).toEqual([expect.stringContaining('more than 8 dead-letter topics')])
})

test('a letter has the error, but omits the stack and then the message to stay within max.message.bytes', async () => {
  const { write, written } = fixture({ 'dlq.jobs': { ...OPT_IN, 'max.message.bytes': '10000' } })
  const error = { message: randomBytes(750).toString('base64'), stack: randomBytes(3000).toString('base64') }
  const letters = [10, 8000, 9500].map((size, offset) => ({ ...letter(offset, { value: randomBytes(size) }), error }))
  expect(await write(letters)).toEqual([null, null, null])
  const message = `__dlq.errors.exception.message=${error.message}`
  const stack = `__dlq.errors.exception.stacktrace=${error.stack}`
  expect(written().map(record => texts(record).slice(7))).toEqual([[message, stack], [message], []])
})

test('the cause of an exhausted record suggests a crash only if no error is stored', async () => {
  const { write, written } = fixture()
  const exhausted = { ...letter(0), cause: 'exhausted', error: null } as const
  await write([exhausted, { ...exhausted, error: { message: 'mailbox is full', stack: '' } }])
  expect(written().map(record => texts(record).join().includes('may have crashed'))).toEqual([true, false])
})

test.each(['streambus.delay.ms', 'streambus.added.ms'])('a letter keeps %s only if it is invalid', async key => {
  const { write, written } = fixture()
  const delayed = letter(0, { headers: [{ key, value: Buffer.from('x') }] })
  await write([delayed, { ...delayed, cause: 'invalid_delay' }])
  expect(written().map(record => texts(record).filter(text => text.includes(key)))).toEqual([
    [],
    [`${key}=x`, `__dlq.errors.message=The ${key} header is invalid.`]
  ])
})
