import { commitOffsets, createClient, fetchCommitted, TransactionalProducer } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { assignmentOf, GroupFixture } from '../group/group-rig.ts'

let source: GroupFixture
let target: GroupFixture
let from: ClusterClient
let to: ClusterClient
beforeAll(async () => {
  source = await GroupFixture.start()
  target = await GroupFixture.start()
  from = createClient({ bootstrap: source.broker.bootstrap, clientId: 'test' })
  to = createClient({ bootstrap: target.broker.bootstrap, clientId: 'test' })
})
afterAll(() => Promise.all([from.destroy(), to.destroy(), source.stop(), target.stop()]))

const HOUR_AGO = Date.now() - 3_600_000

/** One transaction; record `n` has the timestamp HOUR_AGO + n. */
async function write(cluster: ClusterClient, topic: string, numbers: readonly number[], end = 'commit'): Promise<void> {
  const producer = await TransactionalProducer.open(cluster, topic)
  const records = numbers.map(n => ({ value: Buffer.from(String(n)), timestamp: HOUR_AGO + n }))
  await producer.send(topic, 0, records)
  if (end === 'commit') await producer.commit()
  if (end === 'abort') await producer.abort()
}

async function mirrored(topic: string, copied: readonly number[]): Promise<void> {
  for (const rig of [source, target]) await rig.topic(topic, [0])
  await write(from, topic, [1, 2])
  await write(from, topic, [99], 'abort')
  await write(from, topic, [3, 4])
  await write(to, topic, copied)
}

function verify(...args: string[]) {
  return target.cli(['verify-mirror', '--source', source.broker.bootstrap, ...args])
}

async function problem(...args: string[]): Promise<string> {
  const { exitCode, stderr } = await verify(...args)
  expect(exitCode).toBe(1)
  return stderr
}

async function committed(group: string) {
  return (await fetchCommitted(to, [group]))[0]?.offsets
}

test('commits the translated offset with its metadata, and only on request', async () => {
  await mirrored('whole', [1, 2, 3, 4])
  const offset = { topic: 'whole', partition: 0, offset: 6, metadata: 'state' }
  await commitOffsets(from, 'a', [offset])
  await expect.poll(async () => (await verify('whole')).stdout.toString()).toMatch(/a +whole +0 +6 +3 +- +unset/)
  expect(await committed('a')).toEqual([])
  await expect.poll(async () => (await verify('whole', '--commit-offsets')).exitCode).toBe(0)
  expect(await committed('a')).toEqual([{ ...offset, offset: 3 }])
})

test('names a missing record; --since leaves it out unless a group has not read it', async () => {
  await mirrored('gap', [1, 3, 4])
  const since = ['gap', '--since', String(HOUR_AGO + 3)]
  await expect.poll(() => problem('gap')).toContain('gap-0: the target lacks the record at source offset 1')
  await expect.poll(async () => (await verify(...since)).exitCode).toBe(0)
  await source.commit('b', 'gap', { 0: 1 })
  expect(await problem(...since, '--commit-offsets')).toContain('source offset 1')
  expect(await committed('b')).toEqual([])
})

test('--since fails if the target lacks a tombstone for an older record', async () => {
  const send = async (cluster: ClusterClient, key: string, value: Buffer | null, n: number): Promise<void> => {
    const producer = await TransactionalProducer.open(cluster, 'keyed')
    await producer.send('keyed', 0, [{ key: Buffer.from(key), value, timestamp: HOUR_AGO + n }])
    await producer.commit()
  }
  for (const rig of [source, target])
    await rig.text('topic', 'create', 'keyed', '-p', '1', '-c', 'cleanup.policy=compact')
  for (const cluster of [from, to]) await send(cluster, 'a', Buffer.from('1'), 1)
  await send(from, 'a', null, 2)
  const since = ['keyed', '--since', String(HOUR_AGO + 2), '--commit-offsets']
  await expect.poll(() => problem(...since)).toContain('keyed-0: the target lacks the record at source offset 2')
  await send(to, 'a', null, 2)
  await expect.poll(async () => (await verify(...since)).exitCode).toBe(0)
})

test('never overwrites an offset on the target, and fails if it skips records', async () => {
  await mirrored('early', [1, 2, 3, 4])
  await source.commit('c', 'early', { 0: 1 })
  await target.commit('c', 'early', { 0: 2 })
  await expect.poll(() => problem('early', '--commit-offsets')).toContain('group c has offsets on the target that skip')
  expect(await committed('c')).toMatchObject([{ offset: 2 }])
})

test('the cut-over requires an idle source', async () => {
  await mirrored('busy', [1, 2, 3, 4])
  await source.commit('d', 'busy', { 0: 1 })
  const leave = await source.join('d', { assignment: assignmentOf({ busy: [0] }) })
  await write(from, 'busy', [5], 'open')
  const message = await problem('busy', '--commit-offsets')
  await leave()
  expect(message).toContain('a transaction is open on the source at offset 8')
  expect(message).toContain('group d still has members')
  expect(await committed('d')).toEqual([])
})

test('reports a missing topic, other partition counts and a shorter retention', async () => {
  for (const name of ['absent', 'wider', 'shorter']) await source.topic(name, [0])
  await target.topic('wider', [0, 0])
  await target.text('topic', 'create', 'shorter', '-p', '1', '-c', 'retention.ms=1h')
  expect(await problem('absent', 'wider', 'shorter')).toMatch(/absent does not exist.*retention.ms.*has 2 partition/s)
})

test('rejects the same cluster as source and target', async () => {
  expect((await source.cli(['verify-mirror', '--source', source.broker.bootstrap])).exitCode).toBe(2)
})
