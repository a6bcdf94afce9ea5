// The view of a simulated cluster that clients and the fault injector use.
import type { NodeId } from '../../src/core/entry.ts'
import type { Raft } from '../../src/core/raft.ts'
import type { SimProcess } from './process.ts'
import type { World } from './world.ts'

export interface Cluster extends World {
  readonly processes: ReadonlyMap<NodeId, SimProcess>
  /** The leader of the latest term, if there is one. */
  readonly leader: SimProcess | null
  /** Adds an empty node without a membership. */
  addProcess(): SimProcess
  /** Stalls the fsyncs of all disks for `ms`. */
  stallDisks(ms: number): void
  /** Reports to a node, rightly or wrongly, that the process of `id` has exited. */
  gone(driver: { readonly raft: Raft; work(): void }, id: NodeId): void
}
