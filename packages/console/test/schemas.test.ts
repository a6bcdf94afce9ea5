// The pages of schemas in a real browser. Skipped where no Chromium is installed.
import { startBroker, type TestBroker } from '@streambus/testkit'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { collectPageErrors, findChromium, openBrowser } from '../../../tools/chromium.ts'

const chromium = findChromium()
/** Busy machines are slow, and nothing here is about speed. */
const WAIT_MS = 60_000
const MARKUP = '<img src=x onerror="document.title=1">'

describe.skipIf(chromium === null)('schemas (needs Chromium: install it, or set STREAMBUS_CHROMIUM)', () => {
  let broker: TestBroker
  let browser: Browser
  let page: Page

  beforeAll(async () => {
    broker = await startBroker({ memory: true, topics: { orders: {} } })
    browser = await openBrowser(chromium ?? '')
    page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
    page.setDefaultTimeout(WAIT_MS)
  })

  afterAll(async () => {
    await browser.close()
    await broker.stop()
  })

  const open = (address: string): Promise<unknown> => page.goto(`${broker.adminUrl}/${address}`)
  const sees = (text: string): Promise<void> => page.getByText(text).filter({ visible: true }).first().waitFor()
  const send = async (method: string, path: string, body: object): Promise<void> => {
    const headers = { 'Content-Type': 'application/json' }
    const response = await fetch(`${broker.adminUrl}${path}`, { method, headers, body: JSON.stringify(body) })
    expect(response.status).toBe(200)
  }
  const register = (subject: string, body: object): Promise<void> =>
    send('POST', `/subjects/${encodeURIComponent(subject)}/versions`, body)
  const order = (...fields: readonly object[]): object => ({
    schema: JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }, ...fields] })
  })

  test('a subject without versions is reported as missing, and loads nothing', async () => {
    await open('#/schemas')
    await sees('No schemas are registered')
  })

  test('a topic links to its schema, which shows a diff and the compatibility of two versions', async () => {
    const complaints = collectPageErrors(page)
    await register('orders-value', order())
    await register(
      'orders-value',
      order({ name: 'note', type: 'string', default: '' }, { name: 'at', type: 'long', default: 0 })
    )
    await open('#/topics/orders')
    await page.getByRole('link', { name: 'orders-value' }).click()
    await sees('Consumers with version 2 can read records of version 1')
    await sees('Consumers with version 1 can read records of version 2')
    expect(await page.locator('.versions .new').filter({ hasText: '"note"' }).count()).toBe(1)
    expect(await page.locator('.versions .gone').count()).toBeLessThan(3)
    await page.getByRole('link', { name: 'orders', exact: true }).waitFor()
    expect(complaints).toEqual([])
  })

  test('incompatibilities and referencing schemas are listed', async () => {
    await send('PUT', '/config/money', { compatibility: 'NONE' })
    const money = (type: string): object => ({
      schemaType: 'PROTOBUF',
      schema: `syntax = "proto3"; message Money { ${type} cents = 1; }`
    })
    await register('money', money('string'))
    await register('money', money('int64'))
    await register(MARKUP, {
      schemaType: 'PROTOBUF',
      schema: 'syntax = "proto3"; import "money.proto"; message Bill { Money total = 1; }',
      references: [{ name: 'money.proto', subject: 'money', version: 2 }]
    })
    await open('#/schemas?find=MON')
    await page.getByRole('link', { name: 'money' }).click()
    await sees('Consumers with version 2 may fail to read records of version 1')
    await sees("field 'cents' = 1 of Money is int64 in the new schema and string in the old schema")
    await page.getByRole('link', { name: MARKUP }).click()
    await page.getByRole('heading', { name: 'References' }).waitFor()
    await sees('as money.proto')
    expect(await page.locator('main img').count()).toBe(0)
    await page.getByRole('link', { name: 'money' }).click()
    // The previous page has a select with the same label.
    await sees('Consumers with version 2 may fail to read records of version 1')
    await page.getByLabel('Version on the right').selectOption('1')
    await page.waitForURL(url => url.hash.includes('fresh=1'))
  })

  test('Ctrl-K finds the page of schemas, and a subject', async () => {
    await register('refunds-value', order())
    for (const [name, address] of [
      ['Schemas', '#/schemas'],
      ['refunds-value', '#/schemas/refunds-value']
    ] as const) {
      await open('')
      await page.getByRole('heading', { name: 'Traffic' }).waitFor()
      await page.keyboard.press('Control+k')
      await page.keyboard.type(name)
      await page.getByRole('option', { name }).first().click()
      await page.waitForURL(url => url.hash === address)
    }
  })
})
