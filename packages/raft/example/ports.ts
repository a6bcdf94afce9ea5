// Finds ports for processes that are killed and started again.
import { once } from 'node:events'
import net from 'node:net'

/** Below the ephemeral range, so that an outbound connection cannot take the port of a stopped process. */
const PORTS = { from: 20_000, count: 12_000 }

async function isFree(port: number): Promise<boolean> {
  const server = net.createServer().listen(port, '127.0.0.1')
  const isListening = await once(server, 'listening').then(
    () => true,
    () => false
  )
  if (isListening) await new Promise(resolve => server.close(resolve))
  return isListening
}

/** Ports that are free now. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) {
    const port = PORTS.from + Math.floor(Math.random() * PORTS.count)
    if (await isFree(port)) ports.add(port)
  }
  return [...ports]
}
