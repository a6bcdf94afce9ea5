// The status of a subject's page.
import { expect, test } from 'vitest'
import { ConsoleApi, type ConsoleSources } from '../src/console-api.ts'
import type { ConsoleRequest } from '../src/http.ts'

test.each([
  [undefined, 404, 'Not found'],
  ['_schemas has no leader', 503, '_schemas has no leader']
])('a subject that the registry does not list, with the problem %s', async (problem, status, message) => {
  const catalogue = async () => ({ problem, subjects: [], versions: () => [] })
  const api = new ConsoleApi({ facts: { status: () => 'running' }, logs: {}, catalogue } as unknown as ConsoleSources)
  const request = { method: 'GET', path: '/console/api/subject', query: new URLSearchParams({ name: 'orders-value' }) }
  expect(await api.handle(request as ConsoleRequest)).toMatchObject({ status, text: expect.stringContaining(message) })
})
