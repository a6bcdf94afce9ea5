// Checks whether the broker can connect to the address that it advertises to clients.
import net from 'node:net'
import type { Clock } from '@streambus/base'

const CONNECT_TIMEOUT_MS = 2_000

/**
 * Connects to an advertised address, and returns the error or null. A wrong advertised address is a common setup
 * mistake: the bootstrap connection works, and every later one fails.
 */
export function unreachableBecause(address: { host: string; port: number }, clock: Clock): Promise<string | null> {
  const { promise, resolve } = Promise.withResolvers<string | null>()
  const socket = net.connect(address)
  const timer = clock.after(CONNECT_TIMEOUT_MS, () => resolve(`no response within ${CONNECT_TIMEOUT_MS} ms`))
  socket.once('connect', () => resolve(null))
  socket.once('error', error => resolve((error as NodeJS.ErrnoException).code ?? error.message))
  return promise.finally(() => {
    timer.cancel()
    socket.destroy()
  })
}
