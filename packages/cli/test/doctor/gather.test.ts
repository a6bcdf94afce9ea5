import http from 'node:http'
import net from 'node:net'
import tls from 'node:tls'
import { attempt } from '@streambus/admin/doctor'
import { nodeClock } from '@streambus/base/node'
import { ManualClock } from '@streambus/testkit'
import { afterEach, describe, expect, it } from 'vitest'
import { gather } from '../../src/commands/doctor.ts'
import { FakeKafka } from '../fake-kafka.ts'
import { refusingPort } from '../refusing-port.ts'

const stops: (() => unknown)[] = []
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop()
})

async function listening(server: net.Server): Promise<{ host: string; port: number }> {
  await new Promise<void>(resolve => {
    server.listen(0, '127.0.0.1', resolve)
  })
  stops.push(() => server.close())
  return { host: '127.0.0.1', port: (server.address() as net.AddressInfo).port }
}

/** A server that accepts connections and never responds. */
function silent(): Promise<{ host: string; port: number }> {
  return listening(
    net.createServer(socket => {
      socket.on('error', () => {})
      stops.push(() => socket.destroy())
    })
  )
}

function serving(bodyFor: (path: string) => string): Promise<{ host: string; port: number }> {
  return listening(http.createServer((request, response) => response.end(bodyFor(request.url ?? ''))))
}

/** The probe timeout, which is long enough for a busy machine. */
const LIMIT_MS = 2_000
const OPTIONS = { clock: nodeClock, limitMs: LIMIT_MS, intervalMs: 1, file: null, admin: null }

describe('gathering', () => {
  it('continues if one probe hangs', async () => {
    const kafka = await FakeKafka.start()
    stops.push(() => kafka.stop())
    const [host, port] = kafka.bootstrap.split(':')
    const { bootstrap, metadata, brokers, admin } = await gather({
      ...OPTIONS,
      bootstrap: [await silent(), { host: host ?? '', port: Number(port) }],
      admin: await silent()
    })
    expect(bootstrap.map(({ latency }) => latency.error === null)).toEqual([false, true])
    expect(bootstrap[0]?.latency.error).toMatchObject({ failure: 'request-timeout' })
    expect(metadata?.value?.partitions).toEqual([{ name: 't-0', leaderId: 1, replicas: 1, inSync: 1 }])
    expect(brokers).toMatchObject([
      {
        id: 1,
        identity: { value: { ids: [1] } },
        // The fake broker does not support these APIs.
        settings: { error: { failure: 'unsupported' } },
        logDirectories: { error: { failure: 'unsupported' } }
      }
    ])
    expect(admin?.health.error?.message).toContain(`no response within ${LIMIT_MS} ms`)
    expect(admin?.metrics.error).not.toBeNull()
  })

  it('sends a rejected login only once to the routes that require one', async () => {
    const paths: string[] = []
    const admin = await listening(
      http.createServer((request, response) => {
        paths.push(request.url ?? '')
        response.writeHead(401).end('{}')
      })
    )
    const facts = await gather({ ...OPTIONS, bootstrap: [], admin })
    expect(paths.filter(path => path.startsWith('/api/'))).toHaveLength(1)
    expect(facts.admin?.diagnosis?.error?.message).toContain('admin.users')
  })

  it('distinguishes a TLS port from one that closes the connection', async () => {
    // Without a certificate the handshake fails, but its alert still identifies TLS.
    const encrypted = await listening(tls.createServer().on('tlsClientError', () => {}))
    const rude = await listening(net.createServer(socket => socket.destroy()))
    const { bootstrap } = await gather({ ...OPTIONS, bootstrap: [encrypted, rude] })
    expect(bootstrap.map(({ isTls }) => isTls)).toEqual([true, false])
  })

  it('parses both health formats, and recognizes a server that is not an admin port', async () => {
    const bootstrap = [await refusingPort()]
    const gatherWith = async (body: object) => {
      const address = await serving(path =>
        path === '/metrics' ? 'streambus_broker_status 2\n' : JSON.stringify(body)
      )
      return (await gather({ ...OPTIONS, bootstrap, admin: address })).admin
    }
    const plain = await gatherWith({
      status: 'unhealthy',
      timestamp: 't',
      checks: { a: 'ok', b: 'warning: w', c: 'bad' }
    })
    expect(plain?.health.value?.checks).toEqual([
      { name: 'a', status: 'ok', message: '' },
      { name: 'b', status: 'warning', message: 'w' },
      { name: 'c', status: 'error', message: 'bad' }
    ])
    expect(plain?.metrics.value?.after.scrape.get('streambus_broker_status')).toEqual([{ labels: {}, value: 2 }])
    const verbose = await gatherWith({ status: 's', checks: { a: { status: 'degraded', message: 'm' } } })
    expect(verbose?.health.value?.checks).toEqual([{ name: 'a', status: 'degraded', message: 'm' }])
    expect((await gatherWith({ hello: 'world' }))?.health.error?.message).toContain('no checks')
  })

  it('records the error of an invalid file', async () => {
    const file = { path: 'b.yaml', bytes: Buffer.from('nonsense.setting: 1') }
    const { file: found } = await gather({ ...OPTIONS, bootstrap: [await refusingPort()], file })
    expect(found?.config.error?.message).toContain('nonsense.setting (b.yaml line 1) is not a setting')
  })
})

describe('an attempt', () => {
  it('times out if the probe hangs', async () => {
    const clock = new ManualClock()
    const pending = attempt('it', () => new Promise<never>(() => {}), { clock, limitMs: 100 })
    clock.advance(100)
    expect((await pending).error?.message).toBe('it: timed out after 100 ms')
  })

  it('records results and errors, including synchronous ones', async () => {
    const limit = { clock: new ManualClock(), limitMs: 100 }
    expect(await attempt('it', async () => 5, limit)).toEqual({ value: 5, error: null })
    const thrown = attempt(
      'it',
      () => {
        throw new TypeError('t')
      },
      limit
    )
    expect((await thrown).error?.message).toBe('t')
  })
})
