import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, test } from 'vitest'
import { AdminProxy } from './admin-proxy.ts'

test('requests are forwarded one at a time, and counted at the next; on hold, the last page is repeated', async () => {
  const seenRequests: string[] = []
  let inFlight = 0
  const server = http.createServer((request, response) => {
    seenRequests.push(request.url ?? '')
    const [count, page] = [++inFlight, String(seenRequests.length)]
    setImmediate(() => {
      inFlight--
      response.writeHead(count === 1 ? 200 : 503, { 'content-type': 'text/plain' }).end(page)
    })
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const proxy = await AdminProxy.start(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  const get = async (path: string): Promise<string> => (await fetch(proxy.url + path)).text()
  try {
    expect((await Promise.all([get('/metrics'), get('/metrics'), get('/metrics')])).toSorted()).toEqual(['1', '2', '3'])
    await proxy.hold()
    expect(await get('/metrics')).toBe('3')
    expect(proxy.requests.of('GET', '/metrics', '200')).toBe(2)
    proxy.release()
    expect(await get('/ready')).toBe('4')
    expect(proxy.requests.of('GET', '/metrics', '200')).toBe(3)
    expect(proxy.requests.total).toBe(3)
  } finally {
    await proxy.close()
    server.closeAllConnections()
    server.close()
  }
})
