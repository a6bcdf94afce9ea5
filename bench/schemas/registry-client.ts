// A low-overhead schema registry client that uses keep-alive connections.
import http from 'node:http'

export class RegistryClient {
  readonly #url: string
  readonly #agent: http.Agent

  constructor(url: string, connections: number) {
    this.#url = url
    this.#agent = new http.Agent({ keepAlive: true, maxSockets: connections })
  }

  /** Sends a GET, or a POST if there is a body. Rejects on a connection error or an error status. */
  ask(path: string, body?: object): Promise<string> {
    const text = body === undefined ? '' : JSON.stringify(body)
    const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) }
    return new Promise((resolve, reject) => {
      const method = body === undefined ? 'GET' : 'POST'
      const request = http.request(`${this.#url}${path}`, { agent: this.#agent, method, headers }, response => {
        const chunks: Buffer[] = []
        response.on('data', (chunk: Buffer) => chunks.push(chunk))
        response.once('error', reject)
        response.once('end', () => {
          const responseBody = Buffer.concat(chunks).toString()
          if (response.statusCode === 200) resolve(responseBody)
          else reject(new Error(`${path}: ${response.statusCode} ${responseBody}`))
        })
      })
      request.once('error', reject)
      request.end(text)
    })
  }

  close(): void {
    this.#agent.destroy()
  }
}
