import { once } from 'node:events'
import net from 'node:net'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { QUERY_PARAMETERS, ROUTES } from '../src/routes.ts'
import { GATEWAY, get, send, valuesOf } from './http.ts'

const CHUNKED = { 'Transfer-Encoding': 'chunked' }
const INVALID = { status: 400, body: { error: 'invalid_request' } }

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: GATEWAY, topics: ['t'] })
})
afterAll(() => broker?.stop())

describe.for(ROUTES)('$method $path', ({ method, path, parameters, hasBody }) => {
  const url = () => broker.httpUrl + path.replace('{topic}', 't').replace('{partition}', '0')
  const framings = (body: string) => [{ 'Content-Length': String(body.length) }, CHUNKED]

  test('rejects the parameters of other routes, and repeated ones', async () => {
    for (const [name, { schema }] of Object.entries(QUERY_PARAMETERS)) {
      const isOwn = parameters.some(each => each === name)
      if (isOwn && schema.type === 'array') continue
      const response = await send(method, `${url()}?${name}=1${isOwn ? `&${name}=2` : ''}`)
      expect(response, name).toMatchObject(INVALID)
      expect(response.body.message).toContain(isOwn ? 'repeated' : 'unknown')
    }
  })

  test('rejects a transfer coding that nothing would decode', async () => {
    expect(await send(method, url(), { 'Transfer-Encoding': 'gzip, chunked' }, 'x')).toMatchObject(INVALID)
    expect(valuesOf(await get(`${broker.httpUrl}/topics/t`))).toEqual([])
  })

  if (hasBody) return
  test.for(['{"key":"customer-4"}', 'key=a', 'x'.repeat(200_000)])('rejects body %#', async body => {
    for (const headers of framings(body)) {
      const response = await send(method, url(), { ...headers, Connection: 'keep-alive' }, body)
      expect(response).toMatchObject(INVALID)
      expect(response.body.message).toMatch(parameters.length === 0 ? /takes no body$/ : /takes no body.*key.*query/)
    }
  })

  test.for(['', '{}', 'null'])('accepts the empty body "%s"', async body => {
    for (const headers of framings(body)) expect((await send(method, url(), headers, body)).status).toBe(200)
  })
})

test('a GET that withholds its body does not hold its connection', async () => {
  const socket = net.connect(Number(new URL(broker.httpUrl).port), '127.0.0.1')
  socket.write('GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\n')
  expect(String((await once(socket, 'data'))[0])).toMatch(/^HTTP\/1.1 400/)
  socket.destroy()
})
