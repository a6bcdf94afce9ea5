// `npm run bench schemas`: measures the schema registry with 10,000 subjects.
import { parseArgs } from 'node:util'
import { count, runBench } from '../command-line.ts'
import { type Figures, table } from '../figures.ts'
import { FULL, measureRegistry, TINY } from './measure.ts'
import { LARGEST_BYTES, measureStall, WAIT_MS_MAX } from './stall.ts'

const HELP = `usage: npm run bench schemas -- [options]

Registers 10,000 subjects with distinct schemas over 16 connections, with one kill -9. Also measures lookups by id,
memory and startup. Every acknowledged id is verified after the kill.

  --quick      200 subjects
  --stall      instead: the longest wait of another topic's producer while schemas of 1 MB are registered;
               exit code 1 from ${WAIT_MS_MAX} ms on
  --repeats N  fresh brokers, default 3`

interface Options {
  readonly quick: boolean
  readonly stall: boolean
  readonly repeats: number
}

function readOptions(): Options | null {
  const { values } = parseArgs({
    options: {
      quick: { type: 'boolean', default: false },
      stall: { type: 'boolean', default: false },
      repeats: { type: 'string', default: '3' },
      help: { type: 'boolean', default: false }
    }
  })
  return values.help ? null : { quick: values.quick, stall: values.stall, repeats: count('repeats', values.repeats) }
}

async function run({ quick, stall, repeats }: Options): Promise<void> {
  const figures: Figures = new Map()
  let worstMs = 0
  for (let i = 0; i < repeats; i++) {
    if (stall) worstMs = Math.max(worstMs, await measureStall(quick ? 10_000 : LARGEST_BYTES, figures))
    else await measureRegistry(quick ? TINY : FULL, figures)
  }
  console.log(table(figures, 'streambus'))
  if (worstMs >= WAIT_MS_MAX) throw new Error(`a producer waited ${worstMs.toFixed(0)} ms`)
}

await runBench(HELP, readOptions, run)
