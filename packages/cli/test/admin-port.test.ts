import { once } from 'node:events'
import net from 'node:net'
import { nodeClock } from '@streambus/base/node'
import { freePort, startBroker, startCluster, type TestBroker } from '@streambus/testkit'
import { formatAddress } from '@streambus/wire-client'
import { afterEach, describe, expect, it } from 'vitest'
import { adminAddress, findAdminPort } from '../src/admin-port.ts'
import { type Outcome, run } from './fake-io.ts'
import { FakeKafka } from './fake-kafka.ts'
import { refusingPort } from './refusing-port.ts'

const stops: (() => Promise<unknown>)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
})

async function brokerWith(adminListener: string): Promise<TestBroker> {
  const broker = await startBroker({ memory: true, config: { 'admin.listener': adminListener } })
  stops.push(() => broker.stop())
  return broker
}

/** Runs a command without a configured admin port. */
function send(bootstrap: string, ...args: string[]): Promise<Outcome> {
  return run([...args, '-b', bootstrap], { env: { STREAMBUS_ADMIN: '' } })
}

async function brokerOnKnownAdminPort(): Promise<{ readonly broker: TestBroker; readonly port: number }> {
  const port = await freePort()
  return { broker: await brokerWith(`127.0.0.1:${port}`), port }
}

describe('--admin', () => {
  it.each([
    ['127.0.0.1', '127.0.0.1', 8080],
    ['18080', '127.0.0.1', 18080],
    [':18080', '127.0.0.1', 18080],
    ['http://broker1:18080/', 'broker1', 18080],
    ['http://broker1:18080/health/ready', 'broker1', 18080],
    ['[::1]', '::1', 8080]
  ])('%s is %s, port %i', (text, host, port) => {
    expect(adminAddress(text)).toEqual({ host, port })
    expect(adminAddress(`https://${text.replace('http://', '')}`)).toEqual({ host, port, isTls: true })
  })
})

describe('without --admin, the admin port', () => {
  it("is read from the broker's settings", async () => {
    const { broker, port } = await brokerOnKnownAdminPort()
    const top = await send(broker.bootstrap, 'top', '--once')
    expect([top.exitCode, top.stdout.toString().split('\n')[0]]).toEqual([
      0,
      expect.stringContaining(`http://127.0.0.1:${port}`)
    ])
    const doctor = await send(broker.bootstrap, 'doctor', '--interval', '20')
    expect(doctor.stdout.toString()).toMatch(new RegExp(`ok +admin port +127\\.0\\.0\\.1:${port} responds`))
    const health = await send(broker.bootstrap, 'cluster', 'health')
    expect(health.stdout.toString()).toMatch(/^storage +ok/m)
  })

  it.each([
    ['none', 'is disabled (admin.listener=none)'],
    ['127.0.0.1:0', "is an ephemeral port; see the broker's startup log"]
  ])('is unavailable with admin.listener=%s, and every command reports that', async (listener, why) => {
    const { bootstrap } = await brokerWith(listener)
    const top = await send(bootstrap, 'top', '--once')
    expect([top.exitCode, top.stderr]).toEqual([3, expect.stringContaining(`the admin port ${why}`)])
    const doctor = await send(bootstrap, 'doctor', '--interval', '20')
    expect([doctor.exitCode, doctor.stdout.toString()]).toEqual([0, expect.stringContaining(`it ${why}`)])
    const health = await send(bootstrap, 'cluster', 'health')
    expect([health.exitCode, health.stdout.toString()]).toEqual([0, expect.stringContaining(`not checked: it ${why}`)])
  })

  it('is looked up in a cluster without a rejected request, which would count as a failing client', async () => {
    const cluster = await startCluster(2, { memory: true })
    stops.push(() => cluster.stop())
    for (const { bootstrap, adminUrl } of cluster.brokers) {
      for (const address of [bootstrap, bootstrap.replace('127.0.0.1', 'localhost')])
        expect(await send(address, 'history')).toMatchObject({ exitCode: 0 })
      const metrics = await (await fetch(`${adminUrl}/metrics`)).text()
      expect(metrics.match(/^streambus_request_errors_total.api="DescribeConfigs".* [1-9]/gm)).toBeNull()
    }
  }, 120_000)

  it('is unknown for a broker without that setting', async () => {
    const kafka = await FakeKafka.start()
    stops.push(() => kafka.stop())
    const { exitCode, stderr } = await send(kafka.bootstrap, 'top', '--once')
    expect([exitCode, stderr]).toEqual([3, expect.stringContaining('Apache Kafka has no admin port')])
  })

  const portFor = (bootstrap: string) =>
    findAdminPort({ options: { bootstrap, timeout: 1_000 }, io: { clock: nodeClock } })

  it('defaults to port 8080 of the bootstrap host if its broker rejects the connection', async () => {
    const server = net.createServer(socket => socket.destroy()).listen(0, '127.0.0.1')
    await once(server, 'listening')
    stops.push(() => server[Symbol.asyncDispose]())
    const { port } = server.address() as net.AddressInfo
    expect(await portFor(`127.0.0.1:${port}`)).toMatchObject({ address: { host: '127.0.0.1', port: 8080 } })
  })

  it("does not take another broker's port 8080 for that of a broker that is down", async () => {
    const port = await portFor(formatAddress(await refusingPort()))
    expect(port).toMatchObject({ address: null, missing: expect.stringContaining('no broker listens on') })
  })
})
