// HTTP clients for the gateway's tests: single requests, and a reader of event streams.
import http from 'node:http'
import { PassThrough, Readable } from 'node:stream'
import { nodeClock } from '@streambus/base/node'
import { runCli, Sink } from '@streambus/cli'
import { expect } from 'vitest'
import { readBuffered } from '../../../tools/read-buffered.ts'

export const GATEWAY = { 'http.listener': '127.0.0.1:0' }
export const NDJSON = { 'Content-Type': 'application/x-ndjson' }
export const v2 = (format: string) => ({ 'Content-Type': `application/vnd.kafka.${format}.v2+json` })

type Headers = Record<string, string>
export type Json = ReturnType<typeof JSON.parse>

export function open(method: string, url: string, headers: Headers = {}, body?: string | Buffer) {
  return new Promise<http.IncomingMessage>((resolve, reject) => {
    http.request(url, { method, headers, agent: false }, resolve).on('error', reject).end(body)
  })
}

export async function send(...args: Parameters<typeof open>) {
  const response = await open(...args)
  const text = Buffer.concat(await response.toArray()).toString()
  return { status: response.statusCode, headers: response.headers, body: text === '' ? null : JSON.parse(text) }
}

export const get = (url: string, headers: Headers = {}) => send('GET', url, headers)
export const post = (url: string, body: string | Buffer = '', headers: Headers = {}) => send('POST', url, headers, body)
export const valuesOf = ({ body }: { body: Json }) => body.records.map(({ value }: Json) => value)

/** Collects the events of one connection. */
export async function stream(url: string, headers: Headers = {}) {
  const response = await open('GET', url, { Accept: 'text/event-stream', ...headers })
  const events: { id?: string; event: string; data: Json }[] = []
  let rest = ''
  response.setEncoding('utf8').on('data', text => {
    const blocks = (rest + text).split('\n\n')
    rest = blocks.pop() ?? ''
    for (const block of blocks) {
      const fields = Object.fromEntries(block.split(/\r\n?|\n/).map(line => line.split(/: (.*)/s).slice(0, 2)))
      if (fields.data !== undefined) events.push({ event: 'message', ...fields, data: JSON.parse(fields.data) })
    }
  })
  const records = () => events.filter(({ event }) => event === 'message').map(({ data }) => data)
  const values = () => records().map(({ value }) => value)
  return {
    response,
    events,
    records,
    values,
    lastId: () => events.findLast(({ id }) => id !== undefined)?.id ?? '',
    until: (count: number) => expect.poll(() => values().length, { interval: 10 }).toBeGreaterThanOrEqual(count),
    ended: new Promise(resolve => response.on('error', () => {}).on('close', resolve)),
    close: () => response.destroy()
  }
}

/** Runs a `streambus` command, which must succeed. */
export async function cli(bootstrap: string, line: string) {
  const output = new PassThrough({ highWaterMark: 1 << 20 })
  const streams = { stdin: Readable.from([]), stdout: new Sink(output), stderr: new Sink(output) }
  const io = { ...streams, env: {}, clock: nodeClock, onInterrupt: () => () => {} }
  const exitCode = await runCli(['-b', bootstrap, ...line.split(' ')], io)
  const text = String(readBuffered(output))
  expect(exitCode, text).toBe(0)
  return text
}
