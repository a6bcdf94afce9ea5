// `npm run test:long groups-sim`: runs consumer group simulations with many seeds, or replays a single one.

import { exitWithUsage, parseOptions } from '../../tools/script-options.ts'
import { shrink } from './shrink.ts'
import { type SimulationOptions, simulate } from './simulation.ts'
import { FAULT_KINDS, GROUP_PROTOCOLS } from './swarm.ts'

const USAGE = `usage: npm run test:long groups-sim -- [options]

  --seed S       the first seed (default 1)
  --seeds N      the number of seeds (default 2000; 1 with --seed)
  --trace        with one seed: prints every event
  --shrink       with one seed: finds the fault kinds that its failure does not need
  --protocol P   the protocol of all groups: ${GROUP_PROTOCOLS.join(', ')} (default: random per group)
  --without A,B  fault kinds to disable: ${FAULT_KINDS.join(', ')}`

interface Plan {
  readonly first: number
  readonly count: number
  readonly isShrunk: boolean
  readonly options: Omit<SimulationOptions, 'seed'>
}

/** Null when the arguments are invalid. */
function readOptions(): Plan | null {
  const { values } = parseOptions(USAGE, {
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string' },
      protocol: { type: 'string' },
      shrink: { type: 'boolean', default: false },
      trace: { type: 'boolean', default: false },
      without: { type: 'string', default: '' }
    }
  })
  const first = Number(values.seed ?? 1)
  const count = Number(values.seeds ?? (values.seed === undefined ? 2_000 : 1))
  const names = values.without.split(',').filter(name => name !== '')
  const without = FAULT_KINDS.filter(kind => names.includes(kind))
  const protocol = GROUP_PROTOCOLS.find(name => name === values.protocol)
  if (protocol !== values.protocol) return null
  const isRight = Number.isSafeInteger(first) && Number.isSafeInteger(count) && count > 0
  if (!isRight || without.length !== names.length || ((values.trace || values.shrink) && count > 1)) return null
  const linesMax = values.trace ? Number.MAX_SAFE_INTEGER : 0
  const options = { without, linesMax, ...(protocol === undefined ? {} : { protocol }) }
  return { first, count, isShrunk: values.shrink, options }
}

function replayCommand(seed: number, { protocol }: Plan['options']): string {
  return `  npm run test:long groups-sim -- --seed ${seed} --trace${protocol === undefined ? '' : ` --protocol ${protocol}`}`
}

async function runShrunk({ first: seed, options }: Plan): Promise<number> {
  const shrunk = await shrink({ ...options, seed })
  if (shrunk === null) {
    console.log(`seed ${seed} violates nothing`)
    return 0
  }
  for (const line of shrunk.outcome.lines) console.log(line)
  console.log(`${shrunk.outcome.violation?.message}, ${shrunk.outcome.events} events`)
  console.log(`${replayCommand(seed, options)} --without ${shrunk.without.join()}`)
  return 1
}

async function run({ first, count, options }: Plan): Promise<number> {
  const beganMs = performance.now()
  let failures = 0
  let events = 0
  for (let seed = first; seed < first + count; seed++) {
    const outcome = await simulate({ ...options, seed })
    events += outcome.events
    for (const line of outcome.lines) console.log(line)
    if (count === 1) console.log(`seed ${seed}: hash ${outcome.hash}, ${outcome.events} events`)
    if (outcome.violation === null) continue
    failures++
    console.log(`seed ${seed}: ${outcome.violation.message}`)
    console.log(replayCommand(seed, options))
  }
  const seconds = (performance.now() - beganMs) / 1_000
  console.log(`${count} seeds, ${events} events in ${seconds.toFixed(1)} s, ${failures} failures`)
  return failures
}

const plan = readOptions()
if (plan === null) exitWithUsage(USAGE)
process.exitCode = (await (plan.isShrunk ? runShrunk(plan) : run(plan))) === 0 ? 0 : 1
