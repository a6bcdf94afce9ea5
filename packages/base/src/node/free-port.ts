// Finds a port for a broker that has to keep it over restarts.
import { randomInt } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'

/** This range is below the ephemeral ports, so that no new socket is assigned the port while its broker is down. */
const PORT_RANGE = { min: 10_000, max: 30_000 }
const ATTEMPTS_MAX = 200
/** The number of recent ports to avoid. It exceeds the listeners of several clusters that start at once. */
const RECENT_PORTS_MAX = 256
/** Recently returned ports, on which a broker may not be listening yet. */
const recentPorts: number[] = []

/** Returns a loopback port that is currently free. For each of `extraOffsets`, `port + offset` is free too. */
export async function freePort(extraOffsets: readonly number[] = []): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const port = randomInt(PORT_RANGE.min, PORT_RANGE.max)
    const ports = [...new Set([0, ...extraOffsets])].map(offset => port + offset)
    if (ports.some(candidate => recentPorts.includes(candidate))) continue
    recentPorts.push(...ports)
    recentPorts.splice(0, recentPorts.length - RECENT_PORTS_MAX)
    const failure = (await Promise.allSettled(ports.map(probe))).find(({ status }) => status === 'rejected')
    if (failure?.status !== 'rejected') return port
    if (attempt >= ATTEMPTS_MAX) throw failure.reason
  }
}

/** Returns a free port that is none of `configuredPorts`, which look free until their listeners have started. */
export async function freePortExcept(configuredPorts: readonly (number | null)[]): Promise<number> {
  for (;;) {
    const port = await freePort()
    if (!configuredPorts.includes(port)) return port
  }
}

export function isPortFree(port: number): Promise<boolean> {
  return probe(port).then(
    () => true,
    () => false
  )
}

/** Rejects if the port is in use. */
async function probe(port: number): Promise<void> {
  const server = net.createServer({ noDelay: true }).listen(port, '127.0.0.1')
  await once(server, 'listening')
  server.close()
  await once(server, 'close')
}
