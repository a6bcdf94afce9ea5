import { expect, test } from 'vitest'
import {
  type Logger,
  MemoryDisk,
  SpawnedBroker,
  type StartOptions,
  startBroker,
  startCluster
} from '../../src/index.ts'
import { ManualClock } from '../../src/manual-clock.ts'

async function failedBroker(options: StartOptions = {}) {
  const disk = new MemoryDisk()
  const broker = await startBroker({ ...options, disk, topics: ['orders'] })
  disk.failAlways('sync', { code: 'EIO' })
  broker.produce('orders', 'x').catch(() => {})
  await expect.poll(() => broker.fatal?.message).toContain('EIO')
  return broker
}

test('stop rejects once with the fatal error of an embedded broker', async () => {
  const broker = await failedBroker()
  expect(broker.isRunning).toBe(false)
  await expect(broker.stop()).rejects.toThrow(/fatal error.*EIO/)
  await broker.stop()
})

test('a disk error in the checkpoint after startup is fatal, not an uncaught exception', async () => {
  const [disk, clock] = [new MemoryDisk(), new ManualClock()]
  const broker = await startBroker({ disk, clock })
  disk.failAlways('sync', { code: 'EIO', path: 'recovery-point' })
  const fatalAfterStep = () => {
    clock.advance(0)
    return broker.fatal
  }
  await expect.poll(fatalAfterStep).toBeInstanceOf(Error)
  await expect(broker.stop()).rejects.toThrow(/fatal error.*EIO/)
})

test('onFatal and the logger receive a fatal error, and stop then resolves', async () => {
  const seen: unknown[] = []
  const ignore = (): void => {}
  const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, fatal: line => seen.push(line) }
  const broker = await failedBroker({ logger, onFatal: error => seen.push(error) })
  await broker.stop()
  expect(seen).toEqual([expect.objectContaining({ event: 'fatal', err: expect.any(Error) }), broker.fatal])
})

test('a spawned broker reports its crash', async () => {
  const crash = "process.on('message', ({ name }) => { if (name === 'metricSamples') throw new Error('planted') })"
  const broker = await SpawnedBroker.start({
    memory: true,
    nodeArguments: ['--import', `data:text/javascript,${encodeURIComponent(crash)}`]
  })
  await broker.registry.getSingleMetric('streambus_partitions_total')?.get()
  await expect.poll(() => broker.fatal?.message).toMatch(/exited with 1.*planted/s)
  await expect(broker.stop()).rejects.toThrow('planted')
})

test('a cluster whose first broker cannot start rejects without waiting for the others', async () => {
  const own = (nodeId: number) => ({ config: { 'num.partitions': nodeId === 1 ? 'many' : 1 } })
  await expect(startCluster(2, { memory: true, own })).rejects.toThrow('num.partitions')
})
