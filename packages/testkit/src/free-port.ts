// Finds a port for a broker that has to keep it over restarts.
import { once } from 'node:events'
import net from 'node:net'

/** More than the listeners of several clusters that start at once. */
const RECENT_MAX = 256
/** Their brokers may not be listening yet, so the operating system can offer them again. */
const recent: number[] = []

/** A loopback port that was free a moment ago, as were the ports at the offsets in `beside`. */
export async function freePort(beside: readonly number[] = []): Promise<number> {
  for (;;) {
    const port = await opened(0)
    const others = await Promise.all(beside.map(distance => opened(port + distance).catch(() => 0)))
    const ports = [port, ...others]
    if (ports.some(each => each === 0 || recent.includes(each))) continue
    recent.push(...ports)
    recent.splice(0, recent.length - RECENT_MAX)
    return port
  }
}

/** Rejects when it is taken. */
async function opened(wanted: number): Promise<number> {
  const server = net.createServer().listen(wanted, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as net.AddressInfo
  server.close()
  await once(server, 'close')
  return port
}
