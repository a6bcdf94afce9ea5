// Usage that worked before the three starters shared their options and members.
import fs from 'node:fs'
import path from 'node:path'
import { Registry } from 'prom-client'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  SpawnedBroker,
  startBroker,
  startCluster,
  type TestBroker,
  type TestCluster,
  tempDir
} from '../../src/index.ts'
import { kafkaJs } from '../faults/clients.ts'

test('a spread broker or cluster keeps its members and its type', async () => {
  const broker = await startBroker({ memory: true })
  const cluster = await startCluster(1, { memory: true })
  onTestFinished(broker.stop)
  onTestFinished(cluster.stop)
  // oxlint-disable-next-line typescript/no-misused-spread -- the members are own properties
  const copies: [TestBroker, TestCluster] = [{ ...broker }, { ...cluster }]
  expect([copies[0].fatal, copies[0].broker === broker.broker]).toEqual([null, true])
  for (const copy of copies) {
    expect(await copy.registry.metrics()).toContain('streambus_')
    await copy[Symbol.asyncDispose]()
  }
  expect([broker.isRunning, cluster.brokers[0]?.isRunning]).toEqual([false, false])
})

test('a killed broker leaves the given registry to its successor, and rejoins it on restart', async () => {
  const registry = new Registry()
  const first = await startBroker({ memory: true, registry })
  onTestFinished(first.stop)
  await first.kill()
  const second = await startBroker({ memory: true, registry })
  await second.stop()
  for (const restart of [first.start, first.reset]) {
    await restart()
    expect(await registry.metrics()).toContain('streambus_')
    await first.kill()
  }
})

test('a spawned broker restarts empty after stop, and takes its rebalance delay from `environment`', async () => {
  const environment = { STREAMBUS_GROUP_INITIAL_REBALANCE_DELAY_MS: '123' }
  const broker = await SpawnedBroker.start({ environment, config: { 'node.id': 1 } })
  onTestFinished(() => broker.stop())
  await broker.stop()
  await broker.start()
  const admin = kafkaJs(broker.bootstrap).admin()
  await admin.connect()
  const resource = { type: 4, name: '1', configNames: ['group.initial.rebalance.delay.ms'] }
  const { resources } = await admin.describeConfigs({ resources: [resource], includeSynonyms: false })
  await admin.disconnect()
  expect(resources[0]?.configEntries[0]?.configValue).toBe('123')
  await broker.stop()
  expect(fs.existsSync(broker.dataDir)).toBe(false)
})

test.each<[string, (home: string) => Promise<{ stop(): Promise<void> }>]>([
  ['memory overrides dataDir', dataDir => startBroker({ memory: true, dataDir })],
  [
    'log.dirs overrides dataDir',
    home => startBroker({ dataDir: path.join(home, 'a'), config: { 'log.dirs': path.join(home, 'b') } })
  ],
  ['overrides the setting node.id', () => startCluster(2, { memory: true, config: { 'node.id': 7 } })]
])('an overridden option is a warning: %s', async (message, start) => {
  const home = tempDir('overridden')
  onTestFinished(home.remove)
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  await (await start(home.path)).stop()
  expect(warn).toHaveBeenCalledWith(expect.stringContaining(message))
})
