// The embedded broker as one process sees it: options, access, sharing, restarts and the later life of its directory.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import os from 'node:os'
import path from 'node:path'
import { Producer, stringSerializers } from '@platformatic/kafka'
import { nodeClock } from '@streambus/base/node'
import { type BrokerOptions, type EmbeddedBroker, Queue, startBroker } from '@streambus/embedded'
import { freePort, tempDir } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runCommand } from '../../../tools/drill/run-cli.ts'
import { eventually } from '../../../tools/wait.ts'
import { isRunning } from './application-process.ts'

const CLI = path.join(import.meta.dirname, '../../../packages/cli/bin/streambus.js')
const QUIET = { 'log.level': 'error' }
const WAIT = { timeout: 60_000 }

function newDataDir(): string {
  const directory = tempDir('embedded')
  onTestFinished(() => directory.remove())
  return path.join(directory.path, 'data')
}

async function start(options: BrokerOptions): Promise<EmbeddedBroker> {
  const broker = await startBroker({ ...options, config: { ...QUIET, ...options.config } })
  onTestFinished(broker.stop)
  return broker
}

async function addJob({ clients }: EmbeddedBroker, data: string): Promise<void> {
  const queue = new Queue('jobs', clients.queue)
  await queue.add(data)
  await queue.close()
}

async function takeJob(settings: EmbeddedBroker['clients']['queue']): Promise<unknown> {
  const queue = new Queue('jobs', settings)
  const data = await new Promise((resolve, reject) => {
    queue.work(() => {}, { onCompleted: job => resolve(job.data) }).closed.catch(reject)
  })
  await queue.close()
  return data
}

async function occupy(port: number): Promise<net.Server> {
  const server = net.createServer(socket => socket.destroy()).listen(port, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return server
}

/** Runs `streambus start` until `stop` is called or the test ends. */
async function serve(dataDir: string, ...args: string[]) {
  const [port, peerPort] = [await freePort(), await freePort()]
  const settings = ['--listeners', `127.0.0.1:${port}`, '--admin-listener', 'none', '--log-dirs', dataDir]
  const peer = `127.0.0.1:${peerPort}`
  const child = spawn(process.execPath, [CLI, 'start', ...settings, '--set', `cluster.listener=${peer}`, ...args], {
    stdio: ['ignore', 'pipe', 'ignore']
  })
  const exited = once(child, 'exit')
  const stop = (): Promise<unknown> => (child.kill('SIGTERM'), exited)
  onTestFinished(async () => void (await stop()))
  expect(String(await Promise.race([once(child.stdout, 'data'), exited]))).toContain('streambus ready')
  return { bootstrap: `127.0.0.1:${port}`, peer, pid: child.pid, stop }
}

const portOf = (address: string): number => Number(address.split(':').at(-1))

test('jobs, ports and the login outlast a stop, which waits for the process', async () => {
  const dataDir = newDataDir()
  const first = await start({ dataDir })
  const pid = first.pid as number
  await addJob(first, 'kept')
  await first.stop()
  await first.closed
  expect([first.pid, fs.existsSync(path.join(dataDir, '.kafka_cleanshutdown'))]).toEqual([null, true])
  await expect.poll(() => isRunning(pid)).toBe(false)
  const second = await start({ dataDir })
  expect([second.clients, second.adminUrl]).toEqual([first.clients, first.adminUrl])
  expect(await takeJob(second.clients.queue)).toBe('kept')
})

test('Kafka clients and the CLI connect with its settings', async () => {
  const { clients, dataDir, stop } = await start({ dataDir: newDataDir() })
  const admin = new Kafka({ ...clients.kafkajs, logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 'orders' }] })
  await admin.disconnect()
  const producer = new Producer({ ...clients.platformatic, clientId: 'shop', serializers: stringSerializers })
  await producer.send({ messages: [{ topic: 'orders', value: 'one book' }] })
  await producer.close()
  const cli = (...args: string[]) =>
    runCommand([...args, '--command-config', path.join(dataDir, '.embedded/client.properties')], { env: {} })
  expect((await cli('consume', 'orders')).output).toContain('one book')
  expect(await cli('group', 'lag')).toMatchObject({ exitCode: 0 })
  expect(clients.librdkafka).toMatchObject({ 'security.protocol': 'sasl_plaintext', 'sasl.username': 'admin' })
  await stop()
  expect(JSON.stringify(await cli('topic', 'list'))).toContain('start the application that embeds it')
})

test('another local user can use neither its ports nor its files', async () => {
  const { bootstrap, adminUrl, credentials, dataDir } = await start({ dataDir: newDataDir() })
  const anonymous = new Kafka({ brokers: [bootstrap], retry: { retries: 0 }, logLevel: logLevel.NOTHING }).admin()
  await expect(anonymous.listTopics()).rejects.toThrow(/closed connection/i)
  await anonymous.disconnect()
  const authorization = `Basic ${btoa(`${credentials.username}:${credentials.password}`)}`
  for (const route of ['/', '/metrics', '/api/v1/topics']) {
    expect((await fetch(adminUrl + route)).status, route).toBe(401)
    expect((await fetch(adminUrl + route, { headers: { authorization } })).status, route).toBe(200)
  }
  const { lease } = JSON.parse(fs.readFileSync(path.join(dataDir, '.embedded/broker.json'), 'utf8'))
  const socket = net.connect(lease.port, '127.0.0.1').end('0'.repeat(lease.applicationSecret.length))
  expect(await socket.toArray()).toEqual([])
  expect(fs.readFileSync(path.join(dataDir, '.gitignore'), 'utf8')).toBe('*\n')
  if (process.platform === 'win32') return
  const names = ['.', ...fs.readdirSync(dataDir, { recursive: true, encoding: 'utf8' })]
  const modeOf = (name: string): number => fs.statSync(path.join(dataDir, name), { throwIfNoEntry: false })?.mode ?? 0
  expect(names.filter(name => (modeOf(name) & 0o077) !== 0)).toEqual([])
})

test('concurrent starts share one broker, which runs until the last has stopped', async () => {
  const dataDir = newDataDir()
  const [first, second, last] = await Promise.all([start({ dataDir }), start({ dataDir }), start({ dataDir })])
  const { pid } = first
  expect([second.pid, last.pid]).toEqual([pid, pid])
  await Promise.all([first.stop(), second.stop()])
  await addJob(last, 'still served')
  expect(last.pid).toBe(pid)
  const stopped = last.stop()
  // A start during the shutdown waits for the lock.
  const next = await start({ dataDir })
  await stopped
  expect([next.pid === pid, await takeJob(next.clients.queue)]).toEqual([false, 'still served'])
})

test('a copy of a running directory gets a broker and ports of its own', async () => {
  const original = await start({ dataDir: newDataDir() })
  const dataDir = newDataDir()
  // Paused, as for a volume snapshot: the copy fails if the broker renames a file that it has listed.
  process.kill(original.pid as number, 'SIGSTOP')
  try {
    fs.cpSync(original.dataDir, dataDir, { recursive: true })
  } finally {
    process.kill(original.pid as number, 'SIGCONT')
  }
  const copy = await start({ dataDir })
  expect(copy.pid).not.toBe(original.pid)
  expect(copy.bootstrap).not.toBe(original.bootstrap)
})

test('a crashed broker returns on its ports, as soon as they are free', async () => {
  const errors: string[] = []
  const broker = await start({ dataDir: newDataDir(), onError: ({ message }) => errors.push(message) })
  const pid = broker.pid as number
  await addJob(broker, 'survives')
  process.kill(pid, 'SIGKILL')
  let squatter: net.Server | undefined
  await eventually(async () => void (squatter = await occupy(portOf(broker.bootstrap))))
  await expect.poll(() => errors.length, WAIT).toBeGreaterThan(1)
  expect(errors[0]).toMatch(new RegExp(`process ${pid} has ended.*restarting it in 0.1 s`))
  expect([errors[1], broker.pid]).toEqual([expect.stringMatching(/is in use.*restarting it in 0.2 s/), null])
  squatter?.close()
  expect(await takeJob(broker.clients.queue)).toBe('survives')
})

test('a restart does not replace missing data with an empty broker', async () => {
  const errors: string[] = []
  const dataDir = newDataDir()
  const broker = await start({ dataDir, onError: ({ message }) => errors.push(message) })
  fs.renameSync(dataDir, `${dataDir}-moved`)
  process.kill(broker.pid as number, 'SIGKILL')
  await expect.poll(() => errors.join(), WAIT).toContain(`the data in ${dataDir} is missing`)
  expect(fs.existsSync(dataDir)).toBe(false)
  // The application's clients cannot use a broker with a new login.
  const closed = expect(broker.closed).rejects.toThrow('restart the application')
  const replacement = await start({ dataDir: `${dataDir}-new` })
  fs.symlinkSync(replacement.dataDir, dataDir, 'junction')
  await closed
})

test('invalid options and settings fail with their names, and create nothing', async () => {
  const dataDir = newDataDir()
  const failures: readonly (readonly [object, string])[] = [
    [{ dataDir: undefined }, 'dataDir is undefined'],
    [{ datadir: 'x' }, 'has no option datadir'],
    [{ port: '9092' }, "port is '9092'"],
    [{ config: { 'num.partitions': [1] } }, "config['num.partitions']"],
    [{ config: { 'num.partition': 3 } }, 'option config'],
    [{ config: { 'controller.quorum.voters': '7@127.0.0.1:1' } }, 'controller.quorum.voters cannot be set'],
    [{ config: { listeners: ':9092' } }, 'need a server'],
    [{ config: { 'admin.listener': 'none' } }, 'admin.listener needs a fixed port'],
    [{ config: { 'sasl.enabled.mechanisms': 'PLAIN' } }, 'must include SCRAM-SHA-512'],
    [{ dataDir: `${dataDir},b` }, 'comma']
  ]
  for (const [options, text] of failures) await expect(startBroker({ dataDir, ...options })).rejects.toThrow(text)
  expect(fs.readdirSync(path.dirname(dataDir))).toEqual([])
})

test('it uses the given ports, and names the option of one that is taken', async () => {
  const [dataDir, port, adminPort] = [newDataDir(), await freePort(), await freePort()]
  const squatter = await occupy(adminPort)
  await expect(start({ dataDir, port, adminPort })).rejects.toThrow(/is in use.*adminPort/)
  squatter.close()
  const { bootstrap, adminUrl } = await start({ dataDir, port, adminPort })
  expect([bootstrap, adminUrl]).toEqual([`127.0.0.1:${port}`, `http://127.0.0.1:${adminPort}`])
})

test.each([
  ['admin.listener', 'bootstrap'],
  ['http.listener', 'adminUrl'],
  ['schema.registry.listener', 'bootstrap']
] as const)('%s can take the last port of %s, which then gets another', async (setting, field) => {
  const dataDir = newDataDir()
  const first = await start({ dataDir })
  await first.stop()
  const port = portOf(first[field])
  const second = await start({ dataDir, config: { [setting]: `127.0.0.1:${port}` } })
  expect(portOf(second[field])).not.toBe(port)
})

test('the last admin port is not reused if the Kafka listener has just been given that port', async () => {
  const dataDir = newDataDir()
  await (await start({ dataDir })).stop()
  const file = path.join(dataDir, '.embedded/broker.json')
  const record = JSON.parse(fs.readFileSync(file, 'utf8'))
  const { admin } = record.ports
  fs.writeFileSync(file, JSON.stringify({ ...record, ports: { kafka: admin, admin } }))
  const { bootstrap, adminUrl } = await start({ dataDir })
  expect(portOf(bootstrap)).toBe(admin)
  expect(portOf(adminUrl)).not.toBe(admin)
})

test('it reads STREAMBUS_ variables, and not those of Kafka', async () => {
  vi.stubEnv('STREAMBUS_ADMIN_METRICS_OPEN', 'true')
  vi.stubEnv('KAFKA_SASL_ENABLED_MECHANISMS', 'PLAIN')
  const { adminUrl } = await start({ dataDir: newDataDir() })
  expect((await fetch(`${adminUrl}/metrics`)).status).toBe(200)
})

test('a directory with other files is left alone', async () => {
  const dataDir = newDataDir()
  fs.mkdirSync(path.join(dataDir, 'backup-1'), { recursive: true })
  fs.writeFileSync(path.join(dataDir, '.lock'), '')
  const fromHome = `~/${path.relative(os.homedir(), dataDir)}`
  await expect(start({ dataDir: fromHome })).rejects.toThrow(`${dataDir} has other files, such as backup-1`)
  expect(fs.readdirSync(dataDir).toSorted()).toEqual(['.lock', 'backup-1'])
})

test('the CLI trusts an admin port with HTTPS', async () => {
  const config = { 'admin.listener': `127.0.0.1:${await freePort()}` }
  const { adminUrl, dataDir } = await start({ dataDir: newDataDir(), config })
  const args = ['cluster', 'health', '--command-config', path.join(dataDir, '.embedded/client.properties')]
  expect(adminUrl).toBe(`https://${config['admin.listener']}`)
  expect(await runCommand(args, { env: {} })).toMatchObject({ exitCode: 0 })
})

test('a call with other options takes the broker over, jobs continue, and the earlier options return', async () => {
  const [dataDir, errors] = [newDataDir(), [] as Error[]]
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warnings.mockRestore())
  const first = await start({ dataDir, onError: error => errors.push(error) })
  const metricsStatus = () => fetch(`${first.adminUrl}/metrics`).then(({ status }) => status, String)
  const queue = new Queue('jobs', { ...first.clients.queue, keepLocks: true, onError() {} })
  const { promise: mayFinish, resolve: finish } = Promise.withResolvers<void>()
  const events: string[] = []
  queue.work(() => (events.push('started'), mayFinish), { onCompleted: () => events.push('completed') })
  await queue.add('long')
  await expect.poll(() => events, WAIT).toEqual(['started'])
  const { pid } = first
  await expect(start({ dataDir, config: { 'num.partition': 3 } })).rejects.toThrow('option config')
  expect([first.pid, await metricsStatus()]).toEqual([pid, 401])
  const second = await start({ dataDir, config: { 'admin.metrics.open': true }, adminPort: await freePort() })
  await expect.poll(() => first.pid, WAIT).toBe(second.pid)
  expect([first.adminUrl, await metricsStatus()]).toEqual([second.adminUrl, 200])
  expect(warnings).toHaveBeenCalledWith(
    expect.stringContaining("another caller's value of adminPort, admin.metrics.open"),
    'StreamBusWarning'
  )
  finish()
  await expect.poll(() => events, WAIT).toEqual(['started', 'completed'])
  await second.stop()
  await expect.poll(metricsStatus, WAIT).toBe(401)
  await queue.close()
  expect(errors).toEqual([])
})

test.skipIf(process.getuid?.() !== 0)("root does not start a broker in another user's directory", async () => {
  const record = path.join(newDataDir(), '.embedded/broker.json')
  fs.mkdirSync(path.dirname(record), { recursive: true })
  fs.writeFileSync(record, JSON.stringify({ pid: 1, uid: 1000, ports: { kafka: 1, admin: 2 }, lease: { port: 3 } }))
  fs.chownSync(record, 1000, 1000)
  await expect(start({ dataDir: path.join(record, '../..') })).rejects.toThrow('belongs to user 1000')
  expect(fs.readdirSync(path.dirname(record))).toEqual(['broker.json'])
})

test('the broker returns if its successor fails, and an application is told of another Kafka port', async () => {
  const [dataDir, port] = [newDataDir(), await freePort()]
  // The successors have this listener too, and must not mistake the running broker for another program.
  const config = { 'schema.registry.listener': `127.0.0.1:${await freePort()}` }
  const first = await start({ dataDir, config })
  const squatter = await occupy(port)
  const { pid } = first
  const taken = { ...config, 'http.listener': `127.0.0.1:${port}` }
  await expect(start({ dataDir, port, config })).rejects.toThrow('is in use')
  await expect(start({ dataDir, config: taken })).rejects.toThrow(/is in use.*http\.listener/)
  expect(first.pid).toBe(pid)
  await expect(start({ dataDir, config: { ...config, 'node.id': 7 } })).rejects.toThrow('node.id is 7')
  await addJob(first, 'after the failed deploy')
  squatter.close()
  const closed = expect(first.closed).rejects.toThrow('has another port or login')
  expect(await takeJob((await start({ dataDir, port, config })).clients.queue)).toBe('after the failed deploy')
  await closed
})

test.skipIf(process.platform === 'win32')(
  'a broker that hangs is killed, and restarted unless it was stopped',
  async () => {
    const errors: string[] = []
    let tick = (): void => {}
    const after = nodeClock.after.bind(nodeClock)
    const timers = vi
      .spyOn(nodeClock, 'after')
      .mockImplementation((ms, run) => (ms === 2_000 ? ((tick = run), { cancel() {} }) : after(ms, run)))
    onTestFinished(() => timers.mockRestore())
    const [dataDir, noTick] = [newDataDir(), tick]
    const hungStart = expect(start({ dataDir })).rejects.toThrow('has not responded for 60 s')
    await expect.poll(() => tick, { ...WAIT, interval: 1 }).not.toBe(noTick)
    for (let count = 0; count < 30; count++) tick()
    await hungStart
    const broker = await start({ dataDir, onError: ({ message }) => errors.push(message) })
    const hang = (pid = broker.pid as number): number => {
      process.kill(pid, 'SIGSTOP')
      for (let count = 0; count < 8; count++) tick()
      return pid
    }
    const first = hang()
    await expect.poll(() => [first, null].includes(broker.pid), WAIT).toBe(false)
    const second = hang()
    await broker.stop()
    await expect.poll(() => [first, second].filter(isRunning), WAIT).toEqual([])
    await expect
      .poll(() => errors)
      .toEqual([first, second].map(pid => expect.stringContaining(`${pid} has not responded for 16 s`)))
  }
)

test.skipIf(process.platform !== 'linux')('its directory can be served, and can grow into a cluster', async () => {
  const dataDir = newDataDir()
  const embedded = await start({ dataDir })
  await addJob(embedded, 'from the embedded broker')
  await embedded.stop()
  const first = await serve(dataDir, '--secure')
  await expect(start({ dataDir })).rejects.toThrow(`in use by process ${first.pid}, which is not an embedded broker`)
  const others = await Promise.all(
    [newDataDir(), newDataDir()].map(directory => {
      fs.cpSync(path.join(dataDir, '.secure'), path.join(directory, '.secure'), { recursive: true })
      return serve(directory, '--secure', '--join', first.peer)
    })
  )
  const tls = { ca: fs.readFileSync(path.join(dataDir, '.secure/ca.pem'), 'utf8') }
  const settings = { ...embedded.clients.queue, tls, bootstrap: others[1]?.bootstrap ?? '' }
  expect(await takeJob(settings)).toBe('from the embedded broker')
  await Promise.all([first, ...others].map(broker => broker.stop()))
  await expect(start({ dataDir })).rejects.toThrow('settings go into the option config')
})
