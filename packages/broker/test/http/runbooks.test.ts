import fs from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { isOpenPath } from '../../src/http/users.ts'
import { type RunningServer, startServer } from './running-server.ts'

const FOLDER = new URL('../../../../docs/runbooks/', import.meta.url)
let admin: RunningServer

beforeAll(async () => {
  admin = await startServer()
})
afterAll(() => admin.server.stop(0))

test.each([
  ['/runbooks', 'README.md'],
  ['/runbooks/BrokerDown', 'BrokerDown.md'],
  ['/runbooks/BrokerDown.md', 'BrokerDown.md']
])('%s is the unchanged text of %s, also for a browser', async (path, file) => {
  const response = await fetch(admin.url + path, { headers: { Accept: 'text/html' } })
  expect(response.headers.get('content-type')).toBe('text/plain; charset=utf-8')
  expect(response.headers.get('x-content-type-options')).toBe('nosniff')
  expect(await response.text()).toBe(fs.readFileSync(new URL(file, FOLDER), 'utf8'))
})

test.each(['NoSuchAlert', '..%2FAPI', '..%2FAPI.md', 'BrokerDown%00', 'x'.repeat(300)])('%s is 404', async name => {
  expect((await fetch(`${admin.url}/runbooks/${name}`)).status).toBe(404)
})

test('runbooks need no login, even if metrics do', () => {
  expect(isOpenPath('/runbooks', false)).toBe(true)
  expect(isOpenPath('/runbooks/BrokerDown', false)).toBe(true)
  expect(isOpenPath('/runbooks-of-others', false)).toBe(false)
})
