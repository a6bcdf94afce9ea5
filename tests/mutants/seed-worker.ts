// A child process that simulates one seed per request, with the requested mutant.
import { setImmediate } from 'node:timers/promises'
import { loadPoints } from '../sim/cluster/load-points.ts'
import { mutantSwitch } from './hook.ts'
import type { SeedRequest, SeedResult } from './simulator.ts'

loadPoints()
// A static import would load the broker before the module hooks are registered.
const { simulateSafety } = await import('../sim/cluster/safety/simulate-safety.ts')

async function simulate({ seed, mutantId, isTraced = false }: SeedRequest): Promise<SeedResult> {
  mutantSwitch.select(mutantId)
  const { violation, lines } = await simulateSafety({ seed, linesMax: isTraced ? Number.MAX_SAFE_INTEGER : 0 })
  // An unhandled rejection must crash the process during the run that caused it.
  await setImmediate()
  return { failure: violation?.invariant ?? null, infected: [...mutantSwitch.infected], lines }
}

process.on('message', (request: SeedRequest) => void simulate(request).then(result => process.send?.(result)))
process.on('disconnect', () => process.exit())
process.send?.('ready')
