// Measures the console's page load times, a search through all records, and the broker's cost of a live tail.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, Page } from 'playwright-core'
import { openBrowser } from '../../tools/chromium.ts'
import { type Figures, record } from '../figures.ts'
import { runProduce } from '../load.ts'
import { cpuSeconds, descendantCpuSeconds } from '../overhead/cpu-time.ts'
import { type FillSizes, fill } from '../scrape/fill.ts'
import type { WatchedBroker } from '../scrape/watched-broker.ts'
import { createTopic } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { Ticker } from './ticker.ts'

export interface ConsoleSizes extends FillSizes {
  readonly records: number
  /** How long to measure CPU usage, once with and once without a live tail. */
  readonly liveMs: number
}

export const FULL: ConsoleSizes = { topics: 10_000, partitions: 1, groups: 100, records: 10_000_000, liveMs: 20_000 }
export const TINY: ConsoleSizes = { topics: 20, partitions: 1, groups: 2, records: 20_000, liveMs: 1_000 }

const EVENTS = 'events'
const PARTITIONS = 4
const RECORD_BYTES = 100
const LIVE_PER_SECOND = 1_000
const NEEDLE = 'a needle in the haystack'
const TIMEOUT_MS = 120_000

/** The pages to time. `seen` is a CSS selector that matches once the page has loaded its data. */
const PAGES: readonly (readonly [name: string, address: string, seen: string])[] = [
  // The baseline: the browser's own time for an almost empty page.
  ['(no page, one line)', 'health/live', 'body'],
  ['home', '', 'main .tiles'],
  ['topics', '#/topics', 'main tbody tr'],
  ['topics by size', '#/topics?sort=size', 'main tbody tr'],
  ['records of a topic', `#/topics/${EVENTS}`, 'main .records tbody tr'],
  ['groups', '#/groups', 'main tbody tr'],
  ['transactions', '#/transactions', 'main .empty'],
  ['cluster', '#/cluster', 'main tbody tr']
]

interface Subject {
  readonly broker: WatchedBroker
  /** The path of the Chromium executable. */
  readonly chromium: string
}

export async function measureConsole(
  { broker, chromium }: Subject,
  { sizes, repeats }: { readonly sizes: ConsoleSizes; readonly repeats: number },
  figures: Figures
): Promise<void> {
  const { address, adminAddress } = broker.process
  const url = `http://${adminAddress.host}:${adminAddress.port}/`
  process.stderr.write(`filling: ${sizes.topics} topics, ${sizes.records} records\n`)
  await fill(address, sizes)
  await createTopic(address, EVENTS, PARTITIONS)
  process.stderr.write('topics are there\n')
  await writeNeedle(url)
  await writeRecords(address, sizes.records)
  process.stderr.write('records are there\n')
  const browser = await openBrowser(chromium)
  try {
    for (let i = 0; i < repeats; i++) {
      for (const page of PAGES) await timePage({ broker, browser, url }, page, figures)
    }
    for (let i = 0; i < repeats; i++) await timeSearch(url, broker, figures)
    for (let i = 0; i < repeats; i++) await measureLiveTail({ broker, browser, url }, sizes.liveMs, figures)
  } finally {
    await browser.close()
  }
}

/** Writes the record to search for. It is the oldest record, so a newest-first search finds it last. */
async function writeNeedle(url: string): Promise<void> {
  const response = await fetch(`${url}console/api/records`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ topic: EVENTS, partition: 0, value: NEEDLE })
  })
  if (!response.ok) throw new Error(`the needle was not written: ${await response.text()}`)
}

async function writeRecords(address: Address, records: number): Promise<void> {
  const load = { topic: EVENTS, partitions: PARTITIONS, connections: PARTITIONS, acks: -1, inFlight: 2 } as const
  const sizes = { recordBytes: RECORD_BYTES, batchBytes: 64 * 1024, bytesMax: records * RECORD_BYTES }
  await runProduce(address, { ...load, ...sizes, durationMsMax: Number.POSITIVE_INFINITY })
}

interface Visit {
  readonly broker: WatchedBroker
  readonly browser: Browser
  readonly url: string
}

/** Times a page load with an empty browser cache. */
async function timePage(
  { broker, browser, url }: Visit,
  [name, address, seen]: (typeof PAGES)[number],
  figures: Figures
): Promise<void> {
  const context = await browser.newContext()
  const page = await context.newPage()
  page.setDefaultTimeout(TIMEOUT_MS)
  const loaded = await countBytes(page)
  const startMs = performance.now()
  const before = descendantCpuSeconds(process.pid)
  await page.goto(`${url}${address}`, { waitUntil: 'commit' })
  await page.locator(seen).first().waitFor()
  record(figures, { name: 'until its data is seen', system: name, unit: 'ms' }, performance.now() - startMs)
  // The CPU time of the browser and the broker, which is more reliable than elapsed time on a busy machine.
  const cpuUsedMs = (descendantCpuSeconds(process.pid) - before) * 1000
  record(figures, { name: 'CPU time until then', system: name, unit: 'ms' }, cpuUsedMs)
  record(figures, { name: 'loaded by then', system: name, unit: 'KiB' }, loaded() / 1024)
  // Timing the event loop keeps the broker busy, so it needs a separate page load.
  const { loop } = await broker.watch(async () => {
    await page.reload({ waitUntil: 'commit' })
    await page.locator(seen).first().waitFor()
  })
  const longest = Math.max(0, ...loop.longest.map(({ cpuMs }) => cpuMs))
  record(figures, { name: 'longest turn, CPU time', system: name, unit: 'ms' }, longest)
  await context.close()
}

/** Counts the bytes on the wire: headers and compressed bodies. */
async function countBytes(page: Page): Promise<() => number> {
  const devtools = await page.context().newCDPSession(page)
  let bytes = 0
  devtools.on('Network.loadingFinished', ({ encodedDataLength }) => void (bytes += encodedDataLength))
  await devtools.send('Network.enable')
  return () => bytes
}

async function timeSearch(url: string, broker: WatchedBroker, figures: Figures): Promise<void> {
  const query = new URLSearchParams({ topic: EVENTS, find: NEEDLE })
  const { result, loop } = await broker.watch(async () => {
    const startMs = performance.now()
    const text = await (await fetch(`${url}console/api/records?${query.toString()}`)).text()
    return { text, ms: performance.now() - startMs }
  })
  if (!result.text.includes(`"text":"${NEEDLE}"`)) throw new Error('the search has not found the needle')
  record(figures, { name: 'search of all records', system: 'search', unit: 'ms' }, result.ms)
  const longest = Math.max(0, ...loop.longest.map(({ cpuMs }) => cpuMs))
  record(figures, { name: 'longest turn, CPU time', system: 'search', unit: 'ms' }, longest)
}

/** Measures the broker's CPU usage under a constant produce load, with and without an open live tail. */
async function measureLiveTail({ broker, browser, url }: Visit, liveMs: number, figures: Figures): Promise<void> {
  const { address, pid } = broker.process
  const rate = { topic: EVENTS, perSecond: LIVE_PER_SECOND, recordBytes: RECORD_BYTES }
  const ticker = await Ticker.start(address, rate)
  const share = async (): Promise<number> => {
    const startMs = performance.now()
    const before = cpuSeconds(pid)
    await sleep(liveMs)
    return ((cpuSeconds(pid) - before) * 100_000) / (performance.now() - startMs)
  }
  const note = (system: string, value: number): void =>
    record(figures, { name: 'CPU time of the broker', system, unit: '% of a core' }, value)
  try {
    const closed = await share()
    const page = await browser.newPage()
    page.setDefaultTimeout(TIMEOUT_MS)
    await page.goto(`${url}#/topics/${EVENTS}?from=live`)
    await page.locator('main .records tbody tr').first().waitFor()
    const live = await share()
    await page.close()
    note('closed', closed)
    note('live', live)
    note('live, more than closed', live - closed)
  } finally {
    await ticker.stop()
  }
}
