// `withSimMirror`: deterministic tests against two simulated clusters. `scripted.test.ts` has examples.
import { createRequire } from 'node:module'
import type * as simulation from './sim-mirror.ts'

// Loaded by Node, not by vitest, whose dynamic imports take real time while simulated time passes.
const { SimMirror } = createRequire(import.meta.url)('./sim-mirror.ts') as typeof simulation

/** Runs `script` on two healthy clusters that have no mirror yet. A failure carries the end of the trace. */
export function withSimMirror(
  options: simulation.SimMirrorOptions,
  script: (sim: simulation.SimMirror) => Promise<void>
): Promise<void> {
  const sim = new SimMirror(options)
  return sim.world.withTrace(sim.run(script))
}
