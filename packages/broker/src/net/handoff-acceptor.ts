// Adopts connections that another port has accepted and already read from; their further input is copied.
import type net from 'node:net'
import type { ReadInto } from '@streambus/base'
import type { Door, Visitor } from './acceptor.ts'

export const givenDoor: Door = {
  open(given: net.Socket, read: ReadInto, visitor: Visitor): net.Socket {
    given.on('data', (chunk: Buffer) => {
      for (let at = 0; at < chunk.length; ) {
        const target = read.buffer()
        const count = Math.min(target.length, chunk.length - at)
        target.set(chunk.subarray(at, at + count))
        at += count
        if (!read.callback(count)) given.pause()
      }
    })
    visitor.entered(null)
    return given
  }
}
