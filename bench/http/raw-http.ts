// HTTP/1.1 on plain sockets, which costs the load generator far less CPU time than `node:http` would.
import net from 'node:net'
import { TOPIC } from './servers.ts'

/** All sockets read into this buffer, and their handlers copy what they keep. */
const READ_BUFFER = Buffer.alloc(64 * 1024)

export const STREAM_REQUEST = `GET /topics/${TOPIC}?from=latest HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: text/event-stream\r\n\r\n`

/** `body` must be ASCII. */
export function postRequest(body: string, idempotencyKey: string | null = null): string {
  const keyHeader = idempotencyKey === null ? '' : `Idempotency-Key: ${idempotencyKey}\r\n`
  const headers = `Host: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n${keyHeader}`
  return `POST /topics/${TOPIC} HTTP/1.1\r\n${headers}\r\n${body}`
}

/** A JSON string of exactly `bytes` bytes, which begins with `text`. */
export function bodyOf(text: string, bytes: number): string {
  return `"${text.padEnd(bytes - 2, '.')}"`
}

export function isOk(response: string): boolean {
  return response.startsWith('HTTP/1.1 200 ')
}

/** Calls `onFailure` when the connection fails or the server ends it. */
export function connect(port: number, onText: (text: string) => void, onFailure: (error: Error) => void): net.Socket {
  const callback = (bytes: number): boolean => {
    onText(READ_BUFFER.toString('latin1', 0, bytes))
    return true
  }
  return net
    .connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: READ_BUFFER, callback } })
    .on('error', onFailure)
    .on('end', () => onFailure(new Error('the server has closed a connection')))
}

/** Sends requests on one keep-alive connection, each after the previous response, until `next` returns null. */
export function postEach(port: number, next: () => string | null): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  let response = ''
  const send = (): void => {
    const request = next()
    response = ''
    if (request === null) resolve()
    else socket.write(request, 'latin1')
  }
  const onText = (text: string): void => {
    response += text
    // The response body of both servers is one line of JSON.
    if (!response.endsWith('}\n')) return
    if (isOk(response)) send()
    else reject(new Error(`a POST has failed:\n${response}`))
  }
  const socket = connect(port, onText, reject)
  send()
  return promise.finally(() => socket.destroy())
}
