// Measures how long scrapes take and how long they block the broker's event loop.
import http from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Figures, record } from '../figures.ts'
import { cpuSeconds } from '../overhead/cpu-time.ts'
import type { Address } from '../wire-socket.ts'
import { type FillSizes, fill } from './fill.ts'
import type { WatchedBroker } from './watched-broker.ts'

const ACCEPT = {
  text: 'text/plain;version=0.0.4',
  openmetrics: 'application/openmetrics-text;version=1.0.0'
} as const
const PAUSE_MS = 200

export interface ScrapeSummary {
  readonly series: number
  readonly bytes: number
}

/**
 * Fills a broker with many series. Then times the first scrape, which builds the text of the names and labels, and
 * later scrapes in both formats. Also records the broker's longest event loop turn during each scrape.
 */
export async function measureScrapes(
  broker: WatchedBroker,
  { sizes, repeats }: { readonly sizes: FillSizes; readonly repeats: number },
  figures: Figures
): Promise<ScrapeSummary> {
  await fill(broker.process.address, sizes)
  await sleep(PAUSE_MS)
  const first = await scrapeOnce(broker, 'text', { system: 'first', figures })
  for (let i = 0; i < repeats; i++) {
    for (const format of ['text', 'openmetrics'] as const) await scrapeOnce(broker, format, { system: format, figures })
    await measureIdle(broker, figures)
  }
  return { series: Number(/^streambus_metrics_series (\d+)/m.exec(first)?.[1] ?? 0), bytes: first.length }
}

async function scrapeOnce(
  broker: WatchedBroker,
  format: keyof typeof ACCEPT,
  { system, figures }: { readonly system: string; readonly figures: Figures }
): Promise<string> {
  const { pid, adminAddress } = broker.process
  const { result, loop } = await broker.watch(async () => {
    const startMs = performance.now()
    const text = await get(adminAddress, ACCEPT[format])
    return { text, ms: performance.now() - startMs }
  })
  const note = (name: string, value: number): void => record(figures, { name, system, unit: 'ms' }, value)
  note('to the last byte', result.ms)
  note('longest turn', loop.longest[0]?.ms ?? 0)
  note('longest turn, CPU time', Math.max(0, ...loop.longest.map(({ cpuMs }) => cpuMs)))
  note('longest collection of garbage', loop.longestGcMs)
  await sleep(PAUSE_MS)
  const before = cpuSeconds(pid)
  await get(adminAddress, ACCEPT[format])
  note('CPU time', (cpuSeconds(pid) - before) * 1000)
  await sleep(PAUSE_MS)
  return result.text
}

/** Records the longest event loop turn without a scrape, as a baseline. */
async function measureIdle(broker: WatchedBroker, figures: Figures): Promise<void> {
  const { loop } = await broker.watch(() => sleep(PAUSE_MS))
  record(figures, { name: 'longest turn', system: 'no scrape', unit: 'ms' }, loop.longest[0]?.ms ?? 0)
}

/** Uses `http.get`, because `fetch` takes longer to read 5 MB than the broker takes to send them. */
function get({ host, port }: Address, accept: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = http.get({ host, port, path: '/metrics', headers: { accept }, agent: false }, response => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk))
      response.on('error', reject)
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString()
        if (response.statusCode === 200) resolve(text)
        else reject(new Error(`/metrics answered ${response.statusCode}: ${text}`))
      })
    })
    request.on('error', reject)
  })
}
