// The interface of the simulation that its components use.

import type { SimNetwork } from '../../../../tests/sim/kit/network.ts'
import type { Random } from '../../../../tests/sim/kit/random.ts'
import type { Timeline } from '../../../../tests/sim/kit/timeline.ts'
import type { NodeId, SnapshotInfo } from '../../src/core/entry.ts'
import type { Raft } from '../../src/core/raft.ts'
import type { NodeMessage } from '../../src/node/interfaces.ts'
import type { Checks } from './checks.ts'
import type { ProcessDisk } from './process-disk.ts'
import type { Swarm } from './swarm.ts'

/** The simulation as one process sees it. */
export interface World {
  readonly random: Random
  readonly swarm: Swarm
  readonly events: Timeline
  readonly checks: Checks
  readonly network: SimNetwork
  send(message: NodeMessage): void
  newDisk(id: NodeId, first: SnapshotInfo | undefined): ProcessDisk
  /** A line of the transcript. */
  print(text: () => string): void
  leaders(): readonly Raft[]
  diskDelayMs(random: Random): number
  /** Whether the process is killed at this step of its storage. */
  isKilledAt(point: string, random: Random): boolean
  ended(id: NodeId): void
}
