// `npm run bench overhead`: measures what metrics cost by comparing brokers with and without them.
import fs from 'node:fs'
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { LOADS, shortened } from './loads.ts'
import { measureOverhead, type OverheadOptions } from './measure.ts'
import { report } from './report.ts'

const HELP = `usage: npm run bench overhead -- [options]

Compares a default broker with one that has metrics.enabled=false, in separate processes. Rounds are interleaved (on off
off on, or the reverse, at random), and the broker with metrics is scraped every 15 s. Prints the paired ratios of CPU
time and elapsed time per request, with their spread. The exit code does not depend on the result.

  --control    enables metrics on both sides; the interval must then contain 0
  --quick      one pair of processes, three blocks, a quarter of the requests
  --pairs N    pairs of broker processes, default 8
  --blocks N   blocks of four rounds for each load and pair, default 10
  --only TEXT  only loads whose name contains TEXT
  --seed N     seed for the order and the resampling, default 1
  --json FILE  writes all blocks`

interface Options extends OverheadOptions {
  readonly json: string | null
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      control: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      pairs: { type: 'string' },
      blocks: { type: 'string' },
      only: { type: 'string', default: '' },
      seed: { type: 'string', default: '1' },
      json: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const loads = LOADS.filter(({ name }) => name.includes(values.only))
  const names = LOADS.map(({ name }) => name).join('; ')
  if (loads.length === 0) throw new Error(`--only ${values.only}: no load has that in its name: ${names}`)
  return {
    loads: values.quick ? loads.map(load => shortened(load, 0.25)) : loads,
    pairs: count('pairs', values.pairs ?? (values.quick ? '1' : '8')),
    blocks: count('blocks', values.blocks ?? (values.quick ? '3' : '10')),
    warmUpBlocks: values.quick ? 1 : 2,
    seed: count('seed', values.seed),
    isControl: values.control,
    progress: line => process.stderr.write(`${line}\n`),
    json: values.json ?? null
  }
}

async function run(options: Options): Promise<void> {
  const startMs = performance.now()
  const result = await measureOverhead(options)
  const title = options.isControl ? 'control, metrics on both sides' : 'metrics on beside metrics off'
  console.log(`${title}, ${Math.round((performance.now() - startMs) / 1000)} s\n\n${report(result, options.seed)}`)
  if (options.json !== null) fs.writeFileSync(options.json, JSON.stringify([...result.blocks], null, 1))
}

await runBench(HELP, readOptions, run)
