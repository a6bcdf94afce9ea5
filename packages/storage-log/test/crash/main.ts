// Cuts the power at every step of recorded log workloads and checks each recovery (`npm run test:long crash`).

import { exitWithUsage, parseOptions, printLine } from '../../../../tools/script-options.ts'
import type { Recording } from './driver.ts'
import { countImages, type Failure, parseCuts, printCuts, replayCuts, sweep } from './sweep.ts'
import { record, WORKLOADS, type Workload } from './workloads.ts'

/** Limits the failures printed. The tool exits with 1 if there was any. */

const FAILURES_SHOWN = 20
/** More than enough, unless workloads fail before they have a trace. */
const ROUNDS_MAX = 1000

const USAGE = `usage: npm run test:long crash -- [options]

  --images N               the minimum of disk images, in rounds of all workloads (default 50000)
  --per-trace N|all        images per recorded run (default 1500)
  --workload A,B           of ${Object.keys(WORKLOADS).join(', ')} (default: all)
  --seed N                 the random seed (default: from the clock)
  --cut OPERATIONS/CHOICE  replays the one image that a failure printed`

const { values } = parseOptions(USAGE, {
  options: {
    images: { type: 'string', default: '50000' },
    seed: { type: 'string' },
    workload: { type: 'string' },
    'per-trace': { type: 'string', default: '1500' },
    cut: { type: 'string' }
  }
})
const seed = values.seed === undefined ? Date.now() % 2 ** 31 : Number(values.seed)
const imagesWanted = Number(values.images)
const imagesPerTrace = values['per-trace'] === 'all' ? Number.POSITIVE_INFINITY : Number(values['per-trace'])
const names = values.workload?.split(',') ?? Object.keys(WORKLOADS)
if (
  names.some(name => WORKLOADS[name] === undefined) ||
  !Number.isSafeInteger(seed) ||
  !(Number.isSafeInteger(imagesWanted) && imagesWanted > 0 && imagesPerTrace > 0)
) {
  exitWithUsage(USAGE)
}
process.exitCode = values.cut === undefined ? sweepAll() : replayImage(names[0] as string, values.cut)

function replayImage(name: string, cuts: string): number {
  const failure = replayCuts(record(WORKLOADS[name] as Workload, seed), parseCuts(cuts))
  printLine(failure === null ? 'nothing is wrong with it' : `${failure.step}: ${failure.message}`)
  return failure === null ? 0 : 1
}

function sweepAll(): number {
  printLine(`seed ${seed}`)
  const startedMs = performance.now()
  const kinds = new Map<string, number>()
  let images = 0
  for (let round = 0; images < imagesWanted && round < ROUNDS_MAX; round++) {
    for (const name of names) images += sweepOne(name, seed + round, kinds)
  }
  const seconds = (performance.now() - startedMs) / 1000
  const failures = [...kinds.values()].reduce((sum, count) => sum + count, 0)
  printLine(`${images} images, ${(images / seconds).toFixed(0)} per second, ${failures} failures`)
  for (const [kind, count] of kinds) printLine(`  ${count} × ${kind}`)
  return failures === 0 ? 0 : 1
}

function sweepOne(name: string, runSeed: number, kinds: Map<string, number>): number {
  let recording: Recording
  try {
    recording = record(WORKLOADS[name] as Workload, runSeed)
  } catch (error) {
    // The workload failed without a power loss, or the log did not recover after a kill.
    const failure = { cuts: [], step: 'the workload itself', message: String(error), isBeyondJournal: false }
    show(name, runSeed, failure, kinds)
    return 0
  }
  const onFailure = (failure: Failure): void => show(name, runSeed, failure, kinds)
  const share = Math.min(1, imagesPerTrace / countImages(recording))
  const images = sweep(recording, { seed: runSeed, share, onFailure })
  printLine(`${name}, seed ${runSeed}: ${recording.trace.operations.length} operations, ${images} images`)
  return images
}

/** Prints only the first of the failures that differ only in their numbers. */
function show(name: string, runSeed: number, failure: Failure, kinds: Map<string, number>): void {
  const { step, message, cuts, isBeyondJournal } = failure
  const kind = `${name}: ${message}`.replaceAll(/\d+/g, 'N')
  const known = kinds.get(kind) ?? 0
  kinds.set(kind, known + 1)
  if (known > 0 || kinds.size > FAILURES_SHOWN) return
  printLine(`FAILED ${name}, ${step}: ${message}`)
  if (isBeyondJournal) printLine('  (names were lost in an order that a journal would not allow)')
  const cut = cuts.length === 0 ? '' : ` --cut ${printCuts(cuts)}`
  printLine(`  npm run test:long crash -- --workload ${name} --seed ${runSeed}${cut}`)
}
