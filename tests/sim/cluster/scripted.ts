// `withSimCluster`: deterministic tests against whole simulated brokers. `scripted.test.ts` has examples.
import { createRequire } from 'node:module'
import type * as simulation from './sim-cluster.ts'

// Loaded by Node, not by vitest, whose dynamic imports take real time while simulated time passes.
const { SimCluster } = createRequire(import.meta.url)('./sim-cluster.ts') as typeof simulation

/** Runs `script` on a healthy cluster. A failure carries the end of the trace, with the brokers' logs. */
export async function withSimCluster(
  options: simulation.SimClusterOptions,
  script: (cluster: simulation.SimCluster) => Promise<void>
): Promise<void> {
  const cluster = new SimCluster(options)
  await cluster.world.withTrace(cluster.run(script))
}
