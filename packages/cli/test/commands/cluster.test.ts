import { freePort, SpawnedBroker, startCluster } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import { run } from '../fake-io.ts'

const brokers: SpawnedBroker[] = []

beforeAll(async () => {
  const seed = `127.0.0.1:${await freePort()}`
  for (const id of [1, 2, 3]) {
    const listener = id === 1 ? seed : `127.0.0.1:${await freePort()}`
    const join = id === 1 ? {} : { 'cluster.join': seed }
    const config = { 'node.id': String(id), 'cluster.listener': listener, ...join }
    brokers.push(await SpawnedBroker.start({ config }))
  }
}, 300_000)
afterAll(async () => {
  await Promise.all(brokers.map(broker => broker.stop()))
}, 60_000)

const cli = (...args: string[]) => run(['-b', brokers.map(({ bootstrap }) => bootstrap).join(','), ...args])
const json = async (...args: string[]) => JSON.parse((await cli(...args, '--json')).stdout.toString()) as never

interface Status {
  readonly isHealthy: boolean
  readonly findings: readonly { readonly problem: string; readonly wayOut: string }[]
  readonly brokers: readonly { readonly id: number; readonly isThere: boolean; readonly replicas: number }[]
  readonly topicsOnOneBroker: readonly string[]
}

test('the replication factor grows from 1 to 3, and a failed broker is decommissioned', {
  timeout: 300_000
}, async () => {
  await cli('topic', 'create', 'orders', '--partitions', '3', '--replication-factor', '1')
  const before = await json('cluster', 'status')
  expect(before as Status).toMatchObject({
    isHealthy: false,
    topicsOnOneBroker: ['orders'],
    findings: [{ problem: expect.stringContaining('one disk'), wayOut: expect.stringContaining('--replicas 3') }]
  })
  const rejected = await cli('cluster', 'reassign', 'orders', '--replicas', '3')
  expect(rejected).toMatchObject({ exitCode: 2, stderr: expect.stringContaining('--yes') })
  expect((await cli('cluster', 'reassign', 'orders', '--replicas', '4', '--yes')).exitCode).toBe(2)
  expect((await cli('cluster', 'reassign', 'orders', '--brokers', '1,1', '--yes')).exitCode).toBe(2)
  const unknown = await cli('cluster', 'reassign', 'orders', '--brokers', '1,9', '--throttle', '1MB', '--yes')
  expect(unknown.exitCode).toBe(2)
  expect(unknown.stderr).not.toContain('throttle set')
  const wrong = await cli('cluster', 'reassign', 'orders', '--cancel', '--throttle', 'fast')
  expect(wrong).toMatchObject({ exitCode: 2, stderr: expect.stringContaining("--throttle is 'fast'") })
  const limited = await cli('cluster', 'reassign', 'orders', '--brokers', '1', '--throttle', '50MB', '--yes')
  expect(limited).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('throttle set to 50.0 MB per second') })
  expect((await cli('cluster', 'reassign', '--throttle', 'none')).stderr).toContain('throttle removed')
  const moved = await cli('cluster', 'reassign', 'orders', '--replicas', '3', '--yes', '--watch')
  expect(moved.stdout.toString()).toMatch(/3 partitions reassigned\n$/)
  expect((await cli('cluster', 'status')).stdout.toString()).toMatch(/state: +healthy/)
  expect((await cli('cluster', 'reassign', '--all')).stdout.toString()).toContain('nothing to reassign')
  const fewer = await cli('cluster', 'reassign', 'orders', '--brokers', '1,2', '--dry-run')
  expect(fewer.stderr).toContain('3 partitions will have fewer replicas: each replica needs its own broker')
  await (brokers[2] as SpawnedBroker).kill()
  const isDown = async () => {
    const { brokers: seen, findings } = (await json('cluster', 'status')) as Status
    expect(seen).toMatchObject([{}, {}, { id: 3, isThere: false }])
    expect(findings[0]?.wayOut).toContain('cluster leave 3')
  }
  await eventually(isDown, 60_000, 200)
  const early = await cli('cluster', 'reassign', '--all', '--yes')
  expect(early).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('start it first') })
  expect(await json('cluster', 'leave', '3', '--yes')).toEqual({ broker: 3, moved: 3, wasMember: true })
  expect(await json('cluster', 'leave', '3', '--yes')).toEqual({ broker: 3, moved: 0, wasMember: false })
  const { brokers: left, findings } = (await json('cluster', 'status')) as Status
  expect(left).toMatchObject([{ id: 1 }, { id: 2 }])
  expect(findings.filter(({ wayOut }) => !wayOut.includes('third broker'))).toEqual([])
  expect((await cli('cluster', 'elect')).exitCode).toBe(0)
  const hasLeft = async () => {
    const { voters, observers } = (await json('quorum', 'describe')) as { voters: unknown[]; observers: unknown[] }
    expect(voters.length + observers.length).toBe(2)
  }
  await eventually(hasLeft, 60_000, 200)
  // Two brokers have one voter; the other broker becomes the voter when it leaves.
  expect(await json('cluster', 'leave', '1', '--yes')).toMatchObject({ broker: 1, wasMember: true })
  expect((await cli('topic', 'create', 'later')).exitCode).toBe(0)
  expect(await json('quorum', 'describe')).toMatchObject({ leaderId: 2, voters: [{ id: 2 }] })
})

test('without a metadata quorum, every command that needs the controller names the unreachable voters', async () => {
  const cluster = await startCluster(3, { memory: true, topics: ['orders'] })
  try {
    const [first, ...others] = cluster.brokers
    const command = (line: string) => run(['-b', first?.bootstrap ?? '', '--admin', 'none', ...line.split(' ')])
    await Promise.all(others.map(broker => broker.kill()))
    const explanation = /no metadata quorum: 1 of 3 voters reachable.*unreachable: broker 2, 3.*start at least 1 of/s
    // The survivor may not have noticed the loss yet.
    expect((await command('topic create early')).stderr).toMatch(explanation)
    const isLost = async () => expect((await command('cluster status')).stdout.toString()).toMatch(explanation)
    await eventually(isLost, 60_000, 200)
    const changes = [
      'cluster elect --unclean --yes',
      'cluster reassign --all --yes',
      'cluster reassign --throttle 1MB',
      'cluster leave 3 --yes',
      'topic create later',
      'topic alter orders --partitions 2',
      'topic delete orders',
      'config set topic orders retention.ms=1d',
      'config delete topic orders retention.ms',
      'feature set transaction.version=1',
      'quota set --user ann --produce 1MB',
      'user add ann --generate'
    ]
    const [health, ...outcomes] = await Promise.all(['cluster health', ...changes].map(command))
    for (const dryRun of ['cluster reassign --all --dry-run', 'cluster leave 3 --dry-run']) {
      const { stderr } = await command(dryRun)
      expect(stderr).toContain('the real plan may differ')
      expect(stderr).not.toContain('quorum')
    }
    expect([health?.exitCode, health?.stdout.toString()]).toEqual([1, expect.stringMatching(explanation)])
    for (const [index, { exitCode, stderr }] of outcomes.entries()) {
      expect([changes[index], exitCode === 0, stderr]).toEqual([
        changes[index],
        false,
        expect.stringMatching(explanation)
      ])
    }
  } finally {
    await cluster.stop()
  }
}, 300_000)
