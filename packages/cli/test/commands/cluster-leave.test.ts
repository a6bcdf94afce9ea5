import { startCluster, type TestCluster } from '@streambus/testkit'
import { afterEach, expect, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { run } from '../fake-io.ts'

let cluster: TestCluster
afterEach(() => cluster.stop())

const cli = (...args: string[]) => run(['-b', cluster.brokers[0]?.bootstrap ?? '', ...args])
const json = async <T>(...args: string[]) => JSON.parse((await cli(...args, '--json')).stdout.toString()) as T

/** Replicas by broker id. */
async function held(): Promise<Record<number, number>> {
  const { brokers } = await json<{ brokers: { id: number; replicas: number }[] }>('cluster', 'status')
  return Object.fromEntries(brokers.map(({ id, replicas }) => [id, replicas]))
}

async function createOn(topic: string, brokers: string): Promise<void> {
  const replicas = String(brokers.split(',').length)
  await cli('topic', 'create', topic, '--partitions', '1', '--replication-factor', replicas)
  expect((await cli('cluster', 'reassign', topic, '--brokers', brokers, '--yes', '--watch')).exitCode).toBe(0)
}

async function kill(...ids: number[]): Promise<void> {
  for (const id of ids) await cluster.brokers[id - 1]?.stop()
  const isFenced = async (): Promise<void> => {
    const { brokers } = await json<{ brokers: { id: number; isThere: boolean }[] }>('cluster', 'status')
    expect(brokers.filter(({ isThere }) => !isThere).map(({ id }) => id)).toEqual(ids)
  }
  await eventually(isFenced, 60_000, 100)
}

test('a live broker does not leave while another one restarts', { timeout: 120_000 }, async () => {
  cluster = await startCluster(4, { memory: true })
  await createOn('t', '1,2,4')
  await kill(3)
  const rejected = await cli('cluster', 'leave', '4', '--yes')
  expect(rejected).toMatchObject({ exitCode: 1, stderr: expect.stringMatching(/broker 3.*start it first/s) })
  expect(await held()).toEqual({ 1: 1, 2: 1, 3: 0, 4: 1 })
})

test('an offline partition is not reported as lost while its other replica is down', { timeout: 120_000 }, async () => {
  cluster = await startCluster(5, { memory: true })
  await createOn('t', '4,5')
  await kill(4, 5)
  const { exitCode, stderr } = await cli('cluster', 'leave', '5', '--yes')
  expect(exitCode).toBe(1)
  expect(stderr).toMatch(/broker 4.*may have the records of t-0.*start it first/s)
})

test('two dead brokers leave one after the other, each giving up only its own replicas', {
  timeout: 120_000
}, async () => {
  cluster = await startCluster(5, { memory: true, config: { 'min.insync.replicas': 3 } })
  await createOn('t', '1,4,5')
  await kill(4, 5)
  const first = await cli('cluster', 'leave', '5', '--yes')
  expect(first).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('1 reassignment may not complete') })
  expect(await held()).toMatchObject({ 1: 1, 4: 1 })
  expect((await cli('cluster', 'leave', '4', '--yes')).exitCode).toBe(0)
  expect(await held()).toEqual({ 1: 1, 2: 1, 3: 1 })
})

test('the progress of a reassignment is unknown while its only source is down', { timeout: 120_000 }, async () => {
  cluster = await startCluster(3, { memory: true })
  await createOn('t', '3')
  await kill(3)
  expect(await cli('cluster', 'reassign', 't', '--brokers', '1', '--yes')).toMatchObject({ exitCode: 0 })
  const status = async () => (await cli('cluster', 'status')).stdout.toString()
  await expect.poll(status, { timeout: 60_000 }).toContain('being reassigned')
  expect(await status()).toMatch(/t-0 +1 +3 +\?\n1 partition being reassigned, progress unknown/)
  expect(await json('cluster', 'status')).toMatchObject({ moves: [{ copied: null }] })
})
