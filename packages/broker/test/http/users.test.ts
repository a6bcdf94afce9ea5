import type { IncomingMessage } from 'node:http'
import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { AdminUsers } from '../../src/http/users.ts'

function request(password: string): IncomingMessage {
  const authorization = `Basic ${Buffer.from(`ada:${password}`).toString('base64')}`
  return { headers: { authorization }, socket: { remoteAddress: '10.0.0.9' } } as unknown as IncomingMessage
}

test('concurrent password guesses have the same limit as sequential ones', async () => {
  const users = new AdminUsers({
    roles: new Map([['ada', 'admin']]),
    check: async (_user, password) => password === 'right',
    isMetricsOpen: false,
    clock: new ManualClock()
  })
  const wrong = Array.from({ length: 30 }, (_, i) => request(`wrong ${i}`))
  const logins = await Promise.all([...wrong, request('right')].map(each => users.authenticate(each)))
  const responses = logins.map(({ result }) => (typeof result === 'string' ? result : result.status))
  expect(responses).toEqual([...Array(10).fill(401), ...Array(21).fill(429)])
})
