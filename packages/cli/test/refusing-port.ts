// Reserves a port that refuses connections for as long as the test process lives.
import net from 'node:net'
import type { Address } from '@streambus/wire-client'

let held: Promise<Address> | null = null

/** The local port of a loopback connection: no other process can bind it, and nothing listens on it. */
export function refusingPort(): Promise<Address> {
  held ??= reservePort()
  return held
}

async function reservePort(): Promise<Address> {
  const server = net.createServer(socket => void socket.unref())
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  const socket = net.connect({ host: '127.0.0.1', port: (server.address() as net.AddressInfo).port })
  await new Promise<void>(resolve => void socket.once('connect', resolve))
  socket.unref()
  server.unref()
  return { host: '127.0.0.1', port: socket.localPort as number }
}
