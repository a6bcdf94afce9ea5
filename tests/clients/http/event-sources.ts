// Follows a topic in Chromium with the common EventSource polyfills, which must resume when they reconnect.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { eventually } from '../../../tools/wait.ts'
import { openPage, startSite } from './site.ts'
import { installFromNpm, type Stage, startBroker, startBrowser } from './stage.ts'

const TOPIC = 'live'
/** eventsource-polyfill reconnects after each 256 KiB. */
const PADDING = '.'.repeat(100_000)
const LIBRARIES = [
  { name: 'event-source-polyfill', version: '1.0.31', file: 'src/eventsource.js', global: 'EventSourcePolyfill' },
  { name: 'eventsource-polyfill', version: '0.9.6', file: 'dist/eventsource.js', global: 'EventSource' }
]

export async function eventSources(stage: Stage): Promise<void> {
  const packages = LIBRARIES.map(({ name, version }) => `${name}@${version}`)
  const home = await installFromNpm('event-sources', packages)
  const [origin, browser] = [await startSite(stage), await startBrowser(stage)]
  const broker = await startBroker(stage, { [TOPIC]: { partitions: 1 } }, { 'http.allowed.origins': origin })
  const url = `${broker.httpUrl}/topics/${TOPIC}`
  const pages = await Promise.all(
    LIBRARIES.map(async ({ name, file, global }) => {
      const page = await openPage(browser, origin)
      await page.evaluate('delete window.EventSource')
      await page.addScriptTag({ content: fs.readFileSync(path.join(home, 'node_modules', name, file), 'utf8') })
      const onMessage = 'event => values.push(JSON.parse(event.data).value.split(".")[0])'
      await page.evaluate(`values = []; void (new ${global}('${url}?from=earliest').onmessage = ${onMessage})`)
      return { name, page }
    })
  )
  const values: string[] = []
  const send = async (value: string, readers: typeof pages): Promise<void> => {
    values.push(value)
    assert.equal((await fetch(url, { method: 'POST', body: value + PADDING })).status, 200)
    for (const { name, page } of readers)
      await eventually(async () => assert.deepEqual([name, await page.evaluate('values')], [name, values]))
  }
  for (let count = 0; count < 8; count++) await send(`record ${count}`, pages)
  await broker.kill()
  await broker.start()
  // eventsource-polyfill stops for good when a connection fails.
  await send('after the restart', pages.slice(0, 1))
  console.log(`${packages.join(' and ')} have resumed without a gap or a duplicate`)
}
