// A reverse proxy that behaves as nginx does by default: it buffers responses and limits the request line.
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'

const REQUEST_LINE_MAX = 8 * 1024

export interface Proxy {
  /** The proxy's URL, including the path prefix but no trailing slash. */
  readonly url: string
  /** The paths of the requests outside the prefix. */
  readonly strays: readonly string[]
  /** Closes the open connections, and sends further requests to another admin port. */
  switchTo(upstream: string): void
  close(): void
}

export async function startProxy(firstUpstream: string, prefix = '/tools/streambus'): Promise<Proxy> {
  const strays: string[] = []
  let upstream = firstUpstream
  const server = createServer((incoming, outgoing) => {
    const { url = '', method, headers } = incoming
    if (!url.startsWith(`${prefix}/`)) strays.push(url)
    if (!url.startsWith(`${prefix}/`) || url.length > REQUEST_LINE_MAX) return void outgoing.writeHead(400).end()
    const forwarded = request(`${upstream}${url.slice(prefix.length)}`, { method, headers, agent: false }, response => {
      outgoing.writeHead(response.statusCode ?? 502, response.headers)
      response.on('error', () => outgoing.destroy())
      if (response.headers['x-accel-buffering'] === 'no') return void response.pipe(outgoing)
      const chunks: Buffer[] = []
      response.on('data', chunk => chunks.push(chunk)).on('end', () => outgoing.end(Buffer.concat(chunks)))
    })
    forwarded.on('error', () => (outgoing.headersSent ? outgoing.destroy() : outgoing.writeHead(502).end()))
    outgoing.on('close', () => forwarded.destroy())
    incoming.pipe(forwarded)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`,
    strays,
    switchTo(next) {
      upstream = next
      server.closeAllConnections()
    },
    close() {
      server.close().closeAllConnections()
    }
  }
}
