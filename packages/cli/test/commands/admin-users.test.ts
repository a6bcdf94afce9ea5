import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

const TOKEN = 'admin-token-0123456789'
let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({
    memory: true,
    config: { 'admin.users': 'ann:read,bob:operate,eve:admin', 'admin.tokens': TOKEN }
  })
  for (const name of ['ann', 'bob', 'eve', 'joe']) {
    const added = await run(['-b', broker.bootstrap, 'user', 'add', name], {
      stdin: Buffer.from(`secret of ${name}\n`)
    })
    expect(added).toMatchObject({ exitCode: 0 })
  }
}, 120_000)
afterAll(() => broker.stop())

const basic = (name: string, password = `secret of ${name}`): string =>
  `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`

async function status(path: string, authorization: string | null, init: RequestInit = {}): Promise<number> {
  const headers = { 'content-type': 'application/json', ...(authorization === null ? {} : { authorization }) }
  const response = await fetch(`${broker.adminUrl}${path}`, { ...init, headers })
  await response.arrayBuffer()
  return response.status
}

test('each role allows its routes, a token allows all, and probes need neither', async () => {
  const level = { method: 'PUT', body: '{"level":"info"}' }
  const seen: Record<string, number[]> = {}
  const callers = { nobody: null, ann: basic('ann'), bob: basic('bob'), eve: basic('eve'), token: `Bearer ${TOKEN}` }
  for (const [name, authorization] of Object.entries(callers)) {
    seen[name] = [
      await status('/health/live', authorization),
      await status('/metrics', authorization),
      await status('/api/v1/topics', authorization),
      await status('/api/v1/log-level', authorization, level),
      await status('/api/v1/monitoring/metrics', authorization)
    ]
  }
  expect(seen).toEqual({
    nobody: [200, 200, 401, 401, 401],
    ann: [200, 200, 200, 403, 403],
    bob: [200, 200, 200, 200, 403],
    eve: [200, 200, 200, 200, 200],
    token: [200, 200, 200, 200, 200]
  })
  // A user of the broker without a role.
  expect(await status('/api/v1/topics', basic('joe'))).toBe(401)
})

test('an address is throttled after ten failed logins, even with the right password', async () => {
  const codes: number[] = []
  for (let i = 0; i < 12; i++) codes.push(await status('/api/v1/topics', basic('joe', `guess ${i}`)))
  expect(codes.at(-1)).toBe(429)
  expect(await status('/api/v1/topics', basic('eve', 'secret of eve '))).toBe(429)
  expect(await status('/api/v1/topics', `Bearer ${TOKEN}`)).toBe(200)
})
