// Defines a fault that is injected into a broker of a test cluster, and then healed.
import type { SeededPrng, SpawnOptions, TestCluster } from '@streambus/testkit'
import type { OutageTarget } from './ends.ts'

export interface FaultTarget extends OutageTarget {
  readonly prng: SeededPrng
  readonly say: (what: string) => void
}

export interface ClusterFiles {
  readonly directory: string
  readonly onOutput: (nodeId: number, text: string) => void
}

export interface Fault {
  /** A running cluster that replaces the default of three testkit brokers. */
  readonly cluster?: TestCluster
  /** The spawn options that the fault requires for a broker. */
  readonly own?: (nodeId: number) => SpawnOptions
  /** The command prefix that runs a client in a broker's network namespace. */
  readonly beside?: (nodeId: number) => readonly string[]
  /** Injects the fault and heals it. Resolves with the time of healing, or null if that is not measured. */
  readonly strike: (struck: FaultTarget) => Promise<number | null>
  /** Runs after the last fault, while clients still write. `settle` waits for full ISRs and acknowledged writes. */
  readonly finish?: (settle: () => Promise<void>) => Promise<void>
}
