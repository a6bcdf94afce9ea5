// The part of the test load that sends malformed requests and breaks connections.
import { once } from 'node:events'
import net from 'node:net'
import type { LoadStage } from './load-stage.ts'

/** Malformed or unsupported requests. The broker closes the connection, and counts it by reason. */
const INVALID_REQUESTS: Readonly<Record<string, Buffer>> = {
  'an API that nobody knows': Buffer.from('0000000a7fff000000000001ffff', 'hex'),
  'a version of Produce that is refused': Buffer.from('0000000a0000000200000001ffff', 'hex'),
  'a header that breaks off': Buffer.from('000000060003000c0000', 'hex'),
  'a body that breaks off': Buffer.from('0000000c00030001000000010000ffff', 'hex'),
  'a length of 2 GiB': Buffer.from('7fffffff', 'hex'),
  'a length below nothing': Buffer.from('ffffffff', 'hex'),
  'a request for a web page': Buffer.from('GET / HTTP/1.1\r\n\r\n')
}
/** ApiVersions, from a client newer than any broker. */
const NEWER_CLIENT = Buffer.from('0000000b0012006300000007000000', 'hex')
const API_VERSIONS = Buffer.from('0000000a0012000000000001ffff', 'hex')
/** ApiVersions with three trailing bytes. Only some versions of librdkafka send any, so the load has its own. */
const TRAILING_BYTES = Buffer.from('0000000d0012000000000001ffff000000', 'hex')

export async function withHostileConnections(stage: LoadStage): Promise<void> {
  stage.say('connections that speak something else, or vanish')
  for (const [what, bytes] of Object.entries(INVALID_REQUESTS)) {
    const socket = await connect(stage)
    const closed = once(socket, 'close')
    socket.resume().write(bytes)
    const late = setTimeout(() => socket.destroy(new Error(`the broker kept a connection with ${what}`)), 5_000)
    await closed
    clearTimeout(late)
  }
  await sendAndClose(stage, NEWER_CLIENT, socket => socket.end())
  await sendAndClose(stage, TRAILING_BYTES, socket => socket.end())
  await sendAndClose(stage, API_VERSIONS, socket => socket.resetAndDestroy())
  const silent = await connect(stage)
  silent.end()
  await once(silent.resume(), 'close')
}

async function connect({ proxy }: LoadStage): Promise<net.Socket> {
  const socket = net.connect(proxy.port, '127.0.0.1')
  await once(socket, 'connect')
  return socket
}

/** Waits for the response, and then closes the socket with `leave`. */
async function sendAndClose(stage: LoadStage, request: Buffer, leave: (socket: net.Socket) => void): Promise<void> {
  const socket = await connect(stage)
  socket.write(request)
  await once(socket, 'data')
  const closed = once(socket, 'close')
  leave(socket)
  await closed
}
