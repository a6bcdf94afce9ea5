import type net from 'node:net'
import { BufferPool } from '@streambus/base'
import { type KeyAndCertificate, makeCertificate } from '@streambus/base/certificates'
import { plainSockets, type Sockets, tlsSockets } from '@streambus/raft/network'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { peerSockets } from '../../src/cluster/peer-sockets.ts'
import { readAllInto } from '../../src/net/acceptor.ts'
import { PushConnection } from '../../src/replica/replication/push-connection.ts'

const clock = new ManualClock(Date.now())
const caOptions = { fromMs: clock.wallMs(), days: 3_650 }
const authority = makeCertificate({ commonName: 'CA', authority: null, ...caOptions })

const rejections: string[] = []

function sockets(brokerId: number, ca: KeyAndCertificate = authority): Promise<Sockets> {
  const disk = new MemoryDisk()
  const write = (path: string, text: string): void => {
    const file = disk.open(path, { create: true })
    file.write([Buffer.from(text)], 0)
    file.close()
  }
  write('/ca.pem', ca.certificate)
  write('/ca.key', ca.key)
  const places = { 'cluster.ssl.ca.location': '/ca.pem', 'cluster.ssl.ca.key.location': '/ca.key' }
  return peerSockets({ values: { 'node.id': brokerId, ...places } } as never, {
    disk,
    clock,
    onTlsError: (address, { code, message }) => void rejections.push(`${brokerId}: ${address} ${code ?? message}`)
  })
}

/** The response, or '' if the peer rejects the connection. */
function exchange(socket: net.Socket): Promise<string> {
  return new Promise(resolve => {
    socket.on('data', chunk => {
      resolve(chunk.toString())
      socket.destroy()
    })
    socket.on('error', () => {})
    socket.on('close', () => resolve(''))
    socket.write('hello')
  })
}

test('only brokers with the same CA can connect to each other', async () => {
  const one = await sockets(1)
  const received: string[] = []
  const { address, close } = await one.listen('127.0.0.1:0', socket => {
    socket.on('error', () => {})
    socket.on('data', chunk => {
      received.push(chunk.toString())
      socket.write('welcome')
    })
  })
  try {
    const two = await sockets(2)
    expect(await exchange(two.dial(address))).toBe('welcome')
    const other = makeCertificate({ commonName: 'CA', authority: null, ...caOptions })
    const client = makeCertificate({ commonName: 'alice', authority, ...caOptions })
    const files = { key: client.key, cert: client.certificate, ca: authority.certificate, isMember: () => true }
    const strangers = [await sockets(3, other), tlsSockets(files), plainSockets()]
    for (const stranger of strangers) expect(await exchange(stranger.dial(address))).toBe('')
    expect(received).toEqual(['hello'])
    expect(rejections).toEqual([
      `3: ${address} SELF_SIGNED_CERT_IN_CHAIN`,
      '1: 127.0.0.1 the certificate does not belong to a cluster member',
      '1: 127.0.0.1 ERR_SSL_WRONG_VERSION_NUMBER'
    ])
  } finally {
    close()
  }
})

test('a pushed batch that spans many TLS records arrives whole', async () => {
  const options = { clock, pool: new BufferPool(1 << 24), readInto: readAllInto, onSubscribe: () => false }
  const { promise, resolve, reject } = Promise.withResolvers<string>()
  const { address, close } = await (await sockets(2)).listen('127.0.0.1:0', socket => {
    const { inbound } = new PushConnection(1, socket, options)
    inbound.set(1, { receive: ({ records }) => resolve(records.toString()), end: reject })
  })
  const leader = new PushConnection(2, (await sockets(1)).dial(address), options)
  try {
    const records = Buffer.alloc(200_000, 'batch')
    const offsets = { endOffset: 1, highWatermark: 0, purgeLimit: 0, purgedOffset: 0 }
    leader.send({ kind: 'records', streamId: 1, ...offsets, records })
    expect(await promise).toBe(records.toString())
  } finally {
    leader.close()
    close()
  }
})
