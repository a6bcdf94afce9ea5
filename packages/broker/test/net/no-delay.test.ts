// Every TCP socket needs TCP_NODELAY. Without it, a small write can wait 40 ms for the peer's delayed ACK.
import { once } from 'node:events'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { startCluster } from '@streambus/testkit'
import { Connection } from '@streambus/wire-client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { httpGet } from '../../src/net/http-get.ts'

const PACKAGES = path.join(import.meta.dirname, '../../..')

/** The native object behind a socket. Node has no getter for the option, so the tests record the calls that set it. */
interface TcpHandle {
  connect(request: { oncomplete(status: number, ...rest: unknown[]): void }, ...address: unknown[]): number
  listen(backlog: number): number
  onconnection(status: number, client: TcpHandle): void
  setNoDelay(isEnabled: boolean): number
}

async function tcpPrototype(): Promise<TcpHandle> {
  const server = net.createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const prototype = Object.getPrototypeOf(Reflect.get(server, '_handle')) as TcpHandle
  server.close()
  return prototype
}

/** Collects the connections of this thread, each with its side and whether it had the option once established. */
async function watchConnections(): Promise<string[]> {
  const prototype = await tcpPrototype()
  const { connect, listen, setNoDelay } = { ...prototype }
  const noDelay = new Map<TcpHandle, boolean>()
  const connections: string[] = []
  const record = (side: string, handle: TcpHandle): void =>
    void connections.push(`${side} ${noDelay.get(handle) === true ? 'with' : 'without'} TCP_NODELAY`)
  onTestFinished(() => void vi.restoreAllMocks())
  vi.spyOn(prototype, 'setNoDelay').mockImplementation(function (this: TcpHandle, isEnabled) {
    noDelay.set(this, isEnabled)
    return setNoDelay.call(this, isEnabled)
  })
  vi.spyOn(prototype, 'connect').mockImplementation(function (this: TcpHandle, request, ...address) {
    const complete = request.oncomplete.bind(request)
    request.oncomplete = (status, ...rest) => {
      complete(status, ...rest)
      if (status === 0) record('opened', this)
    }
    return connect.call(this, request, ...address)
  })
  vi.spyOn(prototype, 'listen').mockImplementation(function (this: TcpHandle, backlog) {
    const accept = this.onconnection.bind(this)
    this.onconnection = (status, client) => {
      accept(status, client)
      if (status === 0) record('accepted', client)
    }
    return listen.call(this, backlog)
  })
  return connections
}

test.each([false, true])('Raft, replication, client and HTTP connections have TCP_NODELAY (TLS: %s)', async secure => {
  const connections = await watchConnections()
  const cluster = await startCluster(3, { memory: true, secure, topics: ['orders'] })
  onTestFinished(() => cluster.stop())
  await cluster.produce('orders', ['replicated'])
  const ca = cluster.credentials?.ca
  await httpGet(new URL('/health/live', cluster.adminUrl), ca === undefined ? [] : [ca])
  const { hostname: host, port } = new URL(`kafka://${cluster.bootstrap.split(',')[0]}`)
  const security = ca === undefined ? null : { tls: { ca, checksHostName: true, checksCertificate: true }, login: null }
  const client = await Connection.open({ address: { host, port: Number(port) }, clientId: 'test', security })
  await client.close()
  expect(new Set(connections)).toEqual(new Set(['opened with TCP_NODELAY', 'accepted with TCP_NODELAY']))
})

test('every call that creates a TCP socket or server sets the option on the same line', () => {
  // node:http sets the option by default. `tls.connect({ socket })` wraps a socket that has it already.
  const creates = /\b(net|tls)\.(createServer|createConnection|connect|Server)\((?!\{ socket\b)/
  const hidesCalls = /import .*\{.*\b(createServer|createConnection|connect)\b.*'node:(net|tls)'/
  // Older versions of Node ignore the `noDelay` option of `tls.connect`.
  const hasOption = (line: string): boolean =>
    line.includes('.setNoDelay(true)') || (line.includes('noDelay: true') && !line.includes('tls.connect'))
  const calls = fs.globSync('*/src/**/*.ts', { cwd: PACKAGES }).flatMap(file => {
    const lines = fs.readFileSync(path.join(PACKAGES, file), 'utf8').split('\n')
    return lines.filter(line => creates.test(line) || hidesCalls.test(line)).map(line => `${file}: ${line.trim()}`)
  })
  expect(calls).not.toEqual([])
  expect(calls.filter(line => !hasOption(line))).toEqual([])
})
