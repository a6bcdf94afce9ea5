// The console behind a buffering reverse proxy, under a sub-path.
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Proxy, startProxy } from './buffering-proxy.ts'

let broker: TestBroker
let proxy: Proxy

beforeAll(async () => {
  broker = await startBroker({ memory: true, topics: ['orders'] })
  proxy = await startProxy(broker.adminUrl)
})

afterAll(async () => {
  proxy.close()
  await broker.stop()
})

const post = (path: string, body: object): Promise<Response> =>
  fetch(`${proxy.url}/console/api/${path}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(body)
  })

test('every file of the page and every import is below the prefix', async () => {
  const page = await fetch(`${proxy.url}/console/index.html`, { headers: { Accept: 'text/html' } })
  expect(page.url).toBe(`${proxy.url}/`)
  const links = (await page.text()).matchAll(/(?:src|href)="([^"]+)"/g)
  const urls = new Set(Array.from(links, ([, link = '']) => new URL(link, page.url).href))
  for (const url of urls) {
    const response = await fetch(url)
    expect(response.status, url).toBe(200)
    const text = await response.text()
    expect(text, url).not.toMatch(/["'`(]\/console\//)
    for (const [, target = ''] of text.matchAll(/(?:\bfrom|\bimport)\s*\(?['"]([./][^'"]+)['"]/g))
      urls.add(new URL(target, url).href)
  }
  expect(urls.size).toBeGreaterThan(10)
  expect(proxy.strays).toEqual([])
})

test('a live tail is not buffered', async () => {
  const response = await fetch(`${proxy.url}/console/api/records?topic=orders&from=end&live=1`)
  await post('records', { topic: 'orders', value: 'through the proxy' })
  let text = ''
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    if (text.includes('through the proxy')) return
  }
  expect.fail(text)
})

test('a cursor that is too long for a URL is sent in the body', async () => {
  await post('records', { topic: 'orders', value: 'after the cursor' })
  const from = `cursor:${Array.from({ length: 5_000 }, (_, partition) => `${partition}=0`).join(',')}`
  expect(await (await post('search?topic=orders', { from })).text()).toContain('after the cursor')
})
