import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import { Gauge, Registry } from 'prom-client'
import { expect, test, vi } from 'vitest'
import { startBroker } from '../src/start-broker.ts'
import { tempDir } from '../src/temp-dir.ts'

// Alone in its file, so that what other tests leave behind for a moment is not counted here.

test('no socket, server or timer stays open', async () => {
  const before = openHandles()
  const broker = await startBroker()
  const [host = '', port = ''] = broker.bootstrap.split(':')
  const client = net.connect({ host, port: Number(port) })
  client.resume()
  client.on('error', () => undefined)
  await once(client, 'connect')
  expect(openHandles().length).toBeGreaterThan(before.length)
  await broker.stop()
  client.destroy()
  expect(await leftOpen(before)).toEqual([])
})

test('a start that fails leaves no socket, timer, file or metric behind', async () => {
  const directory = tempDir('failed-starts')
  vi.stubEnv('TMPDIR', directory.path)
  const running = await startBroker({ memory: true })
  const registry = new Registry()
  const before = openHandles()
  const listeners = `PLAINTEXT://${running.bootstrap}`
  await expect(startBroker({ registry, config: { listeners } })).rejects.toThrow('EADDRINUSE')
  await expect(startBroker({ registry, topics: ['orders', 'not a name'] })).rejects.toThrow('topic not a name')
  await expect(startBroker({ registry, config: { 'num.partitions': 'many' } })).rejects.toThrow('num.partitions')
  expect(registry.getMetricsAsArray()).toEqual([])
  void new Gauge({ name: 'streambus_broker_uptime_seconds', help: 'taken', registers: [registry] })
  await expect(startBroker({ registry })).rejects.toThrow('streambus_broker_uptime_seconds has already been registered')
  expect(registry.getMetricsAsArray()).toHaveLength(1)
  expect(await leftOpen(before)).toEqual([])
  expect(fs.readdirSync(directory.path)).toEqual([])
  vi.unstubAllEnvs()
  await running.stop()
  directory.remove()
})

function openHandles(): string[] {
  return process.getActiveResourcesInfo().filter(kind => /TCP|Timeout|Immediate|FS/.test(kind))
}

/** The handles opened since `before` that are still open after a few event loop turns, which closing needs. */
async function leftOpen(before: readonly string[]): Promise<string[]> {
  let left: string[] = []
  for (let turn = 0; turn < 100;) {
    await new Promise(resolve => setImmediate(resolve))
    left = openHandles()
    for (const kind of before) if (left.includes(kind)) left.splice(left.indexOf(kind), 1)
    if (left.length === 0) break
    // A request in the thread pool takes any number of turns on a busy machine.
    if (!left.includes('FSReqCallback')) turn++
  }
  return left
}
