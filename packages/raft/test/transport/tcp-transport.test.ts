import net from 'node:net'
import { nodeClock } from '@streambus/base/node'
import { afterEach, expect, test } from 'vitest'
import { ManualClock } from '../../../testkit/src/manual-clock.ts'
import { identifyPeer, plainSockets, TcpTransport } from '../../src/network.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import { frame } from '../../src/transport/frames.ts'
import type { TcpTransportOptions } from '../../src/transport/tcp-transport.ts'

const open = new Set<{ close(): void }>()

afterEach(() => {
  for (const each of open) each.close()
  open.clear()
})

interface Made {
  readonly transport: TcpTransport
  readonly events: string[]
}

function newTransport(id: string, options: Partial<TcpTransportOptions> = {}): Made {
  const events: string[] = []
  const transport = new TcpTransport({
    cluster: 'test',
    id,
    incarnation: `${id} ${Math.random()}`,
    clock: nodeClock,
    sockets: plainSockets(),
    isNew: () => true,
    receive: ({ from, body }) => void events.push(`${from} ${body.kind}`),
    connected: peer => void events.push(`${peer} connected`),
    gone: peer => void events.push(`${peer} gone`),
    ...options
  })
  open.add(transport)
  return { transport, events }
}

async function start(
  id: string,
  options: Partial<TcpTransportOptions> = {},
  listen = '127.0.0.1:0'
): Promise<Made & { readonly address: string }> {
  const made = newTransport(id, options)
  return { ...made, address: await made.transport.listen(listen) }
}

function heartbeat(from: string, to: string): NodeMessage {
  return { from, to, term: 1, body: { kind: 'heartbeat', commitIndex: 0, round: 0 } }
}

/** Returns what a raw client receives until the connection is closed. */
function sendRaw(address: string, bytes: Buffer): Promise<string> {
  const [host, port] = address.split(':')
  return new Promise(resolve => {
    let response = ''
    const socket = net.connect(Number(port), host)
    socket.on('data', (chunk: Buffer) => (response += chunk.toString()))
    socket.on('error', () => {})
    socket.on('close', () => resolve(response))
    socket.write(bytes)
  })
}

test('a message reaches a member, and the response reaches a sender that is not a member', async () => {
  const a = await start('a')
  const b = await start('b')
  a.transport.setMembers([{ id: 'b', address: b.address }])
  await expect.poll(() => a.events).toEqual(['b connected'])
  a.transport.send(heartbeat('a', 'b'))
  // The reverse connection may be established after the message arrives.
  await expect.poll(() => new Set(b.events)).toEqual(new Set(['a connected', 'a heartbeat']))
  b.transport.send(heartbeat('b', 'a'))
  await expect.poll(() => a.events).toEqual(['b connected', 'b heartbeat'])
})

test('application messages use the same connections, also after an address change', async () => {
  const received: string[] = []
  const a = await start('a', { told: (from, bytes) => void received.push(`${from}: ${Buffer.from(bytes).toString()}`) })
  const b = await start('b')
  expect(b.transport.sendToApplication('a', Buffer.from('too early'))).toBe(false)
  a.transport.setMembers([{ id: 'b', address: '127.0.0.1:1' }])
  b.transport.setMembers([{ id: 'a', address: a.address }])
  await expect.poll(() => b.transport.sendToApplication('a', Buffer.from('hello'))).toBe(true)
  await expect.poll(() => received).toContain('b: hello')
  await expect.poll(() => a.events).toContain('b connected')
})

test('an open link is kept if the peer advertises another address, and reconnects to that one', async () => {
  const sockets = plainSockets()
  const dials: { address: string; socket: net.Socket }[] = []
  const dial = (address: string) => {
    const socket = sockets.dial(address)
    dials.push({ address, socket })
    return socket
  }
  const a = await start('a', { sockets: { ...sockets, dial } })
  const b = await start('b', { advertised: 'localhost:0' })
  const seed = b.address.replace('localhost', '127.0.0.1')
  a.transport.setMembers([{ id: 'b', address: seed }])
  await expect.poll(() => b.events).toContain('a connected')
  expect(dials.map(({ address }) => address)).toEqual([seed])
  // As a member, `a` keeps its inbound connection from `b`.
  b.transport.setMembers([{ id: 'a', address: a.address }])
  dials[0]?.socket.destroy()
  await expect.poll(() => dials[1]?.address).toBe(b.address)
})

test('an application opens a dedicated connection to a peer', async () => {
  const visited = (from: string, socket: net.Socket) =>
    void socket.on('data', (chunk: Buffer) => socket.write(`${from} said ${chunk.toString()}`))
  const a = await start('a')
  const b = await start('b', { visited })
  await expect(a.transport.connectToApplication('b')).rejects.toThrow(/node b is unknown/)
  a.transport.setMembers([{ id: 'b', address: b.address }])
  const socket = await a.transport.connectToApplication('b')
  const response = new Promise(resolve => void socket.once('data', chunk => resolve(String(chunk))))
  socket.write('hello')
  expect(await response).toBe('a said hello')
  socket.destroy()
  const c = await start('c')
  a.transport.setMembers([{ id: 'c', address: c.address }])
  const rejectedSocket = await a.transport.connectToApplication('c')
  await new Promise(resolve => void rejectedSocket.once('close', resolve).resume())
})

test('a node without a cluster can discover the cluster at an address', async () => {
  const options = { greeting: (request: string) => `welcome ${request}`, advertised: 'localhost:0' }
  // Listen on all interfaces, on an ephemeral port.
  const { address } = await start('a', options, ':0')
  expect(address).toMatch(/^localhost:[1-9]\d+$/)
  const welcome = { id: 'a', cluster: 'test', greeting: 'welcome home' }
  expect(await identifyPeer(address, plainSockets(), 'home')).toMatchObject(welcome)
})

test('the first frame to a peer is the handshake response, however late its request is', async () => {
  const clock = new ManualClock()
  const { address } = await start('a', { clock })
  const [host, port] = address.split(':')
  const socket = net.connect(Number(port), host)
  const events: Buffer[] = []
  socket.on('data', (chunk: Buffer) => void events.push(chunk))
  await new Promise(resolve => void socket.once('connect', resolve))
  for (let i = 0; i < 10; i++) {
    clock.advance(300)
    await new Promise(resolve => setTimeout(resolve, 5))
  }
  const hello = { protocol: 'streambus-raft', version: 1, cluster: 'test', from: 'b', address: 'b:1', to: null }
  socket.write(frame(Buffer.from(JSON.stringify(hello))))
  await expect.poll(() => Buffer.concat(events).toString()).toContain('"refusal":null')
  expect(Buffer.concat(events).readUInt32BE()).toBeGreaterThan(0)
  socket.destroy()
})

test('an exited or replaced process is detected immediately', async () => {
  const a = await start('a')
  const b = await start('b')
  a.transport.setMembers([{ id: 'b', address: b.address }])
  await expect.poll(() => a.events).toEqual(['b connected'])
  b.transport.close()
  await expect.poll(() => a.events).toEqual(['b connected', 'b gone'])
  const again = await start('b', {}, b.address)
  await expect.poll(() => a.events.slice(2)).toEqual(['b connected'])
  again.transport.close()
  await start('b', {}, b.address)
  await expect.poll(() => a.events.slice(3)).toEqual(['b gone', 'b connected'])
})

test('a duplicate of a connected node is rejected until the original has exited', async () => {
  const a = await start('a')
  const b = await start('b')
  a.transport.setMembers([{ id: 'b', address: b.address }])
  b.transport.setMembers([{ id: 'a', address: a.address }])
  await expect.poll(() => [a.events, b.events]).toEqual([['b connected'], ['a connected']])
  let rejectedCount = 0
  const copy = await start('b', { refusedAsCopy: id => void (rejectedCount += id === 'a' ? 1 : 0) })
  copy.transport.setMembers([{ id: 'a', address: a.address }])
  await expect.poll(() => rejectedCount).toBeGreaterThan(1)
  copy.transport.send(heartbeat('b', 'a'))
  await expect(copy.transport.connectToApplication('a')).rejects.toThrow(/another process/)
  b.transport.send(heartbeat('b', 'a'))
  await expect.poll(() => a.events).toEqual(['b connected', 'b heartbeat'])
  expect(a.transport.addressOf('b')).toBe(b.address)
  b.transport.close()
  await expect.poll(() => copy.events).toEqual(['a connected'])
  expect(a.transport.addressOf('b')).toBe(copy.address)
})

test('a connection that receives nothing times out, however much is sent', async () => {
  const welcome = { id: 'b', cluster: 'test', incarnation: '1', isNew: false, refusal: null, greeting: '' }
  let isClosed = false
  const silent = net.createServer(socket => {
    socket.once('data', () => void socket.write(frame(Buffer.from(JSON.stringify(welcome)))))
    socket.resume()
    socket.on('error', () => {}).on('close', () => void (isClosed = true))
  })
  await new Promise<void>(resolve => void silent.listen(0, '127.0.0.1', resolve))
  open.add(silent)
  const clock = new ManualClock()
  const a = await start('a', { clock })
  a.transport.setMembers([{ id: 'b', address: `127.0.0.1:${(silent.address() as net.AddressInfo).port}` }])
  await expect.poll(() => a.events).toEqual(['b connected'])
  for (let i = 0; i < 40; i++) {
    a.transport.send(heartbeat('a', 'b'))
    clock.advance(100)
  }
  await expect.poll(() => isClosed).toBe(true)
})

test('nodes of other clusters, and other nodes at the same address, are rejected', async () => {
  const a = await start('a')
  const other = await start('x', { cluster: 'other' })
  await expect(a.transport.handshake(other.address)).rejects.toThrow(/it belongs to another cluster/)
  a.transport.setMembers([{ id: 'b', address: (await start('c')).address }])
  await new Promise(resolve => setTimeout(resolve, 100))
  expect(a.events).toEqual([])
})

test('an invalid handshake, an oversized frame or a wrong sender closes the connection', async () => {
  const { address, events } = await start('a')
  const hello = { protocol: 'streambus-raft', version: 1, cluster: 'test', from: 'b', address: 'b:1', to: 'a' }
  const handshake = frame(Buffer.from(JSON.stringify(hello)))
  const huge = Buffer.from([0xff, 0xff, 0xff, 0xff])
  expect(await sendRaw(address, Buffer.from('GET / HTTP/1.1\r\n\r\n'))).toBe('')
  expect(await sendRaw(address, frame(Buffer.from('{"protocol":"streambus-raft"}')))).toBe('')
  expect(await sendRaw(address, huge)).toBe('')
  expect(await sendRaw(address, Buffer.concat([handshake, huge]))).toContain('"refusal":null')
  expect(await sendRaw(address, Buffer.concat([handshake, frame(Buffer.from('rubbish'))]))).toContain('"refusal":null')
  const old = frame(Buffer.from(JSON.stringify({ ...hello, version: 99 })))
  expect(await sendRaw(address, old)).toContain('another version')
  expect(events.filter(what => what.includes('heartbeat'))).toEqual([])
})

test('a node without an address is tolerated, and gets responses once it has one', async () => {
  const b = await start('b')
  const a = newTransport('a')
  a.transport.setMembers([{ id: 'b', address: b.address }])
  await expect.poll(() => a.events).toEqual(['b connected'])
  a.transport.send(heartbeat('a', 'b'))
  await expect.poll(() => b.events).toEqual(['a heartbeat'])
  await a.transport.listen('127.0.0.1:0')
  await expect.poll(() => b.events).toContain('a connected')
})

test('keepalives need a timer only while a peer is connected', async () => {
  const clock = new ManualClock()
  const a = await start('a', { clock })
  expect(clock.timerCount).toBe(0)
  const keepalives: string[] = []
  const b = await start('b', { alive: id => void keepalives.push(id) })
  b.transport.setMembers([{ id: 'a', address: a.address }])
  await expect.poll(() => b.events).toEqual(['a connected'])
  clock.advance(500)
  await expect.poll(() => keepalives.length).toBeGreaterThan(0)
  b.transport.close()
  const timersLeft = (): number => {
    clock.advance(250)
    return clock.timerCount
  }
  await expect.poll(timersLeft).toBe(0)
})
