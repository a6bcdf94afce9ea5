// Performs the handshake with an address, to identify its node or to open a connection for the host program.
import { FrameReader, frame } from './frames.ts'
import { HELLO_BYTES_MAX, type Hello, readWelcome, type Welcome, WIRE_VERSION } from './handshake.ts'
import { SILENCE_MS_MAX } from './link.ts'
import type { Socket, Sockets } from './sockets.ts'

/** Performs the handshake and closes the connection. Rejects if the peer is unreachable or rejects the handshake. */
export async function meet(address: string, hello: Hello, sockets: Pick<Sockets, 'dial'>): Promise<Welcome> {
  const { socket, welcome } = await greet(address, hello, sockets)
  socket.destroy()
  return welcome
}

/** Performs an anonymous handshake, for a node without a cluster id. `greeting` has the response to `question`. */
export function whoIsAt(address: string, sockets: Pick<Sockets, 'dial'>, question = ''): Promise<Welcome> {
  const nobody = { cluster: '', from: '', address: '', to: null, question }
  return meet(address, { protocol: 'streambus-raft', version: WIRE_VERSION, ...nobody }, sockets)
}

/** Connects and performs the handshake. The caller must attach its listeners to the socket immediately. */
export function greet(
  address: string,
  hello: Hello,
  sockets: Pick<Sockets, 'dial'>
): Promise<{ readonly socket: Socket; readonly welcome: Welcome }> {
  return new Promise((resolve, reject) => {
    const socket = sockets.dial(address)
    const reader = new FrameReader(HELLO_BYTES_MAX)
    const fail = (error: Error): void => {
      socket.destroy()
      reject(new Error(`${address}: ${error.message}`, { cause: error }))
    }
    const closed = (): void => fail(new Error('the connection was closed'))
    const silent = (): void => fail(new Error('no response'))
    const received = (chunk: Buffer): void => {
      try {
        reader.push(chunk)
        const body = reader.next()
        const welcome = body === null ? null : readWelcome(body)
        if (body !== null && welcome === null) fail(new Error('the peer is not a cluster node'))
        if (welcome === null) return
        if (welcome.refusal !== null) return fail(new Error(`it belongs to ${welcome.refusal}`))
        socket.off('data', received).off('close', closed).off('error', fail).off('timeout', silent).setTimeout(0)
        resolve({ socket, welcome })
      } catch (error) {
        fail(error as Error)
      }
    }
    socket.setTimeout(SILENCE_MS_MAX)
    socket.on('data', received).on('close', closed).on('error', fail).on('timeout', silent)
    socket.write(frame(Buffer.from(JSON.stringify(hello))))
  })
}
