// The admin port within the memory that all ports share.
import net from 'node:net'
import { createClientBudget } from '@streambus/base/budget'
import { expect, onTestFinished, test } from 'vitest'
import { failure, json } from '../../src/http/route.ts'
import { startServer } from './running-server.ts'

async function start(responseText = '') {
  const clientBudget = createClientBudget({ requestBytes: 300_000, responseBytes: 300_000 })
  const api = {
    bodyBytesMax: 1_000_000,
    owns: (path: string) => path === '/api',
    handle: async () => json(200, responseText),
    errorResponse: (status: number, message: string) => failure(status, 'error', message)
  }
  const running = await startServer([], [], undefined, { clientBudget, mounted: [api] })
  onTestFinished(() => running.server.stop(0))
  return { ...running, ...clientBudget }
}

test('only a large body needs room in the request memory', async () => {
  const { url, requests } = await start()
  const headers = { 'Content-Type': 'application/json' }
  const statusOf = async (bytes: number) =>
    (await fetch(`${url}/api`, { method: 'POST', headers, body: ' '.repeat(bytes) })).status
  expect([await statusOf(100_000), requests.usedBytes]).toEqual([200, 0])
  requests.take(300_000)
  expect([await statusOf(70_000), await statusOf(60_000), requests.usedBytes]).toEqual([503, 200, 300_000])
})

test('an unread response counts towards the response memory until its client is disconnected', async () => {
  const { port, responses, clock } = await start('x'.repeat(15_000_000))
  const socket = net.connect(port, '127.0.0.1').on('error', () => {})
  onTestFinished(() => void socket.destroy())
  socket.write('GET /api HTTP/1.1\r\nHost: localhost\r\n\r\n')
  await expect.poll(() => responses.isExceeded).toBe(true)
  responses.evictBlocked(clock.monotonicMs() + 1000)
  expect(responses.usedBytes).toBe(0)
})
