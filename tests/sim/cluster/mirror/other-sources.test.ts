// Sources that differ from StreamBus: old message formats, quotas, missing APIs, and a vendor's topics and settings.

import {
  alterMirrorApi,
  controlMirrorApi,
  type DescribeConfigsResponse,
  describeClientQuotasApi,
  describeConfigsApi,
  describeMirrorsApi,
  Errors,
  type FetchRequest,
  type FetchResponse,
  fetchApi,
  type MetadataResponse,
  metadataApi,
  ZERO_UUID
} from '@streambus/protocol'
import {
  ATTRIBUTES_AT,
  type CodecName,
  LAST_OFFSET_DELTA_AT,
  LEADER_EPOCH_AT,
  PRODUCER_ID_AT,
  RECORD_COUNT_AT,
  readRecords,
  readSizeInBytes,
  recomputeCrc,
  walkBatches
} from '@streambus/protocol/records'
import { Connection } from '@streambus/wire-client'
import { afterEach, expect, test, vi } from 'vitest'
import type { PartitionRef } from '../../../faults/safety/session.ts'
import { legacyMessages } from '../../kit/legacy-messages.ts'
import { type Random } from '../../kit/random.ts'
import { Group } from './group-script.ts'
import { contents, promote } from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const SINGLE = { source: { brokers: 1 }, target: { brokers: 1 } }
/** The highest version of each API key. The others are missing. */
type Versions = Readonly<Record<number, number>>
/** From the handlers of Redpanda 24.3. */
const REDPANDA: Versions = { 1: 11, 2: 4, 3: 8, 9: 7, 10: 3, 15: 5, 16: 4, 29: 2, 32: 4, 48: 1, 61: 0, 66: 0 }
/** From the logs of clients of Azure Event Hubs. */
const EVENT_HUBS: Versions = { 1: 6, 2: 2, 3: 5, 9: 3, 10: 1, 15: 1, 16: 1, 32: 2 }

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]
type Edit = (response: never, request: never, connection: Connection) => void

afterEach(() => void vi.restoreAllMocks())

/** Changes what the mirror's connections see of the source. Changes to the result apply at once. */
function disguise(versions: Versions | null = null) {
  const state = { versions, edits: new Map<unknown, Edit>() }
  const connections = new WeakSet<Connection>()
  const open = Connection.open.bind(Connection)
  const [versionOf, send] = [Reflect.get(Connection.prototype, 'versionOf'), Reflect.get(Connection.prototype, 'send')]
  vi.spyOn(Connection, 'open').mockImplementation(async options => {
    const connection = await open(options)
    if (options.clientId === 'streambus-mirror') connections.add(connection)
    return connection
  })
  vi.spyOn(Connection.prototype, 'versionOf').mockImplementation(function (this: Connection, api) {
    return state.versions !== null && connections.has(this)
      ? (state.versions[api.key] ?? null)
      : versionOf.call(this, api)
  })
  vi.spyOn(Connection.prototype, 'send').mockImplementation(async function (this: Connection, ...args) {
    const [api, , { version = 0 } = {}] = args
    if (connections.has(this) && version > this.requireVersion(api)) throw new Error(`no ${api.name} v${version}`)
    const response = await send.apply(this, args)
    if (connections.has(this)) state.edits.get(api)?.(response as never, args[1] as never, this)
    return response
  })
  return state
}

function partitionsOf({ responses }: FetchResponse): PartitionResponse[] {
  return responses.flatMap(({ partitions }) => partitions)
}

/** Rewrites the batches for which `formatAt` returns a format. */
function toLegacy(
  response: FetchResponse,
  formatAt: (offset: number) => readonly [number, CodecName] | undefined
): void {
  for (const partition of partitionsOf(response)) {
    const parts: Buffer[] = []
    const bytes = partition.records ?? Buffer.alloc(0)
    walkBatches(bytes, (at, sizeBytes) => {
      const batch = bytes.subarray(at, at + sizeBytes)
      const records = readRecords(batch)
      const format = formatAt(records[0]?.offset ?? -1)
      parts.push(format === undefined ? batch : legacyMessages(...format, records))
    })
    Object.assign(partition, { records: Buffer.concat(parts) })
  }
}

/** Sets values in every topic's settings. */
function withSettings(values: Readonly<Record<string, string>>): Edit {
  return ({ results }: DescribeConfigsResponse) => {
    for (const result of results) {
      const others = result.configs.filter(({ name }) => values[name] === undefined)
      const added = Object.entries(values).map(([name, value]) => ({ name, value, configSource: 5 }))
      Object.assign(result, { configs: [...others, ...added] })
    }
  }
}

async function create({ source }: SimMirror, name: string, values: Iterable<string>): Promise<PartitionRef> {
  const partition = { topic: await source.admin.createTopic({ name, assignment: [source.ids] }), index: 0 }
  await source.produce(partition, [...values])
  return partition
}

async function copyOf(sim: SimMirror, name = 'orders'): Promise<string> {
  return contents(sim.target, { topic: await sim.caughtUp(name), index: 0 })
}

async function statusOf({ target }: SimMirror) {
  const { mirrors } = await target.send(describeMirrorsApi, { name: 'main' })
  return mirrors[0] as (typeof mirrors)[number]
}

async function dryRun({ source, target }: SimMirror, topics = '.*') {
  const request = { name: 'main', bootstrap: source.bootstrap, topics, validateOnly: true }
  return (await target.send(alterMirrorApi, request)).findings
}

function control({ target }: SimMirror, action: string): Promise<unknown> {
  return target.send(controlMirrorApi, { name: 'main', action, topics: null })
}

test('a log that mixes message formats is copied at its offsets, and continued on a new connection', () =>
  withSimMirror(SINGLE, async sim => {
    const formats = [[0, 'none'], [0, 'snappy'], undefined, [1, 'gzip'], [1, 'lz4']] as const
    disguise().edits.set(fetchApi, (response: FetchResponse) => toLegacy(response, offset => formats[offset / 2]))
    const from = await create(sim, 'orders', 'ab')
    for (const values of ['cd', 'ef', 'gh']) await sim.source.produce(from, values.split(''))
    await sim.createMirror()
    await sim.caughtUp('orders')
    sim.cutLink()
    await sim.source.produce(from, ['i', 'j'])
    await sim.target.sleep(40_000)
    sim.restoreLink()
    expect(await copyOf(sim)).toBe('0:a 1:b 2:c 3:d 4:e 5:f 6:g 7:h 8:i 9:j')
    await sim.target.sleep(20_000)
    expect(await promote(sim)).toMatchObject({ error: 'NONE' })
  }))

test('a corrupt message of format v1 stalls its topic, and the status names it', () =>
  withSimMirror(SINGLE, async sim => {
    disguise().edits.set(fetchApi, (response: FetchResponse) => {
      toLegacy(response, () => [1, 'none'])
      for (const { records } of partitionsOf(response)) if (records?.length) records.fill('x', records.length - 1)
    })
    await create(sim, 'orders', 'ab')
    await sim.createMirror()
    await sim.target.sleep(3_000)
    expect((await statusOf(sim)).problems).toMatchObject([
      { kind: 'copy-stalled', message: expect.stringContaining('at offset 1 cannot be read: CRC mismatch') }
    ])
  }))

test('a topic that is set back to format v1, and so loses its leader epochs, is still copied', () =>
  withSimMirror(SINGLE, async sim => {
    const { edits } = disguise()
    const from = await create(sim, 'orders', 'a')
    await sim.createMirror()
    await sim.caughtUp('orders')
    edits.set(describeConfigsApi, withSettings({ 'message.format.version': '0.10.2-IV0' }))
    edits.set(fetchApi, (response: FetchResponse, { topics }: FetchRequest) => {
      toLegacy(response, offset => (offset > 0 ? [1, 'none'] : undefined))
      if (topics[0]?.partitions[0]?.lastFetchedEpoch === -1) return
      for (const each of partitionsOf(response))
        Object.assign(each, { errorCode: Errors.OFFSET_OUT_OF_RANGE.code, records: null })
    })
    await sim.source.produce(from, ['b'])
    expect(await copyOf(sim)).toBe('0:a 1:b')
  }))

test('a batch that exceeds the quota stalls only its own topic, until the quota is raised', () =>
  withSimMirror(SINGLE, async sim => {
    const clock = sim.target.newProcess()
    const throttleEnds = new WeakMap<Connection, number>()
    const throttleMsOf = (connection: Connection): number =>
      Math.max(0, (throttleEnds.get(connection) ?? 0) - clock.monotonicMs())
    vi.spyOn(Connection.prototype, 'throttleMs', 'get').mockImplementation(function (this: Connection) {
      return throttleMsOf(this)
    })
    let [windowBytes, earlyRequests] = [2_000, 0]
    disguise().edits.set(fetchApi, (response: FetchResponse, _request: unknown, connection: Connection) => {
      if (throttleMsOf(connection) > 0) earlyRequests++
      if (partitionsOf(response).every(({ records }) => (records?.length ?? 0) <= windowBytes)) return
      Object.assign(response, { responses: [], throttleTimeMs: 8_000 })
      throttleEnds.set(connection, clock.monotonicMs() + 8_000)
    })
    const images = await create(sim, 'images', 'a')
    const orders = await create(sim, 'orders', 'a')
    await sim.createMirror()
    await sim.caughtUp('images')
    await sim.source.produce(images, ['x'.repeat(3_000)])
    await sim.target.sleep(30_000)
    for (const value of 'bcd') {
      await sim.source.produce(orders, [value])
      await sim.target.sleep(1_000)
      expect(sim.lagProblem('orders')).toBeNull()
    }
    expect(await statusOf(sim)).toMatchObject({
      problems: [{ kind: 'copy-stalled', subject: 'images', message: expect.stringContaining('consumer_byte_rate') }],
      warnings: [{ kind: 'source-throttled' }]
    })
    windowBytes = 4_000
    await sim.caughtUp('images')
    await sim.target.sleep(40_000)
    expect([await statusOf(sim), earlyRequests]).toMatchObject([{ problems: [], warnings: [] }, 0])
  }))

test.each([
  ['Redpanda 24', REDPANDA],
  ['Event Hubs', EVENT_HUBS]
])('a source with the APIs of %s is copied with its groups, and promoted', (_name, versions) =>
  withSimMirror(SINGLE, async sim => {
    const settings = { 'delete.retention.ms': '-1', 'retention.bytes': '-2', 'compression.type': 'none' }
    disguise(versions).edits.set(describeConfigsApi, withSettings(settings))
    await create(sim, 'orders', 'ab')
    await create(sim, 'other', 'c')
    await new Group(sim.source, 'classic').commit(1)
    const findings = await dryRun(sim)
    expect(findings.filter(({ outcome }) => outcome === 'failed' || outcome === 'denied')).toEqual([])
    expect(findings.map(({ message }) => message).join()).toContain('no topic ids')
    await sim.createMirror()
    expect([await copyOf(sim), await copyOf(sim, 'other')]).toEqual(['0:a 1:b', '0:c'])
    await sim.target.sleep(20_000)
    expect((await statusOf(sim)).problems).toEqual([])
    expect(await promote(sim)).toMatchObject({ error: 'NONE', blockers: [] })
    expect(await new Group(sim.target, 'classic').offset()).toBe(1)
  })
)

test('a source that lacks a required API is rejected', () =>
  withSimMirror(SINGLE, async sim => {
    disguise({ ...EVENT_HUBS, [describeConfigsApi.key]: 0 })
    await expect(sim.createMirror()).rejects.toThrow(/DescribeConfigs v1 .* use MirrorMaker 2/)
  }))

test('the dry run names the option for a source that rejects the request for its quotas', () =>
  withSimMirror(SINGLE, async sim => {
    const reject = (response: object): object => Object.assign(response, { errorCode: Errors.INVALID_REQUEST.code })
    disguise().edits.set(describeClientQuotasApi, reject)
    expect((await dryRun(sim)).filter(({ outcome }) => outcome === 'failed')).toMatchObject([
      { resource: 'quota', message: expect.stringContaining('--no-quotas') }
    ])
  }))

test('without topic ids, a topic that is re-created during a pause is not appended to the copy', () =>
  withSimMirror(SINGLE, async sim => {
    disguise(REDPANDA)
    const from = await create(sim, 'orders', 'a')
    await sim.createMirror()
    const to = { topic: await sim.caughtUp('orders'), index: 0 }
    await control(sim, 'pause')
    await sim.target.sleep(1_000)
    await sim.source.admin.deleteTopic(from.topic)
    await sim.source.produce(await create(sim, 'orders', 'x'), ['y'])
    await control(sim, 'resume')
    await sim.target.sleep(3_000)
    expect(await contents(sim.target, to)).toBe('0:a')
    expect(sim.target.image.topicByName('orders')?.mirror?.failure?.reason).toBe('diverged')
  }))

test('a topic without an id is fetched by name, and its copy continues when it gets one', () =>
  withSimMirror(SINGLE, async sim => {
    const { edits } = disguise()
    edits.set(metadataApi, ({ topics }: MetadataResponse) => {
      for (const topic of topics) Object.assign(topic, { topicId: ZERO_UUID })
    })
    const from = await create(sim, 'orders', 'a')
    await sim.createMirror()
    await sim.caughtUp('orders')
    edits.clear()
    await sim.source.produce(from, ['b'])
    expect(await copyOf(sim)).toBe('0:a 1:b')
    expect(sim.target.image.topicByName('orders')?.mirror?.sourceTopicId).toBe(from.topic.id)
  }))

test("a vendor's topics are copied only if the pattern lists their names", () =>
  withSimMirror(SINGLE, async sim => {
    const internal = [
      '__amazon_msk_canary',
      '_confluent-metrics',
      '_confluent_balancer_api_state',
      '_redpanda.audit_log'
    ]
    const copied = ['_confluent-ksql-app_command_topic', '_redpanda.transform_logs', 'orders']
    for (const name of [...internal, ...copied]) await create(sim, name, 'a')
    const topics = '.*|_redpanda\\.transform_logs'
    const skipped = (await dryRun(sim, topics)).filter(each => each.resource === 'topic' && each.outcome === 'skipped')
    expect(skipped.map(({ name }) => name).toSorted()).toEqual(internal)
    await sim.createMirror({ topics })
    for (const name of copied) await sim.caughtUp(name)
    expect((await promote(sim)).topics.map(({ name }) => name).toSorted()).toEqual(copied)
  }))

/** Changes one field of a response, or of its first batch. The batch keeps a valid CRC. */
function falsify(partition: PartitionResponse, random: Random): void {
  const value = random.pick([-(2 ** 31), -2, -1, 0, 1, 2, 5, 48, 1_000, 2 ** 31 - 1])
  const batch = partition.records
  if (batch === null || batch.length === 0 || random.chance(0.3))
    return void Object.assign(partition, { [random.pick(['highWatermark', 'logStartOffset', 'purgedOffset'])]: value })
  // A 32-bit write at these positions changes the low half of the base offset, or the 16 bits of the attributes.
  const [baseOffsetAt, attributesAt] = [4, ATTRIBUTES_AT - 2]
  const positions = [baseOffsetAt, attributesAt, LEADER_EPOCH_AT, LAST_OFFSET_DELTA_AT, PRODUCER_ID_AT, RECORD_COUNT_AT]
  batch.writeInt32BE(value, random.pick(positions))
  recomputeCrc(batch, 0, readSizeInBytes(batch, 0))
}

test('repeated partitions and invalid offsets in Fetch responses fail no assertion, and stop no other topic', () => {
  const { edits } = disguise()
  return withSimMirror(SINGLE, async sim => {
    const { source, target } = sim
    const orders = await create(sim, 'orders', 'ab')
    const others = await Promise.all(Array.from({ length: 60 }, (_, index) => create(sim, `invalid-${index}`, 'ab')))
    const random = source.random.fork('responses')
    edits.set(fetchApi, (response: FetchResponse) => {
      for (const { topicId, partitions } of response.responses)
        for (const partition of partitions)
          if (topicId !== orders.topic.id && random.chance(partition.records?.length ? 0.5 : 0.01))
            falsify(partition, random)
      Object.assign(response, { responses: [...response.responses, ...response.responses] })
    })
    await sim.createMirror()
    for (const value of 'cdef') {
      await Promise.all([orders, ...others].map(each => source.produce(each, [value])))
      await target.sleep(1_000)
    }
    expect(await copyOf(sim)).toBe(await contents(source, orders))
    expect(target.machine(1).startCount).toBe(1)
  })
})
