// `npm run test:long raft`: a cluster in virtual time, one seed after the other; a single seed prints what happens.

import { exitWithUsage, parseOptions } from '../../../../tools/script-options.ts'
import { simulateStorage } from './simulate-storage.ts'
import { simulate } from './simulation.ts'

const USAGE = `usage: npm run test:long raft -- [options]

  --seeds N  the number of seeds (default 10000)
  --first S  the first seed (default 1)
  --seed S   runs only this seed and prints the end of its trace
  --lines N  with --seed: the length of that trace (default 400)
  --storage  uses the real storage on simulated disks, some of which fail; several times slower`

/** Failures per thousand writes and fsyncs, in every third seed. */
const FAILURES = 2

interface Options {
  readonly first: number
  readonly count: number
  readonly isStorageReal: boolean
  /** The number of transcript lines to print, or null for no transcript. */
  readonly lines: number | null
}

function readOptions(): Options | null {
  const { values } = parseOptions(USAGE, {
    options: {
      seed: { type: 'string' },
      storage: { type: 'boolean', default: false },
      lines: { type: 'string', default: '400' },
      seeds: { type: 'string', default: '10000' },
      first: { type: 'string', default: '1' }
    }
  })
  const isSingle = values.seed !== undefined
  const first = Number(values.seed ?? values.first)
  const count = isSingle ? 1 : Number(values.seeds)
  const lines = Number(values.lines)
  const isRight = [first, count, lines].every(value => Number.isSafeInteger(value) && value >= 0)
  return isRight ? { first, count, lines: isSingle ? lines : null, isStorageReal: values.storage } : null
}

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

async function run({ first, count, lines, isStorageReal }: Options): Promise<number> {
  const began = process.hrtime.bigint()
  const totals = { events: 0, writes: 0, reads: 0, failures: 0 }
  for (let seed = first; seed < first + count; seed++) {
    const transcript: string[] = []
    const options = lines === null ? { seed } : { seed, print: (line: string) => void transcript.push(line) }
    const outcome = isStorageReal
      ? await simulateStorage({ ...options, failures: seed % 3 === 0 ? FAILURES : 0 })
      : simulate(options)
    for (const line of transcript.slice(Math.max(0, transcript.length - (lines ?? 0)))) print(line)
    totals.events += outcome.events
    totals.writes += outcome.writes
    totals.reads += outcome.reads
    if (outcome.violation === null) continue
    totals.failures++
    print(`seed ${seed}: ${outcome.violation.message}`)
    if (lines === null) print(`npm run test:long raft -- --seed ${seed}${isStorageReal ? ' --storage' : ''}`)
  }
  const seconds = Number(process.hrtime.bigint() - began) / 1e9
  const { events, writes, reads, failures } = totals
  print(
    `${count} seeds in ${seconds.toFixed(1)} s: ${events} events, ${writes} writes, ${reads} reads, ${failures} failures`
  )
  return failures
}

const options = readOptions()
if (options === null) exitWithUsage(USAGE)
process.exitCode = (await run(options)) === 0 ? 0 : 1
