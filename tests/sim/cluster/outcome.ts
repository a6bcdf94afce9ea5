// The result of one seed of a cluster simulation.
import { Violation } from '../kit/violation.ts'
import type { SimCluster } from './sim-cluster.ts'

export interface ClusterOutcome {
  readonly seed: number
  /** The hash of the whole trace. */
  readonly hash: string
  readonly events: number
  readonly violation: Violation | null
  /** The last lines of the trace. */
  readonly lines: readonly string[]
  /** How often each fault and operation has happened. */
  readonly counts: ReadonlyMap<string, number>
  /** The coverage marks that the brokers reached, and the fault injection sites that fired. */
  readonly marks?: ReadonlySet<string>
}

/** Runs a seed's script. An error becomes the outcome's violation. */
export async function outcomeOf(
  cluster: Pick<SimCluster, 'trace' | 'loop'> & { run(script: () => Promise<void>): Promise<void> },
  seed: number,
  run: Pick<ClusterOutcome, 'counts'> & { script(): Promise<void> }
): Promise<ClusterOutcome> {
  const { trace, loop } = cluster
  let violation: Violation | null = null
  try {
    await cluster.run(() => run.script())
  } catch (error) {
    violation = error instanceof Violation ? error : new Violation('CRASH', (error as Error).stack ?? String(error))
    trace.add(violation.message)
  }
  return { seed, violation, hash: trace.digest(), lines: trace.lines(), events: loop.eventCount, counts: run.counts }
}
