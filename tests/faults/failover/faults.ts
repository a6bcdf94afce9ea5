// The faults of the failover test, by their names for `--how`.
import type { Cleanup } from '../durability/cleanup.ts'
import { wrongClocks } from './clocks.ts'
import { networkPartitions } from './cuts.ts'
import { fullDisks, slowDisks } from './disks.ts'
import { OUTAGES, type OutageTarget } from './ends.ts'
import type { ClusterFiles, Fault } from './fault.ts'
import { powerCuts } from './power.ts'
import { releases } from './releases.ts'

export interface Kind {
  /** Whether the test runs in an isolated network namespace, where nothing can be downloaded. */
  readonly needsNetwork?: boolean
  readonly prepare: (cleanup: Cleanup, files: ClusterFiles) => Fault | Promise<Fault>
}

function outageKind(end: (ending: OutageTarget) => Promise<void>): Kind {
  return { prepare: () => ({ strike: struck => end(struck).then(() => null) }) }
}

export const FAULTS: Readonly<Record<string, Kind>> = {
  ...Object.fromEntries(Object.entries(OUTAGES).map(([name, end]) => [name, outageKind(end)])),
  cut: { needsNetwork: true, prepare: cleanup => networkPartitions(cleanup, 'both ways') },
  'cut-one-way': { needsNetwork: true, prepare: cleanup => networkPartitions(cleanup, 'one way') },
  'slow-disk': { prepare: slowDisks },
  'full-disk': { prepare: fullDisks },
  clocks: { prepare: wrongClocks },
  power: { prepare: powerCuts },
  upgrade: { prepare: releases('58bd6e9', 3) },
  /** Release 0.3.0. */
  'upgrade-recent': { prepare: releases('569c946b7', 3) },
  /** The first release with clusters. */
  'upgrade-early': { prepare: releases('367d33d2', 3) },
  /** The last release without clusters. */
  'upgrade-alone': { prepare: releases('6ed5e88f', 1) }
}
