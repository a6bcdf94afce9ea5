import type { Balance } from '@streambus/admin'
import { startCluster, type TestCluster } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

const POLL = { timeout: 60_000, interval: 100 }

let cluster: TestCluster

const cli = (command: string, brokerId = 1) =>
  run(['-b', cluster.brokers[brokerId - 1]?.bootstrap ?? '', ...command.split(' ')])

async function output(command: string, brokerId?: number): Promise<string> {
  const { exitCode, stdout, stderr } = await cli(command, brokerId)
  expect(exitCode, stderr).toBe(0)
  return stdout.toString()
}

const balance = async (command = 'status') => JSON.parse(await output(`cluster balance ${command} --json`)) as Balance
const metrics = async () => (await fetch(`${cluster.brokers[0]?.adminUrl}/metrics`)).text()

beforeAll(async () => {
  cluster = await startCluster(5, { memory: true, config: { 'replica.rebalance.interval.ms': 100 } })
  await output('topic create orders --partitions 5 --replication-factor 2')
}, 120_000)
afterAll(() => cluster.stop())

describe('on five brokers', { timeout: 120_000 }, () => {
  test('balancing is on, and can be paused and resumed', async () => {
    expect(await output('cluster balance')).toMatch(/balancing:? +on.*balanced.*BROKER +LEADERS +REPLICAS +SIZE/s)
    expect(await balance('pause')).toMatchObject({ state: 'paused', isEnabled: false })
    expect(await metrics()).toContain('streambus_balance_state{state="paused"} 1')
    expect(await balance('resume')).toMatchObject({ state: 'balanced', isEnabled: true })
  })

  test('only a reassignment that names brokers pins partitions', async () => {
    await balance('pause')
    await output('cluster reassign orders --replicas 3 --yes --watch')
    expect(await balance()).toMatchObject({ pinnedPartitions: 0 })
    await output('cluster reassign orders --brokers 3,4,5 --yes --watch')
    expect(await balance()).toMatchObject({ pinnedPartitions: 5 })
    await balance('unpin orders --yes')
    await output('cluster reassign orders --brokers 3,4,5 --dry-run')
    expect(await balance()).toMatchObject({ pinnedPartitions: 0 })
    const { exitCode, stdout, stderr } = await cli('cluster reassign orders --brokers 3,4,5')
    expect(exitCode).toBe(0)
    expect(stdout.toString()).toContain('nothing to reassign')
    expect(stderr).toContain('the partitions are pinned')
    expect(await balance()).toMatchObject({ pinnedPartitions: 5 })
    expect(await balance('unpin orders --yes')).toMatchObject({ pinnedPartitions: 0 })
  })

  test.each([
    ['cluster balance puase', 2, 'too many arguments'],
    ['cluster balance unpin --yes', 2, 'specify topics'],
    ['cluster balance unpin missing --yes', 1, 'missing'],
    ['cluster leave 4, --yes', 2, 'broker id'],
    ['cluster leave 4 --cancel --dry-run', 2, 'cannot be combined'],
    ['cluster leave 4 --cancel --restart-wait 0', 2, 'cannot be combined'],
    ['cluster leave 1,2,3,4,5 --yes', 1, 'no live broker would remain'],
    ['cluster leave 3,4,5 --strict --yes', 1, 'replication factor of orders']
  ])('%s is rejected, and marks no broker', async (command, exitCode, problem) => {
    expect(await cli(command)).toMatchObject({ exitCode, stderr: expect.stringContaining(problem) })
    expect((await balance()).brokers.filter(({ isLeaving }) => isLeaving)).toEqual([])
  })

  test('a drain is visible, and cancelling it fails the command that waits for it', async () => {
    const stdin = Array.from({ length: 40 }, (_, key) => `${key}:${'x'.repeat(200_000)}\n`).join('')
    expect(
      await run(['-b', cluster.bootstrap, 'produce', 'orders', '-K', ':'], { stdin: Buffer.from(stdin) })
    ).toMatchObject({ exitCode: 0 })
    await output('config set broker default replica.rebalance.max.moves=1 follower.replication.throttled.rate=1')
    const leaving = cli('cluster leave 5 --yes')
    await expect.poll(metrics, POLL).toMatch(/^streambus_balance_remaining_reassignments [1-5]$/m)
    expect(await output('cluster status')).toMatch(/5 +leaving.*balancing is \w+; remaining: \d/s)
    const { moves } = JSON.parse(await output('cluster reassign --all --dry-run --json')) as {
      moves: { target: number[] }[]
    }
    expect(new Set(moves.flatMap(({ target }) => target))).toEqual(new Set([1, 2, 3, 4]))
    await output('cluster leave 5 --cancel')
    expect(await leaving).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('was cancelled') })
    await output('config delete broker default replica.rebalance.max.moves follower.replication.throttled.rate')
  })

  test('two brokers leave together while balancing is paused, with one of them as the bootstrap broker', async () => {
    expect(JSON.parse(await output('cluster leave 4,5,6 --strict --yes --json', 4))).toMatchObject([
      { broker: 4, moved: 5, wasMember: true },
      { broker: 5, wasMember: true },
      { broker: 6, moved: 0, wasMember: false }
    ])
    expect(await balance()).toMatchObject({
      pinnedPartitions: 0,
      brokers: [1, 2, 3].map(brokerId => ({ brokerId, replicas: 5 }))
    })
  })
})
