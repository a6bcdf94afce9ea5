// Starts pairs of brokers, one with metrics and one without, and runs every load on both.
import { BrokerProcess } from '../broker-process.ts'
import { type Block, type Brokers, runBlock } from './blocks.ts'
import { Chance } from './chance.ts'
import { cpuSeconds } from './cpu-time.ts'
import type { LoadShape } from './loads.ts'
import { Scraper, scrape } from './scraper.ts'

const SCRAPES = 20

export interface OverheadOptions {
  readonly loads: readonly LoadShape[]
  /** The number of broker pairs, which run sequentially. */
  readonly pairs: number
  /** The number of blocks (of four rounds each) per load and broker pair. */
  readonly blocks: number
  /** The number of initial blocks per load and pair that are discarded, because V8 is still compiling. */
  readonly warmUpBlocks: number
  readonly seed: number
  /** Enables metrics on both brokers, so that any difference shows the measurement error. */
  readonly isControl: boolean
  readonly progress: (line: string) => void
}

export interface OverheadResult {
  /** The results by load, and then by broker pair. */
  readonly blocks: ReadonlyMap<LoadShape, readonly (readonly Block[])[]>
  /** For each pair, the CPU time of one scrape of the broker with metrics. */
  readonly scrapeCpuMs: readonly number[]
}

/** Alternates between brokers with and without metrics. The broker with metrics is scraped every 15 s. */
export async function measureOverhead(options: OverheadOptions): Promise<OverheadResult> {
  const { loads, pairs, progress } = options
  const chance = new Chance(options.seed)
  const blocks = new Map(loads.map(load => [load, [] as Block[][]]))
  const scrapeCpuMs: number[] = []
  for (let pair = 0; pair < pairs; pair++) {
    progress(`pair ${pair + 1} of ${pairs}`)
    const brokers = await startPair(options.isControl)
    const scrapers = (options.isControl ? [brokers.on, brokers.off] : [brokers.on]).map(
      broker => new Scraper(broker.adminAddress)
    )
    try {
      for (const [load, found] of await runPair(brokers, options, chance)) blocks.get(load)?.push(found)
      scrapeCpuMs.push(await scrapeCost(brokers.on))
      for (const scraper of scrapers) await scraper.stop()
    } finally {
      await Promise.all([brokers.on.stop(), brokers.off.stop()])
    }
  }
  return { blocks, scrapeCpuMs }
}

/** Interleaves the loads, so that each is spread over the whole run. */
async function runPair(
  brokers: Brokers,
  { loads, blocks, warmUpBlocks }: OverheadOptions,
  chance: Chance
): Promise<Map<LoadShape, Block[]>> {
  const blocksByLoad = new Map(loads.map(load => [load, [] as Block[]]))
  for (let i = 0; i < warmUpBlocks + blocks; i++) {
    for (const load of loads) {
      const block = await runBlock(brokers, load, chance)
      if (i >= warmUpBlocks) blocksByLoad.get(load)?.push(block)
    }
  }
  return blocksByLoad
}

async function startPair(isControl: boolean): Promise<Brokers> {
  const on = await BrokerProcess.start()
  try {
    const environment = { STREAMBUS_METRICS_ENABLED: String(isControl) }
    return { on, off: await BrokerProcess.start({ environment }) }
  } catch (error) {
    await on.stop()
    throw error
  }
}

async function scrapeCost({ pid, adminAddress }: BrokerProcess): Promise<number> {
  await scrape(adminAddress)
  const before = cpuSeconds(pid)
  for (let i = 0; i < SCRAPES; i++) await scrape(adminAddress)
  return ((cpuSeconds(pid) - before) / SCRAPES) * 1000
}
