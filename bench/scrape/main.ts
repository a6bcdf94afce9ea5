// `npm run bench scrape`: measures scrapes of a broker that has more than 50,000 metric series.
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import { FULL, TINY } from './fill.ts'
import { measureScrapes } from './measure.ts'
import { WatchedBroker } from './watched-broker.ts'

const HELP = `usage: npm run bench scrape -- [options]

Scrapes a broker with more than 50,000 series. Measures the scrape duration and the longest event loop delay. The CPU
time of an event loop turn excludes the time in which other processes had the core.

  --quick      three topics instead of 480, three repeats
  --brokers N  fresh brokers one after the other, default 3: each gives one first scrape
  --repeats N  later scrapes per broker and format, default 20`

interface Options {
  readonly quick: boolean
  readonly brokers: number
  readonly repeats: number
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      brokers: { type: 'string' },
      repeats: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const { quick } = values
  return {
    quick,
    brokers: count('brokers', values.brokers ?? (quick ? '1' : '3')),
    repeats: count('repeats', values.repeats ?? (quick ? '3' : '20'))
  }
}

async function run({ quick, brokers, repeats }: Options): Promise<void> {
  const figures: Figures = new Map()
  for (let i = 0; i < brokers; i++) {
    const broker = await WatchedBroker.start({
      STREAMBUS_METRICS_SERIES_MAX: '1000000',
      STREAMBUS_METRICS_CACHE_MS: '0'
    })
    try {
      const { series, bytes } = await measureScrapes(broker, { sizes: quick ? TINY : FULL, repeats }, figures)
      process.stderr.write(`broker ${i + 1} of ${brokers}: ${series} series, ${bytes} bytes\n`)
    } finally {
      await broker.discard()
    }
  }
  console.log(table(figures, 'text'))
}

await runBench(HELP, readOptions, run)
