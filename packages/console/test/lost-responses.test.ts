// When the response to a change is lost, the page says that the change may have been applied.
import { startBroker, type TestBroker } from '@streambus/testkit'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findChromium, openBrowser } from '../../../tools/chromium.ts'

const chromium = findChromium()

describe.skipIf(chromium === null)('behind a proxy that times out (needs Chromium)', () => {
  let broker: TestBroker
  let browser: Browser
  let page: Page

  beforeAll(async () => {
    broker = await startBroker({ memory: true, topics: ['orders'] })
    browser = await openBrowser(chromium ?? '')
    page = await browser.newPage()
    page.setDefaultTimeout(60_000)
    await page.route(/\/api\/(records|admin\/apply)$/, route => route.fulfill({ status: 504, body: 'Gateway Timeout' }))
  })

  afterAll(async () => {
    await browser.close()
    await broker.stop()
  })

  const click = (name: string): Promise<void> => page.getByRole('button', { name, exact: true }).last().click()
  const errorText = (): Promise<string | null> => page.locator('.refusal').textContent()

  test('a produced record', async () => {
    await page.goto(`${broker.adminUrl}/#/topics/orders/write`)
    await click('Write the record')
    expect(await errorText()).toContain('may have been applied')
  })

  test('an admin task', async () => {
    await page.goto(`${broker.adminUrl}/#/topics`)
    await click('Create topic')
    await page.getByRole('dialog').getByRole('textbox').first().fill('refunds')
    await click('Preview')
    await page.getByRole('region', { name: 'Preview' }).waitFor()
    await page.getByRole('dialog').locator('button.main').click()
    expect(await errorText()).toContain('may have been applied')
  })
})
