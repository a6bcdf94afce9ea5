// `npm run bench storage`: measures the storage engine alone and compares it with plain file operations.
import fs from 'node:fs'
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import type { Machine } from '../machine.ts'
import { BENCHES } from './benches.ts'
import { FULL, QUICK, type StorageSizes } from './sizes.ts'

const HELP = `usage: npm run bench storage -- [options]

Compares the storage engine alone, on a real disk, with the system calls that it makes.
Every run verifies record counts, offsets and checksums.

  --only A,B    of ${[...BENCHES.keys()].join(', ')}
  --quick       small sizes, one repeat
  --repeats N   default 3
  --json FILE   writes all samples

Data goes to the system's temporary directory, or to $STREAMBUS_BENCH_DIR: up to about 3 GB at once.`

interface Options {
  readonly sizes: StorageSizes
  readonly names: readonly string[]
  readonly json: string | null
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      only: { type: 'string', default: [...BENCHES.keys()].join(',') },
      quick: { type: 'boolean', default: false },
      repeats: { type: 'string' },
      json: { type: 'string' },
      help: { type: 'boolean', default: false }
    }
  })
  if (values.help) return null
  const base = values.quick ? QUICK : FULL
  const repeats = count('repeats', values.repeats ?? `${base.repeats}`)
  const names = values.only.split(',')
  for (const name of names) {
    if (!BENCHES.has(name)) throw new Error(`--only ${name}: give some of ${[...BENCHES.keys()].join(', ')}`)
  }
  return { sizes: { ...base, repeats }, names, json: values.json ?? null }
}

async function run(options: Options, machine: Machine): Promise<void> {
  const figures: Figures = new Map()
  const progress = (line: string): void => console.error(line)
  for (const name of options.names) await BENCHES.get(name)?.({ sizes: options.sizes, figures, progress })
  console.log(table(figures, 'bare'))
  if (options.json !== null)
    fs.writeFileSync(options.json, `${JSON.stringify({ machine, figures: [...figures.values()] }, null, 1)}\n`)
}

await runBench(HELP, readOptions, run)
