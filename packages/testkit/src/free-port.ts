// Finds a port for a broker that has to keep it over restarts.
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'

/** Below the ephemeral ports, which the operating system gives to any new socket while the broker is not listening. */
const PORTS = { min: 10_000, max: 30_000 }
const ATTEMPTS_MAX = 200
/** More than the listeners of several clusters that start at once. */
const RECENT_MAX = 256
/** Recently returned ports, on which a broker may not be listening yet. */
const recent: number[] = []

/** A loopback port that was free a moment ago, as were the ports at the offsets in `beside`. */
export async function freePort(beside: readonly number[] = []): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const port = randomInt(PORTS.min, PORTS.max)
    const ports = [...new Set([0, ...beside])].map(distance => port + distance)
    if (ports.some(each => recent.includes(each))) continue
    recent.push(...ports)
    recent.splice(0, recent.length - RECENT_MAX)
    const failure = (await Promise.allSettled(ports.map(probe))).find(({ status }) => status === 'rejected')
    if (failure?.status !== 'rejected') return port
    if (attempt >= ATTEMPTS_MAX) throw failure.reason
  }
}

/** Rejects if the port is in use. */
async function probe(port: number): Promise<void> {
  const server = net.createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  server.close()
  await once(server, 'close')
}
