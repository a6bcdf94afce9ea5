// `npm run bench lag`: the freshness and cost of cluster-wide lag with 1,000 groups and 10,000 partitions.
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import { FULL, measureLag, TINY } from './measure.ts'

const HELP = `usage: npm run bench lag -- [options]

Five broker processes, 10,000 partitions with replication factors 1 to 3, and 1,000 groups that each commit a new offset
in ten partitions every 5 s. Measures each broker's CPU time without observers, while the lag of all groups is requested
every 5 s, and while Prometheus would scrape every broker. Also measures the share of the lag code in a CPU profile, how
old the reported lag is, and the response time of the console's home page.

  --quick      20 partitions and 4 groups
  --seconds N  length of each phase, default 30`

interface Options {
  readonly quick: boolean
  readonly seconds: number
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      seconds: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const { quick } = values
  return { quick, seconds: count('seconds', values.seconds ?? (quick ? '1' : '30')) }
}

await runBench(HELP, readOptions, async ({ quick, seconds }) => {
  const figures: Figures = new Map()
  await measureLag({ ...(quick ? TINY : FULL), phaseMs: seconds * 1000 }, figures)
  console.log(table(figures, ''))
})
