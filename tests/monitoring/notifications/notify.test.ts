// `streambus notify` against real brokers and loopback receivers.
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { makeCertificate } from '@streambus/base/certificates'
import { SpawnedBroker, startCluster, tempDir } from '@streambus/testkit'
import { Webhook } from 'standardwebhooks'
import { expect, onTestFinished, test } from 'vitest'
import { hasAlertmanager, LiveAlertmanager } from '../alerts/live-alertmanager.ts'
import { runCli } from './cli.ts'
import { Receiver } from './receiver.ts'

const SECRET = `whsec_${Buffer.alloc(32, 'hidden').toString('base64')}`
const ROUTING_KEY = 'hidden'.padEnd(32, '0')
const TOKEN = 'a-token-of-the-operator'

async function receiver(...tls: Parameters<typeof Receiver.start>): Promise<Receiver> {
  const started = await Receiver.start(...tls)
  onTestFinished(() => started.close())
  return started
}

async function broker(options: Parameters<typeof SpawnedBroker.start>[0]): Promise<SpawnedBroker> {
  const started = await SpawnedBroker.start(options)
  onTestFinished(() => started.kill())
  return started
}

test('tests each destination, reports a failing one, and shows no part of a URL anywhere', async () => {
  const server = await receiver()
  const urls = [
    `slack+http://ann:hidden@127.0.0.1:${server.port}/slack/hidden`,
    `pagerduty+${server.url}/pagerduty/hidden#${ROUTING_KEY}`,
    `${server.url}/webhook/hidden#${SECRET}`
  ]
  const config = {
    'notify.urls': urls.join(),
    'notify.heartbeat.url': `${server.url}/beat/hidden`,
    'log.level': 'debug'
  }
  const node = await broker({ config })
  expect(await runCli(node, 'notify test')).toMatch(
    /^(URL \d of notify.urls \(\w+\): sent .*\n){3}notify.heartbeat.url: sent/
  )
  expect(server.at('slack')[0]?.headers['authorization']).toBe(`Basic ${btoa('ann:hidden')}`)
  expect(server.at('pagerduty').map(({ body }) => JSON.parse(body).event_action)).toEqual(['trigger', 'resolve'])
  const { body, headers } = server.at('webhook')[0]!
  expect(new Webhook(SECRET).verify(body, headers)).toMatchObject({
    type: 'test',
    data: { url: `${node.adminUrl}/#/` }
  })

  server.statuses.set('slack', 302)
  const failed = await runCli(node, 'notify test')
  expect(failed).toMatch(/^exit 1: URL 1 of notify.urls \(slack\): FAILED.*\n.*status 302/)
  await expect.poll(() => server.at('webhook').at(-1)?.body, { timeout: 60_000 }).toContain('notification-failing')
  expect(server.at('elsewhere')).toEqual([])
  const change = await runCli(node, 'config set broker 0 notify.urls=slack+http://127.0.0.1:1/hidden')
  expect(change).toContain('cannot be changed at run time')
  const routes = ['/metrics', '/api/v1/diagnosis', '/api/v1/history', '/api/v1/notifications']
  const outputs = await Promise.all([
    ...['notify status', 'doctor', 'config describe broker 0 --all', 'export'].map(command => runCli(node, command)),
    ...routes.map(async route => (await fetch(node.adminUrl + route)).text())
  ])
  expect(outputs[2]).toContain('notify.urls')
  expect(node.output).toContain('notification_failed')
  for (const text of [...outputs, failed, change, node.output, ...server.requests.map(each => each.body)])
    expect(text.replaceAll(`"routing_key":"${ROUTING_KEY}"`, '')).not.toMatch(
      new RegExp(`[/:#]hidden|hidden0|whsec|:${server.port}\\b`)
    )
}, 180_000)

test('sends through a proxy to a receiver with a private CA, and exits while a receiver hangs', async () => {
  const validity = { fromMs: Date.now(), days: 1 }
  const ca = makeCertificate({ ...validity, commonName: 'CA', authority: null })
  const own = makeCertificate({ ...validity, commonName: 'receiver', authority: ca, hosts: ['receiver.invalid'] })
  const [server, proxy] = [await receiver({ key: own.key, cert: own.certificate }), await receiver()]
  proxy.server.on('connect', (_, socket: net.Socket) => {
    const upstream = net.connect(server.port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'))
    for (const each of [socket, upstream]) each.on('error', () => {})
    socket.pipe(upstream).pipe(socket)
  })
  const directory = tempDir('notify')
  onTestFinished(() => directory.remove())
  const caFile = path.join(directory.path, 'ca.pem')
  fs.writeFileSync(caFile, ca.certificate)
  const config = { 'notify.urls': 'slack+https://receiver.invalid/slack' }
  const environment = { HTTPS_PROXY: `127.0.0.1:${proxy.port}`, https_proxy: '', NO_PROXY: '', no_proxy: '' }
  expect(await runCli(await broker({ config, environment }), 'notify test')).toMatch(/FAILED[^]*NODE_EXTRA_CA_CERTS/)
  const node = await broker({ config, environment: { ...environment, NODE_EXTRA_CA_CERTS: caFile } })
  expect(await runCli(node, 'notify test')).toMatch(/^URL 1 .*: sent/)

  server.statuses.set('slack', 0)
  const hanging = runCli(node, 'notify test')
  await expect.poll(() => server.at('slack'), { timeout: 30_000 }).toHaveLength(2)
  await node.stop()
  expect(await hanging).toContain('ECANCELED')
}, 180_000)

test('any broker takes a silence or a test, with the token, also if it has no destination', async () => {
  const server = await receiver()
  const own = (id: number) => ({ config: id === 2 ? { 'notify.urls': `slack+${server.url}/slack` } : {} })
  const cluster = await startCluster(3, { config: { 'admin.tokens': TOKEN }, own })
  onTestFinished(() => cluster.kill())
  const cli = (id: number, command: string) =>
    runCli(cluster.brokers[id - 1]!, command, { STREAMBUS_ADMIN_TOKEN: TOKEN })
  for (const command of ['notify test', 'notify silence cluster --for 1h'])
    expect(await runCli(cluster.brokers[0]!, command)).toMatch(/^exit 1: .*requires a token/)
  expect(await cli(1, 'notify test')).toBe('URL 1 of notify.urls (slack): sent (sender: broker 2; configured on 2)\n')
  expect(await cli(1, 'notify silence group billing --for 2h')).toMatch(
    /^group billing is silenced until 20.*\nno current finding matches/
  )
  await cluster.brokers[0]!.kill()
  expect(await cli(3, 'notify status')).toMatch(/no response from broker 1[^]*group billing is silenced until/)
  expect(await cli(3, 'history group billing')).toContain('notifications silenced')
  expect(await cli(2, 'notify unsilence group billing')).toContain('group billing is no longer silenced')
  expect(await cli(3, 'notify unsilence group billing')).toMatch(/^exit 1: .*no silence/)
  for (const wrong of [
    'group --for 1h',
    'broker one --for 1h',
    'cluster x --for 1h',
    'cluster --for 31d',
    'cluster --for 1h --cause A'
  ])
    expect(await cli(3, `notify silence ${wrong}`), wrong).toMatch(/^exit 2: /)
}, 180_000)

test('a test without a destination fails', async () => {
  expect(await runCli(await broker({}), 'notify test')).toMatch(/^exit 1: no destination is configured/)
}, 180_000)

test.skipIf(!hasAlertmanager)(
  'Alertmanager accepts an alert',
  async () => {
    const alertmanager = await LiveAlertmanager.startWithoutDelivery()
    onTestFinished(() => alertmanager.stop())
    const node = await broker({ config: { 'notify.urls': `alertmanager+${alertmanager.url}` } })
    expect(await runCli(node, 'notify test')).toContain(': sent')
    const alerts = async (): Promise<unknown> => (await fetch(`${alertmanager.url}/api/v2/alerts`)).json()
    await expect
      .poll(alerts)
      .toMatchObject([{ labels: { alertname: 'StreamBusIncident', cause: 'test', severity: 'info' } }])
  },
  180_000
)
