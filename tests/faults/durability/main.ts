// Runs the durability tests on real brokers and file systems (`npm run test:long durability`).

import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { withCleanup } from './cleanup.ts'
import { fullDiskRig } from './full-disk.ts'
import { killRig } from './kill.ts'
import { powerCutRig } from './power-cut.ts'
import type { Rig, RigReport } from './rig.ts'
import { syncErrorRig } from './sync-error.ts'

const RIGS: Readonly<Record<string, Rig>> = {
  kill: killRig,
  'full-disk': fullDiskRig,
  'sync-error': syncErrorRig,
  'power-cut': powerCutRig
}

const USAGE = `usage: npm run test:long durability -- [options]

Faults that need Linux, root or a missing tool are skipped, with the reason.

  --only A,B  of ${Object.keys(RIGS).join(', ')} (default: all)
  --cycles N  faults of each kind (default 10, for full-disk 6)
  --seed N    the random seed (default: from the clock)`

const { values } = parseOptions(USAGE, {
  options: { only: { type: 'string' }, cycles: { type: 'string' }, seed: { type: 'string' } }
})
const seed = values.seed === undefined ? Date.now() % 2 ** 32 : Number(values.seed)
const cycles = values.cycles === undefined ? null : Number(values.cycles)
const names = values.only?.split(',') ?? Object.keys(RIGS)
const unknown = names.filter(name => RIGS[name] === undefined)
if (
  unknown.length > 0 ||
  !Number.isSafeInteger(seed) ||
  (cycles !== null && !(Number.isSafeInteger(cycles) && cycles > 0))
)
  exitWithUsage(USAGE)

const again = cycles === null ? '' : ` --cycles ${cycles}`
console.log(
  `seed ${seed}; npm run test:long durability -- --only ${names.join(',')} --seed ${seed}${again} draws the same moments`
)
let failures = 0
for (const name of names) {
  const { verdict, lines } = await runOne(RIGS[name] as Rig)
  console.log(`${name}: ${verdict === 'skipped' ? 'SKIPPED' : verdict}`)
  for (const line of lines) console.log(`  ${line}`)
  if (verdict === 'failed' || verdict === 'invalid') failures++
}
process.exit(failures === 0 ? 0 : 1)

async function runOne(rig: Rig): Promise<RigReport> {
  try {
    return await withCleanup(cleanup => rig({ seed, cycles, cleanup, say: line => console.error(line) }))
  } catch (error) {
    return { verdict: 'failed', lines: [(error as Error).stack ?? String(error)] }
  }
}
