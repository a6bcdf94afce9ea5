// A start that fails or is cancelled ends soon, and changes no cluster.
import { nodeClock, nodePrng } from '@streambus/base/node'
import { plainSockets, TcpTransport } from '@streambus/raft/network'
import { freePort, MemoryDisk, startBroker } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'
import { Broker, identified, type Log, loadConfig, SILENT_LOG } from '../../../src/index.ts'
import { StartCancelled } from '../../../src/server/startup/start-failure.ts'

const LIMIT = { timeout: 60_000 }

async function place(): Promise<string> {
  return `127.0.0.1:${await freePort()}`
}

test.for(['listeners', 'schema.registry.listener'])(
  'a broker whose %s is in use joins no cluster',
  LIMIT,
  async name => {
    const seed = await place()
    const first = await startBroker({ memory: true, config: { 'cluster.listener': seed } })
    onTestFinished(() => first.stop())
    const taken = { [name]: name === 'listeners' ? `PLAINTEXT://${first.bootstrap}` : first.bootstrap }
    const config = { 'cluster.listener': await place(), 'cluster.join': seed, ...taken }
    await expect(startBroker({ memory: true, config })).rejects.toThrow('EADDRINUSE')
    const { quorum, metadata } = first.broker.parts!
    expect([quorum.members.length, metadata.image.brokers.size]).toEqual([1, 1])
  }
)

test('a broker whose client port is in use creates no cluster', LIMIT, async () => {
  const first = await startBroker({ memory: true })
  onTestFinished(() => first.stop())
  const disk = new MemoryDisk()
  const config = { listeners: `PLAINTEXT://${first.bootstrap}`, 'log.dirs': '/data' }
  await expect(startBroker({ disk, config })).rejects.toThrow('EADDRINUSE')
  expect(disk.exists('/data/meta.properties')).toBe(false)
})

/** A member that assigns a node id, and then responds to no request. */
async function startSilentMember(): Promise<string> {
  const member = new TcpTransport({
    cluster: 'cluster',
    id: '1-a',
    incarnation: 'a',
    clock: nodeClock,
    sockets: plainSockets(),
    isNew: () => false,
    greeting: () => JSON.stringify({ nodeId: 2 }),
    receive() {},
    connected() {},
    gone() {}
  })
  onTestFinished(() => member.close())
  return member.listen('127.0.0.1:0')
}

test('a broker that no controller admits logs what it waits for, and can be stopped', LIMIT, async () => {
  const seed = await startSilentMember()
  const ports = { listeners: 'PLAINTEXT://127.0.0.1:0', 'admin.listener': 'none', 'schema.registry.listener': 'none' }
  const given = await loadConfig({ flags: { ...ports, 'cluster.listener': await place(), 'cluster.join': seed } })
  const stop = new AbortController()
  const info: Log['info'] = message => {
    if (message.includes(`no active controller has admitted this broker yet, through ${seed}`)) stop.abort()
  }
  const log = { ...SILENT_LOG, info }
  const world = { disk: new MemoryDisk(), clock: nodeClock, prng: nodePrng }
  const config = await identified(given, { ...world, log: () => log })
  const logControl = { rootLevel: 'info', loggerLevels: new Map(), loggerNames: new Set<string>() } as const
  const broker = new Broker({
    ...world,
    config,
    log,
    logControl: { ...logControl, setLevel() {}, setLoggerLevel: () => true },
    version: 'test',
    onFatal: error => expect.fail(error.message)
  })
  await expect(broker.start(stop.signal)).rejects.toThrow(StartCancelled)
})
