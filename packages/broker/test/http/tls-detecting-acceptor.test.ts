import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import net from 'node:net'
import tls from 'node:tls'
import { makeCertificate } from '@streambus/base/certificates'
import { nodeClock } from '@streambus/base/node'
import { afterEach, expect, test } from 'vitest'
import type { AdminLimits } from '../../src/http/server.ts'
import { isOpenPath } from '../../src/http/users.ts'
import { TlsAcceptor } from '../../src/net/tls-acceptor.ts'
import { type RunningServer, startServer } from './running-server.ts'

const fromMs = Date.now()
const authority = makeCertificate({ commonName: 'authority', authority: null, fromMs, days: 10 })
const others = makeCertificate({ commonName: 'others', authority: null, fromMs, days: 10 })
const server = makeCertificate({ commonName: 'broker', authority, hosts: ['127.0.0.1'], fromMs, days: 10 })

const stops: (() => Promise<void>)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
})

async function secured(limits: Partial<AdminLimits> = {}): Promise<RunningServer> {
  const options = { cert: server.certificate, key: server.key, clientAuth: 'none', cipherSuites: [] } as const
  const handshaker = new TlsAcceptor(
    { ...options, protocols: ['TLSv1.2', 'TLSv1.3'], principalOf: ({ subject }) => subject },
    { ended() {}, connections() {} },
    nodeClock
  )
  const tlsOfAdmin = { handshaker, isOpen: (path: string) => isOpenPath(path, true), close() {} }
  const admin = await startServer([], [], undefined, { limits, tls: tlsOfAdmin })
  stops.push(() => admin.server.stop(0))
  return admin
}

interface HttpResponse {
  readonly status: number | undefined
  readonly location: string | undefined
  readonly text: string
}

async function responseTo(request: http.ClientRequest): Promise<HttpResponse> {
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  let text = ''
  for await (const part of response) text += String(part)
  return { status: response.statusCode, location: response.headers.location, text }
}

test('serves several requests on one TLS connection', async () => {
  const { port, url, server: admin } = await secured()
  const agent = new https.Agent({ keepAlive: true, maxSockets: 1 })
  const options = { host: '127.0.0.1', port, ca: authority.certificate, agent }
  for (const path of ['/health/live', '/metrics', '/api/v1/topics', '/nowhere']) {
    const { status, text } = await responseTo(https.get({ ...options, path }))
    expect([path, status]).toEqual([path, path === '/nowhere' ? 404 : 200])
    expect(text.length).toBeGreaterThan(10)
  }
  expect([url, admin.connectionCount]).toEqual([`https://127.0.0.1:${port}`, 1])
  agent.destroy()
})

test('serves probes and metrics in plaintext, and redirects everything else to https', async () => {
  const { port } = await secured()
  const get = (path: string): Promise<HttpResponse> =>
    responseTo(http.get({ host: '127.0.0.1', port, path, headers: { Host: 'broker.example:8080' } }))
  expect(await get('/health/live')).toMatchObject({ status: 200, text: expect.stringContaining('alive') })
  expect(await get('/metrics')).toMatchObject({ status: 200, text: expect.stringContaining('streambus_') })
  expect(await get('/api/v1/topics?limit=1')).toMatchObject({
    status: 307,
    location: 'https://broker.example:8080/api/v1/topics?limit=1',
    text: expect.stringContaining('use https')
  })
})

test('serves a request that arrives byte by byte, with and without TLS', async () => {
  const { port } = await secured()
  const request = 'GET /health/live HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n'
  for (const socket of [
    net.connect(port, '127.0.0.1'),
    tls.connect({ host: '127.0.0.1', port, ca: authority.certificate })
  ]) {
    let received = ''
    socket.on('data', chunk => {
      received += String(chunk)
    })
    for (const byte of request) {
      socket.write(byte)
      await new Promise(setImmediate)
    }
    await once(socket, 'close')
    expect(received).toMatch(/^HTTP\/1\.1 200 OK[^]*"alive"/)
  }
})

test('logs why the handshake of a client with another CA fails', async () => {
  const { port, lines } = await secured()
  const socket = tls.connect({ host: '127.0.0.1', port, ca: others.certificate })
  await once(socket, 'error')
  const reported = (): unknown => lines.find(({ fields }) => fields['event'] === 'admin_tls_failed')?.fields['reason']
  await expect.poll(() => reported()).toMatch(/lacks the CA/)
})

test('an idle connection times out, can be evicted, and does not delay a shutdown', async () => {
  const { port, server: admin } = await secured({ headersMs: 200, connections: 2 })
  const late = net.connect(port, '127.0.0.1')
  await once(late, 'close')
  const silent = Array.from({ length: 3 }, () => net.connect(port, '127.0.0.1').on('error', () => {}))
  await once(silent[0] as net.Socket, 'close')
  const { status } = await responseTo(
    https.get({ host: '127.0.0.1', port, path: '/health/live', ca: authority.certificate, agent: false })
  )
  expect(status).toBe(200)
  await admin.stop(60_000)
})
