// Binds a port without serving it, to find out whether it is available.
import { once } from 'node:events'
import net from 'node:net'

/** An empty host is all interfaces. Resolves when the port is closed again. Rejects with the system's error. */
export async function tryBind({ host, port }: { readonly host: string; readonly port: number }): Promise<void> {
  const server = net.createServer(socket => socket.destroy())
  await once(server.listen({ host, port }), 'listening')
  await once(server.close(), 'close')
}
