import fs from 'node:fs'
import path from 'node:path'
import { freePort, startBroker, startCluster, type TestBroker, tempDir } from '@streambus/testkit'
import { afterEach, describe, expect, it } from 'vitest'
import { run } from '../fake-io.ts'

const stops: (() => unknown)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop()
}, 60_000)

function place(): string {
  const dir = tempDir('backup')
  stops.push(() => dir.remove())
  return dir.path
}

async function brokerIn(dataDir: string): Promise<TestBroker> {
  const broker = await startBroker({ dataDir, config: { 'group.initial.rebalance.delay.ms': '0' } })
  stops.push(() => broker.stop())
  return broker
}

async function cli(args: readonly string[], stdin = ''): Promise<string> {
  const { exitCode, stdout, stderr } = await run(args, { stdin: Buffer.from(stdin) })
  if (exitCode !== 0) throw new Error(`${args.join(' ')}: ${exitCode} ${stderr} ${stdout.toString()}`)
  return stdout.toString()
}

const KEYS = 7

interface Stored {
  readonly partition: number
  readonly offset: number
  readonly timestamp: number
  readonly value: string
}

/** Every record of a topic, by partition and offset, with all of its fields. */
async function recordsIn({ bootstrap }: TestBroker, topic: string): Promise<Stored[]> {
  const text = await cli(['consume', topic, '--json', '-b', bootstrap])
  const records = text.split('\n').filter(line => line !== '')
  return records
    .map(line => JSON.parse(line) as Stored)
    .sort((a, b) => a.partition - b.partition || a.offset - b.offset)
}

function numberOf({ value }: Stored): number {
  return Number.parseInt(value, 10)
}

/** Produces and commits until it is stopped. `acknowledged` has the numbers that a broker has acknowledged. */
class Load {
  readonly acknowledged: number[] = []
  readonly done: Promise<void>
  #isOver = false

  constructor({ bootstrap }: TestBroker, group: string) {
    this.done = (async () => {
      for (let next = 0; !this.#isOver; next += 50) {
        const numbers = Array.from({ length: 50 }, (_, index) => next + index)
        const lines = numbers.map(number => `${number % KEYS}\t${number} ${'x'.repeat(100)}\n`).join('')
        await cli(['produce', 'orders', '-K', '\\t', '-b', bootstrap], lines)
        await cli(['produce', 'latest', '-K', '\\t', '-b', bootstrap], lines)
        this.acknowledged.push(...numbers)
        await cli(['group', 'reset-offsets', group, '--topic', 'orders', '--to-latest', '--execute', '-b', bootstrap])
      }
    })()
  }

  async until(count: number): Promise<void> {
    while (this.acknowledged.length < count) {
      await Promise.race([this.done, new Promise<void>(resolve => void setTimeout(resolve, 5))])
    }
  }

  stop(): Promise<void> {
    this.#isOver = true
    return this.done
  }
}

describe('a backup of a broker under load', () => {
  it('has what was acknowledged before, record by record, with settings and committed offsets', async () => {
    const broker = await brokerIn(place())
    const at = ['-b', broker.bootstrap]
    const small = ['-c', 'segment.bytes=8000']
    await cli(['topic', 'create', 'orders', '-p', '3', ...small, '-c', 'retention.ms=86400000', ...at])
    await cli(['topic', 'create', 'latest', ...small, '-c', 'cleanup.policy=compact', ...at])
    const load = new Load(broker, 'billing')
    await load.until(200)

    const backup = path.join(place(), 'monday')
    const before = [...load.acknowledged]
    const committedBefore = JSON.parse(await cli(['group', 'describe', 'billing', '--json', ...at]))
    const summary = JSON.parse(await cli(['backup', backup, '--json', ...at])) as { damage: string[] }
    expect(summary.damage).toEqual([])
    await load.until(load.acknowledged.length + 50)
    await load.stop()

    const data = path.join(place(), 'data')
    expect(await cli(['restore', backup, '--log-dirs', data])).toContain(`streambus start --log-dirs ${data}`)
    const restored = await brokerIn(data)
    const original = new Map(
      (await recordsIn(broker, 'orders')).map(each => [`${each.partition}-${each.offset}`, each])
    )
    const copied = await recordsIn(restored, 'orders')
    for (const record of copied) expect(record).toEqual(original.get(`${record.partition}-${record.offset}`))
    const numbers = new Set(copied.map(numberOf))
    expect(before.filter(number => !numbers.has(number))).toEqual([])
    // Compaction may remove older records on either broker at any time.
    const latest = (await recordsIn(restored, 'latest')).map(numberOf)
    for (let key = 0; key < KEYS; key++) {
      const newest = Math.max(...before.filter(number => number % KEYS === key))
      expect(Math.max(...latest.filter(number => number % KEYS === key))).toBeGreaterThanOrEqual(newest)
    }
    const settingsIn = async ({ bootstrap }: TestBroker) =>
      (JSON.parse(await cli(['topic', 'describe', 'orders', 'latest', '--json', '-b', bootstrap])) as object[]).map(
        topic => ({ ...topic, partitions: [] })
      )
    for (const topic of ['orders', 'latest'])
      await cli([
        'topic',
        'alter',
        topic,
        '--delete-config',
        'streambus.cleanup.paused.until',
        '-b',
        restored.bootstrap
      ])
    expect(await settingsIn(restored)).toEqual(await settingsIn(broker))
    const [group] = JSON.parse(await cli(['group', 'describe', 'billing', '--json', '-b', restored.bootstrap]))
    for (const { partition, committed, end } of group.partitions) {
      expect(committed).toBeGreaterThanOrEqual(committedBefore[0].partitions[partition].committed)
      expect(committed).toBeLessThanOrEqual(end)
    }
    // The restored broker works normally.
    await cli(['produce', 'orders', '-b', restored.bootstrap], 'more\n')
  }, 300_000)
})

describe('a backup of one of several brokers', () => {
  it('starts beside them as a cluster of its own, and can be written to', async () => {
    const dataDir = place()
    const cluster = await startCluster(3, { dataDir, topics: { orders: { partitions: 2 } } })
    stops.push(() => cluster.stop())
    const at = ['-b', cluster.bootstrap]
    await cli(['topic', 'create', 'elsewhere', '-p', '3', '-r', '1', ...at])
    await cli(['produce', 'orders', ...at], 'one\ntwo\n')
    const backup = path.join(place(), 'b')
    const copied = await cli(['backup', backup, '--log-dirs', `${dataDir}/1`])
    expect(copied).toMatch(/all data of broker 1/)
    const data = path.join(place(), 'data')
    const output = await cli(['restore', backup, '--log-dirs', data])
    expect(output).toMatch(/single-broker cluster \S+; broker 2, 3 can join/)
    expect(output).toMatch(/2 partitions had replicas only on other brokers: elsewhere-\d, elsewhere-\d/)
    const lost = /log\.dirs\.lost=(\S+)/.exec(output)?.[1] ?? ''

    const config = { 'node.id': 1, 'cluster.listener': `127.0.0.1:${await freePort()}` }
    const before = await startBroker({ dataDir: data, config })
    await before.kill()
    const restored = await startBroker({ dataDir: data, config: { ...config, 'log.dirs.lost': lost } })
    stops.push(() => restored.stop())
    expect((await recordsIn(restored, 'orders')).map(({ value }) => value).toSorted()).toEqual(['one', 'two'])
    await cli(['produce', 'orders', '-b', restored.bootstrap], 'three\n')
    for (const partition of ['0', '1', '2'])
      await cli(['produce', 'elsewhere', '-p', partition, '-b', restored.bootstrap], 'again\n')
    const status = await cli(['cluster', 'status', '--json', ...at])
    const ports = cluster.brokers.map(({ bootstrap }) => Number(bootstrap.split(':')[1]))
    for (const port of ports) expect(status).toContain(String(port))
    expect((await cli(['consume', 'orders', ...at])).trim().split('\n')).toHaveLength(2)
  }, 300_000)
})

describe('backup and restore', () => {
  it('work on a stopped broker, and overwrite nothing', async () => {
    const data = place()
    const first = await brokerIn(data)
    await cli(['produce', 'orders', '-b', first.bootstrap], 'one\ntwo\n')
    await first.stop()
    const backup = path.join(place(), 'b')
    await cli(['backup', backup, '--log-dirs', data])
    expect(await run(['backup', backup, '--log-dirs', data])).toMatchObject({ exitCode: 2 })
    const over = await run(['restore', backup])
    expect([over.exitCode, over.stderr]).toEqual([2, expect.stringContaining('is not empty')])
    fs.renameSync(data, `${data}.old`)
    stops.push(() => fs.rmSync(`${data}.old`, { recursive: true }))
    await cli(['restore', backup])
    const second = await brokerIn(data)
    expect((await recordsIn(second, 'orders')).map(({ value }) => value)).toEqual(['one', 'two'])
  })

  it('reject a directory that is not a backup, or not a log directory', async () => {
    const empty = place()
    const restore = await run(['restore', empty, '--log-dirs', `${empty}/x`])
    expect([restore.exitCode, restore.stderr]).toEqual([2, expect.stringContaining('backup.json')])
    const backup = await run(['backup', `${empty}/b`, '--log-dirs', empty])
    expect([backup.exitCode, backup.stderr]).toEqual([2, expect.stringContaining('s log directory')])
    expect(fs.readdirSync(empty)).toEqual([])
  })

  it('report existing corruption, with exit code 4', async () => {
    const data = place()
    const broker = await brokerIn(data)
    await cli(['produce', 'orders', '-b', broker.bootstrap], 'one\ntwo\n')
    await broker.stop()
    const log = `${data}/orders-0/00000000000000000000.log`
    const bytes = fs.readFileSync(log)
    bytes[70] = (bytes[70] ?? 0) ^ 1
    fs.writeFileSync(log, bytes)
    const { exitCode, stdout } = await run(['backup', path.join(place(), 'b'), '--log-dirs', data])
    expect([exitCode, stdout.toString()]).toEqual([4, expect.stringMatching(/DAMAGED: .*orders-0/)])
  })
})
