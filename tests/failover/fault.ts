// Something that happens to a broker of a cluster under test, until it is back.
import type { SeededPrng, SpawnOptions } from '@streambus/testkit'
import type { Cluster, Ending } from './ends.ts'

export interface Struck extends Ending {
  readonly prng: SeededPrng
  readonly say: (what: string) => void
}

export interface ClusterFiles {
  readonly directory: string
  readonly onOutput: (nodeId: number, text: string) => void
}

export interface Fault {
  /** A running cluster that replaces the default of three testkit brokers. */
  readonly cluster?: Cluster
  /** What a broker needs for it. */
  readonly own?: (nodeId: number) => SpawnOptions
  /** Before the command of a client that shares the network of a broker. */
  readonly beside?: (nodeId: number) => readonly string[]
  /** Resolves when the broker is back; with the time at which all was as before if that was not the same moment. */
  readonly strike: (struck: Struck) => Promise<number | null>
  /** After the last strike, while the clients still write. `settle` waits for full ISRs and acknowledged writes. */
  readonly finish?: (settle: () => Promise<void>) => Promise<void>
}
