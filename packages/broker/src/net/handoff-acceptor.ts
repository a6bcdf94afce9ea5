// Adopts connections that another port has accepted and already read from; their further input is copied.
import type net from 'node:net'
import type { ReadInto } from '@streambus/base'
import type { Door, HandshakeListener } from './acceptor.ts'

/** Adopts connections that another port has accepted and already read from. Their further input is copied. */
export const givenDoor: Door = {
  open(socket: net.Socket, read: ReadInto, listener: HandshakeListener): net.Socket {
    socket.on('data', (chunk: Buffer) => {
      for (let at = 0; at < chunk.length; ) {
        const target = read.buffer()
        const count = Math.min(target.length, chunk.length - at)
        target.set(chunk.subarray(at, at + count))
        at += count
        if (!read.callback(count)) socket.pause()
      }
    })
    listener.entered(null)
    return socket
  }
}
