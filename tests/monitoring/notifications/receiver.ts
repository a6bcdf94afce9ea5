// A loopback server that stands in for Slack, PagerDuty, a webhook or a heartbeat service.
import { once } from 'node:events'
import http from 'node:http'
import https from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'

export interface Received {
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

export class Receiver {
  readonly requests: Received[] = []
  /** By the first segment of the path. The default is 200, and 0 hangs. */
  readonly statuses = new Map<string, number>()
  readonly server: http.Server

  private constructor(tls?: https.ServerOptions) {
    const listener = (request: http.IncomingMessage, response: http.ServerResponse): void =>
      void this.#respond(request, response).catch(() => response.destroy())
    this.server = tls === undefined ? http.createServer(listener) : https.createServer(tls, listener)
  }

  static async start(tls?: https.ServerOptions): Promise<Receiver> {
    const receiver = new Receiver(tls)
    await once(receiver.server.listen(0, '127.0.0.1'), 'listening')
    return receiver
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`
  }

  at(segment: string): Received[] {
    return this.requests.filter(({ url }) => url.split('/')[1] === segment)
  }

  close(): void {
    this.server.close()
    this.server.closeAllConnections()
  }

  async #respond(request: http.IncomingMessage, response: http.ServerResponse): Promise<void> {
    const { url = '', headers } = request
    this.requests.push({ url, headers: headers as Received['headers'], body: await text(request) })
    const status = this.statuses.get(url.split('/')[1] ?? '') ?? 200
    // Like many servers, it quotes the path in an error.
    if (status !== 0) response.writeHead(status, { location: '/elsewhere' }).end(url)
  }
}
