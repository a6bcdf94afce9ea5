// The console's record, offset and transaction routes on five brokers, through brokers that hold none of the data.

import { coordinatorOf } from '@streambus/client'
import { ConsoleApi, type ConsoleSources } from '@streambus/console'
import { offsetCommitApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { retrying, type TopicRef } from '../../faults/safety/session.ts'
import { abortTransaction, ConsoleLogs, commitOffsets, committedOffsets } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' }
const FIVE = { brokers: 5, settings }
const TRIPLE = [
  [1, 2, 3],
  [2, 3, 1],
  [3, 1, 2]
]

interface Line {
  readonly problem?: string
  readonly message?: string
  readonly cursor: string
  readonly isAll: boolean
  readonly sentTotal: number
  readonly unconfirmed: number
  readonly unavailable: readonly unknown[]
  readonly records?: readonly { readonly value: { readonly text: string }; readonly fate: string | null }[]
}

/** Sends a request to the console of a broker, and yields the JSON lines of the response. */
async function* stream(cluster: SimCluster, id: number, target: string, body?: object): AsyncGenerator<Line, void> {
  const { running: parts, life: clock } = cluster.machine(id)
  if (parts === null || clock === null) throw new Error(`broker ${id} is down`)
  const options = {
    clock,
    running: () => parts,
    settings: () => ({ 'producer.id.expiration.ms': 86_400_000 }) as never
  }
  const sources: Partial<ConsoleSources> = {
    facts: { status: () => 'running' } as never,
    logs: new ConsoleLogs(options),
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    pause: ms => new Promise(resolve => void clock.after(ms, resolve)),
    schemas: async () => null,
    catalogue: async () => null,
    changed() {},
    committedOffsets: groupId => committedOffsets(parts, groupId, undefined),
    commitOffsets: (groupId, offsets) => commitOffsets(parts, groupId, offsets),
    abortTransaction: transaction => abortTransaction(parts, transaction)
  }
  const [name, query] = target.split('?')
  const response = await new ConsoleApi(sources as ConsoleSources).handle({
    method: body === undefined ? 'GET' : 'POST',
    path: `/console/api/${name}`,
    query: new URLSearchParams(query),
    body: JSON.stringify(body ?? null),
    acceptEncoding: undefined,
    client: '',
    caller: {},
    trust: 'trusted',
    signal: new AbortController().signal
  })
  for await (const line of response.stream ?? [response.text]) yield JSON.parse(String(line))
}

async function call(...request: Parameters<typeof stream>): Promise<Line[]> {
  const lines: Line[] = []
  for await (const line of stream(...request)) lines.push(line)
  return lines
}

function valuesOf(lines: readonly Line[]): string[] {
  return lines.flatMap(({ records = [] }) => records.map(({ value }) => value.text)).toSorted()
}

/** Creates a topic with the values `partition.n`. */
async function filled(cluster: SimCluster, name: string, assignment: number[][], each: number): Promise<TopicRef> {
  const topic = await cluster.admin.createTopic({ name, assignment })
  for (const index of each === 0 ? [] : assignment.keys()) {
    const records = Array.from({ length: each }, (_, n) => ({ key: `k${n}`, value: `${index}.${n}` }))
    await cluster.produce({ topic, index }, records)
  }
  await cluster.healed()
  return topic
}

async function stored(cluster: SimCluster, topic: TopicRef, partitions: number): Promise<string[]> {
  const values: string[] = []
  for (let index = 0; index < partitions; index++)
    values.push(...(await cluster.read({ topic, index })).records.map(({ value }) => value ?? ''))
  return values.toSorted()
}

test('every broker shows all partitions, during a failover too, and names the one that is offline', () =>
  withSimCluster(FIVE, async cluster => {
    await filled(cluster, 'mixed', [[1], [2]], 1)
    await filled(cluster, 'triple', TRIPLE, 1)
    for (const id of cluster.ids)
      expect(valuesOf(await call(cluster, id, 'records?topic=mixed'))).toEqual(['0.0', '1.0'])
    await cluster.stop('power', 1)
    expect(valuesOf(await call(cluster, 5, 'records?topic=triple&from=time:1'))).toEqual(['0.0', '1.0', '2.0'])
    const partial = await call(cluster, 5, 'records?topic=mixed&from=oldest')
    expect(valuesOf(partial)).toEqual(['1.0'])
    const unavailable = [{ partition: 0, reason: 'it has no leader; it is assigned to broker 1' }]
    expect(partial.at(-1)).toMatchObject({ isAll: false, unavailable })
    cluster.start(1)
    await cluster.healed()
    expect(valuesOf(await call(cluster, 4, `records?topic=mixed&from=${partial.at(-1)?.cursor}`))).toEqual(['0.0'])
  }))

test('a live tail and a produce continue across a failover, without a gap or a duplicate', () =>
  withSimCluster({ ...FIVE, delayMsMax: 10, diskMsMax: 10 }, async cluster => {
    const topic = await filled(cluster, 'orders', TRIPLE, 0)
    const tail = stream(cluster, 5, 'records?topic=orders&from=end&live=1')
    await tail.next()
    const first = call(cluster, 4, 'records', { topic: 'orders', partition: 0, value: 'a' })
    const replica = (id: number) =>
      [...(cluster.machine(id).running?.partitions.all() ?? [])].find(each => each.index === 0)
    // The followers have the record, and the leader has not acknowledged it.
    while ([2, 3].some(id => replica(id)?.log.logEndOffset !== 1)) await cluster.sleep(1)
    expect(replica(1)?.highWatermark).toBe(0)
    await cluster.stop('power', 1)
    expect(await first).toEqual([{ partition: 0, offset: 0 }])
    await call(cluster, 4, 'records', { topic: 'orders', partition: 0, value: 'b' })
    const seen: Line[] = []
    while (valuesOf(seen).length < 2) seen.push((await tail.next()).value as Line)
    expect(valuesOf(seen)).toEqual(['a', 'b'])
    cluster.start(1)
    await cluster.healed()
    expect(await stored(cluster, topic, 1)).toEqual(['a', 'b'])
  }))

test.each([
  [1, 'kill'],
  [2, 'power'],
  [3, 'isolate']
] as const)('a redrive is exact when a leader fails (seed %i, %s) and then the broker that runs it', (seed, fault) =>
  withSimCluster({ ...FIVE, seed, delayMsMax: 20, diskMsMax: 20 }, async cluster => {
    const source = await filled(cluster, 'dlq', TRIPLE, 20)
    const target = await filled(cluster, 'orders', TRIPLE, 0)
    const redrive = 'redrive?topic=dlq&to=orders&rate=30&dry=0'
    const lines: Line[] = []
    void (async () => {
      for await (const line of stream(cluster, 5, redrive, {})) lines.push(line)
    })()
    const reaches = async (count: number): Promise<void> => {
      await cluster.until(() => ((lines.at(-1)?.sentTotal ?? 0) >= count ? null : JSON.stringify(lines.at(-1))))
      await cluster.sleep(cluster.random.between(0, 100))
    }
    await reaches(10)
    if (fault === 'isolate') cluster.isolate(seed)
    else await cluster.stop(fault, seed)
    await reaches(30)
    await cluster.stop('kill', 5)
    cluster.reconnect()
    cluster.start(seed, 5)
    await cluster.healed()
    // The page has seen only the first line.
    const resumed = await call(cluster, 4, redrive, { cursor: lines[0]?.cursor })
    expect(resumed.at(-1)).toMatchObject({ isAll: true, sent: 60, sentTotal: 60, unconfirmed: 0 })
    expect(await stored(cluster, target, 3)).toEqual(await stored(cluster, source, 3))
  })
)

test('a redrive stops at an offline target partition with an exact count, and resumes', () =>
  withSimCluster(FIVE, async cluster => {
    const source = await filled(cluster, 'dlq', [[1]], 30)
    const target = await filled(cluster, 'orders', [[2], [3]], 0)
    const redrive = 'redrive?topic=dlq&to=orders&rate=50&dry=0'
    const lines: Line[] = []
    for await (const line of stream(cluster, 5, redrive, {})) if (lines.push(line) === 2) await cluster.stop('kill', 3)
    expect(lines.at(-1)?.problem).toMatch(/^The write to partition 1 of orders failed: it has no leader/)
    cluster.start(3)
    await cluster.healed()
    expect(lines.at(-2)).toMatchObject({ sentTotal: (await stored(cluster, target, 2)).length, unconfirmed: 0 })
    await call(cluster, 4, redrive, { cursor: lines.at(-2)?.cursor })
    expect(await stored(cluster, target, 2)).toEqual(await stored(cluster, source, 1))
  }))

test('a write has the checks of Produce, with schemas from another broker', () =>
  withSimCluster(FIVE, async cluster => {
    await cluster.admin.createTopic({ name: '_schemas', assignment: [[2]], configs: { 'cleanup.policy': 'compact' } })
    const configs = { 'confluent.value.schema.validation': 'true', 'max.message.bytes': '500' }
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1]], configs })
    await cluster.healed()
    const body = JSON.stringify({ schema: '"string"' })
    const registration = { method: 'POST', path: '/subjects/orders-value/versions', accept: undefined, body }
    await cluster.machine(3).broker?.schemas.route.handle({ ...registration, query: new URLSearchParams() })
    const write = async (value: string): Promise<Line | undefined> =>
      (await call(cluster, 5, 'records', { topic: 'orders', value }))[0]
    expect((await write('no schema'))?.message).toContain('INVALID_RECORD')
    expect((await write(`\0\0\0\0\x01${'x'.repeat(500)}`))?.message).toContain('MESSAGE_TOO_LARGE')
    expect(await write('\0\0\0\0\x01\x02a')).toEqual({ partition: 0, offset: 0 })
  }))

/** The leader of an internal topic's only partition, and a broker without a replica of it or of the test's topic. */
function coordinatorAndOther(cluster: SimCluster, topic: string): readonly [number, number] {
  const { leader = -1 } = cluster.image.topicByName(topic)?.partitions[0] ?? {}
  return [leader, leader === 5 ? 4 : 5]
}

test('offsets are reset through another broker while the coordinator fails over', () =>
  withSimCluster(FIVE, async cluster => {
    await filled(cluster, 'orders', TRIPLE, 3)
    const session = cluster.session()
    const partitions = [0, 1, 2].map(partitionIndex => ({ partitionIndex, committedOffset: 1, committedMetadata: '' }))
    await retrying(session, async () => {
      const request = {
        groupId: 'g',
        generationIdOrMemberEpoch: -1,
        memberId: '',
        topics: [{ name: 'orders', partitions }]
      }
      const response = await (await coordinatorOf(session.client, 'g')).send(offsetCommitApi, request, {
        version: 8
      })
      if (response.topics[0]?.partitions.some(({ errorCode }) => errorCode !== 0)) throw new Error('not committed')
    })
    const [leader, other] = coordinatorAndOther(cluster, '__consumer_offsets')
    const plan = async (): Promise<unknown> =>
      (await call(cluster, other, 'plan-moves', { id: 'g', target: { kind: 'newest' } }))[0]
    const moves = await plan()
    expect(moves).toEqual([0, 1, 2].map(partition => ({ topic: 'orders', partition, from: 1, to: 3, problem: null })))
    await cluster.stop('power', leader)
    expect(await call(cluster, other, 'move-offsets', { id: 'g', moves })).toEqual([moves])
    expect(await plan()).toMatchObject([{ from: 3 }, { from: 3 }, { from: 3 }])
    const stale = [{ topic: 'orders', partition: 0, from: 1, offset: 0 }]
    expect(await commitOffsets(cluster.machine(other).running, 'g', stale)).toEqual([
      expect.stringContaining('is now 3')
    ])
  }))

test('a transaction is aborted through another broker while the coordinator fails over', () =>
  withSimCluster(FIVE, async cluster => {
    const topic = await filled(cluster, 'orders', TRIPLE, 0)
    const session = cluster.session()
    const producer = await initProducerId(session, 'tx')
    const records = new RecordBatchBuilder()
      .append({ key: null, value: Buffer.from('v'), timestamp: session.clock.wallMs() })
      .build({ ...producer, baseSequence: 0, isTransactional: true })
    await retrying(session, () => produce(session, { topic, index: 0 }, { records, transactionalId: 'tx' }))
    const [leader, other] = coordinatorAndOther(cluster, '__transaction_state')
    const fate = async (): Promise<unknown> =>
      (await call(cluster, other, 'records?topic=orders'))[0]?.records?.[0]?.fate
    const abort = async (target: object): Promise<unknown> =>
      (await call(cluster, other, 'abort', { ...producer, ...target }))[0]
    expect(await fate()).toBe('open')
    expect(await abort({ kind: 'hanging', topic: 'orders', partition: 0, firstOffset: 0 })).toEqual({
      message: expect.stringContaining('not known to be hanging')
    })
    await cluster.stop('kill', leader)
    expect(await abort({ kind: 'known', id: 'tx' })).toEqual({})
    expect(await fate()).toBe('aborted')
    expect(await abort({ kind: 'known', id: 'tx' })).toEqual({ message: 'The transaction has already ended.' })
  }))
