import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'
import { makeCertificate } from '@streambus/base/certificates'
import { nodeClock } from '@streambus/base/node'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { ExecuteRequest } from '../../src/net/pipeline/exchange.ts'
import { TlsAcceptor, type TlsAcceptorOptions } from '../../src/net/tls-acceptor.ts'
import { connect, frame, listen, until } from './listening.ts'

const fromMs = Date.now()
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 10 })
const server = makeCertificate({ commonName: 'broker', authority, hosts: ['localhost'], fromMs, days: 10 })
const alice = makeCertificate({ commonName: 'alice', authority, fromMs, days: 10 })
const others = makeCertificate({ commonName: 'others', authority: null, fromMs, days: 10 })
const untrusted = makeCertificate({ commonName: 'alice', authority: others, fromMs, days: 10 })

const OPTIONS: TlsAcceptorOptions = {
  cert: server.certificate,
  key: server.key,
  ca: [authority.certificate],
  clientAuth: 'none',
  protocols: ['TLSv1.2', 'TLSv1.3'],
  cipherSuites: [],
  principalOf: ({ subject }) => subject.replaceAll('\n', ' ')
}
const SILENT = { ended() {}, connections() {} }
const echo: ExecuteRequest = (bytes, _session, exchange) => exchange.respond([frame(Buffer.from(bytes))])

async function secured(execute: ExecuteRequest, options: Partial<TlsAcceptorOptions> = {}) {
  const acceptor = new TlsAcceptor({ ...OPTIONS, ...options }, SILENT, nodeClock)
  const listening = await listen(execute, {}, undefined, { host: '127.0.0.1', advertised: null, acceptor })
  const dial = (more: tls.ConnectionOptions = {}) =>
    tls.connect({
      port: listening.port,
      host: '127.0.0.1',
      servername: 'localhost',
      ca: authority.certificate,
      ...more
    })
  return { ...listening, acceptor, dial }
}

test('responds to small and large requests, whether they arrive in one chunk or many', async () => {
  const { port, counts, dial } = await secured(echo)
  const { socket, received } = await connect(port, dial())
  const large = Buffer.alloc(3_000_000, 'x')
  socket.write(Buffer.concat([frame('one'), frame('two'), frame(large)]))
  for (const byte of frame('bytewise')) socket.write(Buffer.from([byte]))
  const responses = await received(4)
  expect(responses.map(response => response.length)).toEqual([3, 3, 3_000_000, 8])
  expect(responses[2]?.equals(large)).toBe(true)
  expect(counts.get('bytesIn')).toBe(3 + 3 + 3_000_000 + 8 + 16)
})

test('blocking requests that arrive together with the end of the connection all get a response', async () => {
  const responders: (() => void)[] = []
  const { port, dial } = await secured((bytes, _session, exchange) => {
    const response = frame(Buffer.from(bytes))
    exchange.holdsBack = true
    responders.push(() => exchange.respond([response]))
  })
  const { socket, received } = await connect(port, dial())
  const closed = once(socket, 'close')
  socket.write(frame('a'))
  await until(() => responders.length > 0)
  socket.end(Buffer.concat(['b', 'c', 'd'].map(frame)))
  await once(socket, 'finish')
  for (let count = 0; count < 4 && !socket.destroyed; count++) {
    await until(() => responders.length > 0 || socket.destroyed)
    for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate)
    responders.shift()?.()
  }
  await closed
  expect((await received(0)).map(String)).toEqual(['a', 'b', 'c', 'd'])
})

test('data that is decrypted while reading is paused is processed later', async () => {
  // A TLS socket delivers what it has already read, even while it is paused.
  const holdBack: ExecuteRequest = (bytes, _session, exchange) => {
    const copy = Buffer.from(bytes)
    if (copy[0] === 0) return exchange.respond([frame(copy)])
    exchange.holdsBack = true
    setImmediate(() => exchange.respond([frame(copy)]))
  }
  const { port, dial } = await secured(holdBack)
  const sizes = fc.array(fc.tuple(fc.boolean(), fc.integer({ min: 0, max: 60_000 })), { minLength: 1, maxLength: 30 })
  await fc.assert(
    fc.property(sizes, async requests => {
      const { socket, received } = await connect(port, dial())
      const bodies = requests.map(([isHeld, size], i) =>
        Buffer.concat([Buffer.from([Number(isHeld), i]), Buffer.alloc(size, i)])
      )
      socket.write(Buffer.concat(bodies.map(frame)))
      const responses = await received(bodies.length)
      socket.destroy()
      expect(responses.map((response, i) => response.equals(bodies[i] as Buffer))).toEqual(bodies.map(() => true))
    }),
    { numRuns: 30 }
  )
})

test("a client's principal comes from its certificate", async () => {
  const principals: string[] = []
  const named: ExecuteRequest = (bytes, { principal }, exchange) => {
    principals.push(principal)
    echo(bytes, undefined as never, exchange)
  }
  const { port, dial } = await secured(named, { clientAuth: 'requested' })
  for (const more of [{ cert: alice.certificate, key: alice.key }, {}]) {
    const { socket, received } = await connect(port, dial(more))
    socket.write(frame('x'))
    await received(1)
  }
  expect(principals).toEqual(['O=StreamBus CN=alice', 'User:ANONYMOUS'])
})

test.each([
  [
    'a certificate that nobody trusts',
    { cert: untrusted.certificate, key: untrusted.key },
    /certificate is rejected: unable to/
  ],
  ['no certificate', {}, /ssl\.client\.auth is required/]
])('a client with %s is rejected, and the broker logs the reason', async (_, more, reason) => {
  const { reasons, counts, dial } = await secured(echo, { clientAuth: 'required' })
  const socket = dial(more).on('error', () => {})
  socket.resume()
  await until(() => reasons.length > 0)
  expect(reasons[0]).toMatch(reason)
  expect(counts.get('requests')).toBeUndefined()
})

test('explains the failure of a client that trusts another CA or does not use TLS', async () => {
  const { port, reasons, dial } = await secured(echo)
  const distrustful = dial({ ca: others.certificate })
  const [error] = await once(distrustful, 'error')
  expect((error as NodeJS.ErrnoException).code).toMatch(/VERIFY|ISSUER|SELF_SIGNED/)
  await until(() => reasons.some(reason => /without sending a request: most likely it lacks the CA/.test(reason)))
  const plain = net.connect({ port, host: '127.0.0.1' }).on('error', () => {})
  plain.write(frame('\0\x12\0\x03'))
  await until(() => reasons.some(reason => reason.includes('does not use TLS')))
})

test.each([
  ['has run out', { days: -0.5 }, {}, /it expired on /],
  [
    'is for another name',
    { hosts: ['elsewhere.example'] },
    {},
    /it is for elsewhere\.example, and the client connects to localhost/
  ],
  [
    'is for another address',
    {},
    { servername: '' },
    /lacks the CA.*or connects to 127\.0\.0\.1, while the certificate is for localhost/
  ]
])("explains the failure when the broker's certificate %s", async (_, options, more, reason) => {
  const shown = makeCertificate({ commonName: 'broker', authority, hosts: ['localhost'], fromMs, days: 10, ...options })
  const { reasons, dial } = await secured(echo, { cert: shown.certificate, key: shown.key })
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    await once(dial({ ...more, maxVersion }), 'error')
    await until(() => reasons.length > 0)
    expect(reasons.splice(0)).toEqual([expect.stringMatching(reason)])
  }
})

test('a reconnecting client resumes its TLS session', async () => {
  const { dial } = await secured(echo)
  for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
    const first = dial({ maxVersion })
    const [session] = (await once(first, 'session')) as [Buffer]
    first.destroy()
    const second = dial({ maxVersion, session })
    await once(second, 'secureConnect')
    expect([maxVersion, second.isSessionReused()]).toEqual([maxVersion, true])
    second.destroy()
  }
})

test('a new certificate applies to new connections, and an unusable one changes nothing', async () => {
  const { acceptor, dial } = await secured(echo)
  const serial = async (): Promise<string | undefined> => {
    const socket = dial()
    await once(socket, 'secureConnect')
    const { serialNumber } = socket.getPeerCertificate()
    socket.destroy()
    return serialNumber
  }
  const before = await serial()
  expect(() => acceptor.replace({ ...OPTIONS, key: alice.key })).toThrow(/key values mismatch/i)
  expect(await serial()).toBe(before)
  const next = makeCertificate({ commonName: 'next', authority, hosts: ['localhost'], fromMs, days: 10 })
  acceptor.replace({ ...OPTIONS, cert: next.certificate, key: next.key })
  expect(await serial()).not.toBe(before)
})
