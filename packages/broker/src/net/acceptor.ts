// Takes over accepted sockets, so that they read into the broker's own buffers.
import net from 'node:net'
import type { ReadInto } from '@streambus/base'

/** Receives the result of the handshake. It is not called if the connection closes first. */
export interface HandshakeListener {
  /** `principal` comes from the client certificate, and is null without one. */
  accepted(principal: string | null): void
  rejected(reason: string): void
}

/** The step between accepting a socket and its first request, such as a TLS handshake. */
export interface Acceptor {
  /** Takes over the accepted socket. What the peer sends is decrypted; what is written to the result is encrypted. */
  open(tcpSocket: net.Socket, read: ReadInto, listener: HandshakeListener): net.Socket
}

/**
 * Builds a new socket around the accepted handle, because Node supports `onread` (reads into the caller's buffer) only
 * as a constructor option. The `handle` option, which net.Server also uses, is undocumented, so a test covers it.
 */
export function adopt(tcpSocket: net.Socket, onread: ReadInto): net.Socket {
  const handle = takeHandle(tcpSocket)
  if (handle === null) return tcpSocket
  return new net.Socket({ handle, onread, allowHalfOpen: true } as unknown as net.SocketConstructorOpts)
}

/**
 * Makes an open plaintext socket read into `target`. Other sockets, such as TLS, are returned unchanged. They keep
 * emitting 'data' events, possibly several before an awaiting caller resumes.
 */
export function readInto(socket: net.Socket, target: ReadInto): net.Socket {
  if (socket.constructor !== net.Socket) return socket
  return adopt(socket, { buffer: () => target.buffer(), callback: count => target.callback(count) })
}

/** Like `readInto`, but copies the 'data' events of other sockets. `target` must process its bytes synchronously. */
export function readAllInto(socket: net.Socket, target: ReadInto): net.Socket {
  return socket.constructor === net.Socket ? readInto(socket, target) : copyInto(socket, target)
}

function copyInto(socket: net.Socket, read: ReadInto): net.Socket {
  return socket.on('data', (chunk: Buffer) => {
    // A reader that has rejected its input destroys the socket, and frees no more buffer space.
    for (let position = 0; position < chunk.length && !socket.destroyed;) {
      const target = read.buffer()
      const count = Math.min(target.length, chunk.length - position)
      target.set(chunk.subarray(position, position + count))
      position += count
      if (!read.callback(count)) socket.pause()
    }
  })
}

/** Detaches the handle and destroys the socket object, leaving the connection open. Null if it was already closed. */
export function takeHandle(tcpSocket: net.Socket): object | null {
  const internals = tcpSocket as unknown as { _handle: object | null }
  const handle = internals._handle
  internals._handle = null
  tcpSocket.destroy()
  return handle
}

/**
 * Takes over connections that another listener has accepted and already read from. Their further input arrives in
 * 'data' events, and is copied into the broker's read buffers.
 */
export const handoffAcceptor: Acceptor = {
  open(socket: net.Socket, read: ReadInto, listener: HandshakeListener): net.Socket {
    copyInto(socket, read)
    listener.accepted(null)
    return socket
  }
}
