// Checks the settings reference against the settings that the broker accepts.
import fs from 'node:fs'
import path from 'node:path'
import { loadConfig } from '@streambus/broker/config'
import { expect, test } from 'vitest'
import { rowsBelow } from '../../../tests/delivery/docs/markdown.ts'
import { SETTINGS_PAGE, settingsPage } from '../../docs/settings-page.ts'

test('docs/SETTINGS.md is what the tables of settings say: npm run docs:settings', () => {
  const text = fs.readFileSync(path.join(import.meta.dirname, '../../..', SETTINGS_PAGE), 'utf8')
  expect(text === settingsPage(), `${SETTINGS_PAGE} is stale: npm run docs:settings`).toBe(true)
})

test('the page has every setting of a broker once, with a default that the broker takes', async () => {
  const rows = rowsBelow(settingsPage(), 'Setting').map(([name = '', , shown = '']) => [name.slice(1, -1), shown])
  const { values } = await loadConfig({})
  expect(rows.map(([name = '']) => name).sort()).toEqual(Object.keys(values).sort())
  const defaults = rows.flatMap(([name = '', shown = '']) => {
    const [, text] = /^`(.*?)`/.exec(shown) ?? []
    return text === undefined ? [] : [[name, text] as const]
  })
  expect(defaults.length).toBeGreaterThan(80)
  expect((await loadConfig({ flags: Object.fromEntries(defaults) })).values).toEqual(values)
})
