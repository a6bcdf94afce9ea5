// A proxy in front of the broker's admin port that counts requests and can freeze the metrics page.
import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { Counts } from './counts.ts'

interface Page {
  readonly status: number
  readonly headers: http.IncomingHttpHeaders
  readonly body: Buffer
}

/**
 * Forwards one request at a time. All admin requests must go through this proxy. After `hold`, it serves the last page
 * again, so that metrics which change with every scrape can be compared.
 */
export class AdminProxy {
  /** The requests completed before the last forwarded one, by method, path and status. */
  readonly requests = new Counts()
  readonly url: string
  readonly #target: string
  readonly #server: http.Server
  #queueTail: Promise<void> = Promise.resolve()
  #previous: readonly string[] | null = null
  #lastPage: Page | null = null
  #isHolding = false

  private constructor(target: string, server: http.Server) {
    this.#target = target
    this.#server = server
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    server.on('request', (request, response) => {
      this.#queueTail = this.#queueTail.then(() => this.#serve(request, response))
    })
  }

  /** Listens on a free port of the loopback interface. `target`: 'http://host:port' of the admin port. */
  static async start(target: string): Promise<AdminProxy> {
    const server = http.createServer()
    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return new AdminProxy(target, server)
  }

  /** Stops forwarding until `release`. Resolves when no request to the broker is in flight. */
  async hold(): Promise<void> {
    this.#isHolding = true
    await this.#queueTail
  }

  release(): void {
    this.#isHolding = false
  }

  async close(): Promise<void> {
    const closed = once(this.#server, 'close')
    this.#server.close()
    this.#server.closeAllConnections()
    await closed
  }

  /** Never rejects. If forwarding fails, the client gets status 502. */
  async #serve(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    try {
      const page = this.#isHolding && this.#lastPage !== null ? this.#lastPage : await this.#forward(request)
      response.writeHead(page.status, { 'content-type': page.headers['content-type'], ...encodingOf(page) })
      response.end(page.body)
    } catch (error) {
      response.writeHead(502).end(String(error))
    }
  }

  async #forward({ method = '', url = '', headers }: http.IncomingMessage): Promise<Page> {
    if (this.#previous !== null) this.requests.add(1, ...this.#previous)
    this.#previous = null
    const page = await fetchRaw(`${this.#target}${url}`, method, headers)
    this.#previous = [method, url, String(page.status)]
    this.#lastPage = page
    return page
  }
}

function encodingOf({ headers }: Page): http.OutgoingHttpHeaders {
  const encoding = headers['content-encoding']
  return encoding === undefined ? {} : { 'content-encoding': encoding }
}

/** Does not decompress the body. */
async function fetchRaw(url: string, method: string, headers: http.IncomingHttpHeaders): Promise<Page> {
  const request = http.request(url, { method, headers })
  request.end()
  const [response] = (await once(request, 'response')) as [http.IncomingMessage]
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk as Buffer)
  return { status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(chunks) }
}
