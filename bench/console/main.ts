// `npm run bench console`: what the console costs with 10,000 topics and 10 million records, in a real browser.
import { parseArgs } from 'node:util'
import { findChromium } from '../../tools/chromium.ts'
import { count, runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import { WatchedBroker } from '../scrape/watched-broker.ts'
import { FULL, measureConsole, TINY } from './measure.ts'

const HELP = `usage: npm run bench console -- [options]

Runs the console in headless Chromium, with 10,000 topics and 10 million records. Measures each page's load time, bytes
and event loop delay, the duration of a search, and the broker's CPU time for a live tail of 1,000 records per second.

  --quick      20 topics and 20,000 records, one repeat
  --repeats N  loads of each page, default 5`

interface Options {
  readonly quick: boolean
  readonly repeats: number
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      repeats: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const { quick } = values
  return { quick, repeats: count('repeats', values.repeats ?? (quick ? '1' : '5')) }
}

async function run({ quick, repeats }: Options): Promise<void> {
  const chromium = findChromium()
  if (chromium === null) throw new Error('there is no Chromium: install it, or set STREAMBUS_CHROMIUM')
  const figures: Figures = new Map()
  const broker = await WatchedBroker.start({})
  try {
    await measureConsole({ broker, chromium }, { sizes: quick ? TINY : FULL, repeats }, figures)
  } finally {
    await broker.discard()
  }
  console.log(table(figures, ''))
}

await runBench(HELP, readOptions, run)
