// The simulations of whole brokers. As a child process of main.ts, this module runs the seeds that it is sent.
import { serveSeeds } from '../kit/seed-process.ts'
import { loadPoints } from './load-points.ts'
import type { ClusterOutcome } from './outcome.ts'
import type { SafetyOptions } from './safety/simulate-safety.ts'

loadPoints()

const loadCluster = async () => (await import('./safety/simulate-safety.ts')).simulateSafety
export const SCENARIOS = {
  safety: { script: 'cluster-sim', seeds: 20_000, load: loadCluster },
  remote: { script: 'remote-sim', seeds: 1_000, load: loadCluster },
  registry: {
    script: 'registry-sim',
    seeds: 100,
    load: async () => (await import('./registry/simulate-registry.ts')).simulateRegistry
  },
  diagnosis: {
    script: 'diagnosis-sim',
    seeds: 200,
    load: async () => (await import('./simulate-diagnosis.ts')).simulateDiagnosis
  },
  queues: {
    script: 'queues-sim',
    seeds: 2_000,
    load: async () => (await import('./queues/simulate-queues.ts')).simulateQueues
  },
  mirror: {
    script: 'mirror-sim',
    seeds: 1_000,
    load: async () => (await import('./mirror/random/simulate-mirror.ts')).simulateMirror
  }
}

export interface SeedRequest extends SafetyOptions {
  readonly scenario: keyof typeof SCENARIOS
  readonly linesMax: number
}

/** `violation` is a plain object, because an Error loses its custom fields over IPC. */
export interface SeedResult extends Omit<ClusterOutcome, 'seed' | 'hash' | 'violation'> {
  readonly violation: { readonly invariant: string; readonly message: string } | null
}

export async function runSeed({ scenario, ...options }: SeedRequest): Promise<SeedResult> {
  const { violation, ...outcome } = await (await SCENARIOS[scenario].load())(options)
  return { ...outcome, violation: violation && { invariant: violation.invariant, message: violation.message } }
}

if (process.argv[1] === import.meta.filename) serveSeeds(runSeed)
