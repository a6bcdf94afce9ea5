// Released names of exports that have been renamed.
import type { MetadataImage } from './metadata/image.ts'
import type { RunningSubsystems } from './server/wiring/running.ts'

export type {
  /** @deprecated Use `HandlerResponse`. */
  HandlerResponse as Answer
} from './handlers/handler.ts'
export {
  /** @deprecated Use `EncodedResponse`. */
  EncodedResponse as Encoded,
  /** @deprecated Use `NoResponse`. */
  NoResponse as Unanswered
} from './handlers/handler.ts'

/** The names that `Broker.parts` had in earlier releases. */
export interface ReleasedNames {
  /** @deprecated Use `maintenance`. */
  readonly upkeep: RunningSubsystems['maintenance']
  /** @deprecated Use `quorumAdmin`. */
  readonly desk: RunningSubsystems['quorumAdmin']
  readonly coordinators: {
    /** @deprecated Use `lag.groups`. */
    readonly groups: { readonly lag: RunningSubsystems['lag']['groups'] }
  }
}

/** Adds the deprecated names to `running` itself. */
export function withReleasedNames(running: RunningSubsystems): RunningSubsystems & ReleasedNames {
  addReleasedMethods(running)
  const groups = Object.assign(running.coordinators.groups, { lag: running.lag.groups })
  const coordinators = Object.assign(running.coordinators, { groups })
  return Object.assign(running, { upkeep: running.maintenance, desk: running.quorumAdmin, coordinators })
}

function addReleasedMethods({ cluster, coordinators, diskWatch, partitions, peers, quorum }: RunningSubsystems): void {
  alias(cluster, { alterInSync: 'alterPartition', changeBroker: 'changeBrokerState', noteRoom: 'reportDiskFull' })
  alias(coordinators, { adopt: 'onLeadershipChange' })
  alias(diskWatch, { fullFor: 'diskFullReason' })
  alias(partitions, {
    copy: 'followerReader',
    damaged: 'corruptPartitions',
    follow: 'applyDelta',
    homeOf: 'logDirOf',
    lateSyncs: 'recoverySyncs',
    replaceDamaged: 'resetCorruptReplicas',
    straySteps: 'cleanUpDirectories'
  })
  alias(partitions.recoverySyncs, { over: 'whenDurable' })
  alias(peers, { agedMs: 'retentionTimeMs', ask: 'call' })
  alias(quorum, { handOver: 'transferLeadership' })
  Object.assign(partitions, {
    setAsideStrays: (image: MetadataImage) => void [...partitions.cleanUpDirectories(image)]
  })
}

function alias<T extends object>(target: T, currentNames: Readonly<Record<string, keyof T>>): void {
  for (const [releasedName, currentName] of Object.entries(currentNames))
    Object.assign(target, { [releasedName]: target[currentName] })
}
