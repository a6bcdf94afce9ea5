// Certificate renewal with connected clients, and the log messages for failed handshakes.
import { renameSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import tls from 'node:tls'
import type { Clock } from '@streambus/base'
import { type CertificateOptions, makeCertificate } from '@streambus/base/certificates'
import { nodeClock } from '@streambus/base/node'
import { metadataApi } from '@streambus/protocol'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { capturedLog } from '../../observability/captured-log.ts'

const fromMs = Date.now()
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 10 })
const others = makeCertificate({ commonName: 'others', authority: null, fromMs, days: 10 })
const directory = tempDir('certificates')
const file = path.join(directory.path, 'broker.pem')
const { log, lines } = capturedLog()

/** Timers of ten seconds or more fire only when the test triggers them. */
const late: (() => void)[] = []
const clock: Clock = {
  ...nodeClock,
  after(delayMs, run) {
    if (delayMs < 10_000) return nodeClock.after(delayMs, run)
    late.push(run)
    return { cancel: () => void (late.includes(run) && late.splice(late.indexOf(run), 1)) }
  }
}
const tenSecondsLater = (): void => {
  for (const run of late.splice(0)) run()
}

/** Replaces the old file, as tools that renew certificates do. */
function installCertificate(options: Partial<CertificateOptions> = {}): void {
  const own = makeCertificate({ commonName: 'broker', authority, hosts: ['localhost'], fromMs, days: 10, ...options })
  replace(own.key + own.certificate)
}

function replace(text: string): void {
  writeFileSync(`${file}.new`, text)
  renameSync(`${file}.new`, file)
  tenSecondsLater()
}

let broker: TestBroker
beforeAll(async () => {
  installCertificate()
  const user = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="right";'
  broker = await startBroker({
    clock,
    log,
    config: {
      listeners: 'SASL_SSL://127.0.0.1:0',
      'admin.listener': 'https://127.0.0.1:0',
      'ssl.keystore.location': file,
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': user,
      'connection.failed.authentication.delay.ms': 0
    }
  })
}, 60_000)
afterAll(async () => {
  await broker?.stop()
  directory.remove()
})

function open({ ca = authority.certificate, password = 'right', host = 'localhost' } = {}): Promise<Connection> {
  const port = parseBootstrap(broker.bootstrap)[0]?.port ?? 0
  const trust = { ca, checksHostName: true, checksCertificate: true }
  const login = { mechanism: 'PLAIN', username: 'ann', password } as const
  return Connection.open({ address: { host, port }, clientId: 'app', security: { tls: trust, login } })
}

const isServed = async (connection: Connection): Promise<boolean> =>
  (await connection.send(metadataApi, { topics: null, allowAutoTopicCreation: false })).brokers.length === 1

/** The certificates that a new client is shown, by the listener and by the admin port. */
function serials(): Promise<readonly string[]> {
  const ports = [broker.bootstrap, broker.adminUrl].map(text => Number(/\d+$/.exec(text)?.[0]))
  return Promise.all(
    ports.map(async port => {
      const socket = tls.connect({ host: '127.0.0.1', port, servername: 'localhost', ca: authority.certificate })
      await new Promise(resolve => socket.once('secureConnect', resolve))
      const { serialNumber } = socket.getPeerCertificate()
      socket.destroy()
      return serialNumber
    })
  )
}

async function metric(line: RegExp): Promise<number> {
  return Number(line.exec(await broker.registry.metrics())?.[1])
}

test('new clients get a renewed certificate, and connected ones stay connected', async () => {
  const before = await open()
  const [old] = await serials()
  const expiry = /tls_certificate_expiry_timestamp_seconds\{[^}]*listener="ADMIN"[^}]*\} (\S+)/
  const endOfOld = await metric(expiry)
  installCertificate({ days: 20 })
  const renewed = await serials()
  expect(renewed).toEqual([renewed[0], renewed[0]])
  expect(renewed[0]).not.toBe(old)
  expect((await metric(expiry)) - endOfOld).toBe(10 * 86_400)
  const after = await open()
  expect([await isServed(before), await isServed(after)]).toEqual([true, true])

  replace('half of a')
  expect(await serials()).toEqual(renewed)
  const failed = lines.filter(({ fields }) => fields['event'] === 'tls_reload_failed')
  expect(new Set(failed.map(({ fields }) => fields['listener']))).toEqual(new Set(['ADMIN', 'SASL_SSL']))
  expect(await isServed(before)).toBe(true)
  await Promise.all([before.close(), after.close()])
})

const reasonsOf = (event: string): string[] =>
  lines.filter(({ fields }) => fields['event'] === event).map(({ fields }) => String(fields['reason']))

const PASSWORD = { error: /username "ann" or password/, reason: /the password is wrong/ }
const UNKNOWN_CA = { error: /untrusted CA/, reason: /it lacks the CA that signed it/ }
const EXPIRED = { error: /has expired/, reason: /it expired on / }
const NAME = { error: /for other names/, reason: /for b\.example, and the client connects to localhost/ }

test.each([
  ['a wrong password', {}, { password: 'wrong' }, PASSWORD],
  ['another authority', {}, { ca: others.certificate }, UNKNOWN_CA],
  ['a certificate that has run out', { days: -0.5 }, {}, EXPIRED],
  ['another host name', { hosts: ['b.example'] }, {}, NAME]
])('%s is reported by the client and in the log', async (_, shown, client, { error, reason }) => {
  installCertificate(shown)
  await expect(open(client)).rejects.toThrow(error)
  const reasons = (): string => [...reasonsOf('authentication_failed'), ...reasonsOf('connection_closed')].join('\n')
  await expect.poll(() => reasons()).toMatch(reason)
})
