// Checks that the limits in OPERATIONS.md are the defaults of their settings.
import { readFileSync } from 'node:fs'
import { loadConfig } from '@streambus/broker/config'
import { expect, test } from 'vitest'

test('each limit with a setting states its default', async () => {
  const page = readFileSync(new URL('../../../docs/OPERATIONS.md', import.meta.url), 'utf8')
  const section = page.split(/^## /m).find(text => text.startsWith('Limits\n')) ?? ''
  const rows = [...section.matchAll(/^\|[^|]+\| (\d[\d,]*)[^|]*\| `([\w.]+)`/gm)]
  const stated = rows
    .filter(([, , setting]) => setting !== 'auto.create.topics.enable')
    .map(([, value = '', setting]) => [setting, Number(value.replaceAll(',', ''))])
  expect(stated.length).toBeGreaterThan(10)
  expect((await loadConfig({ flags: {} })).values).toMatchObject(Object.fromEntries(stated))
})
