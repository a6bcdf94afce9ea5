// `npm run bench micro`: runs all micro benchmarks and prints their results as a table.
import fs from 'node:fs'
import { parseOptions } from '../tools/script-options.ts'
import { columns } from './figures.ts'
import { machineLine, readMachine } from './machine.ts'
import { microBenches } from './micro.ts'
import { runMicro } from './micro-bench.ts'
import { temporaryDirectory } from './temporary-directory.ts'

const USAGE = `usage: npm run bench micro

Takes no options. Prints the time per operation and the throughput of each primitive.`

parseOptions(USAGE, {})

const ROUNDS = 32
const directory = temporaryDirectory('micro')
try {
  console.log(machineLine(readMachine()))
  const rows = microBenches(directory, true).map(bench => {
    const { name, nsPerOp, gbPerSecond, hash } = runMicro(bench, ROUNDS)
    return [name, nsPerOp.toFixed(1), gbPerSecond > 0 ? gbPerSecond.toFixed(2) : '', String(hash)]
  })
  console.log(columns([['primitive', 'ns/op', 'GB/s', 'hash of the work'], ...rows], new Set([1, 2, 3])))
} finally {
  fs.rmSync(directory, { recursive: true, force: true })
}
