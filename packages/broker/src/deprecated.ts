// Released names of exports and of `Broker.parts` members that have been renamed.
import type { MetadataImage } from './metadata/image.ts'
import type { RecoverySyncs } from './replica/replica-opener.ts'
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

/** For each subsystem in `Broker.parts`, the current name of each released member. */
const RENAMED_MEMBERS = {
  cluster: { alterInSync: 'alterPartition', changeBroker: 'changeBrokerState', noteRoom: 'reportDiskFull' },
  coordinators: { adopt: 'onLeadershipChange' },
  diskWatch: { fullFor: 'diskFullReason' },
  partitions: {
    copy: 'followerReader',
    damaged: 'corruptPartitions',
    follow: 'applyDelta',
    homeOf: 'logDirOf',
    replaceDamaged: 'resetCorruptReplicas',
    straySteps: 'cleanUpDirectories'
  },
  peers: { agedMs: 'retentionTimeMs', ask: 'call' },
  quorum: { handOver: 'transferLeadership' }
} as const

type Aliases<T, Names> = { readonly [Released in keyof Names]: T[Names[Released] & keyof T] }
type AliasesOf<Name extends keyof typeof RENAMED_MEMBERS> = Aliases<
  RunningSubsystems[Name],
  (typeof RENAMED_MEMBERS)[Name]
>

/** The names that `Broker.parts` had in earlier releases. */
export interface ReleasedNames {
  /** @deprecated Use `maintenance`. */
  readonly upkeep: RunningSubsystems['maintenance']
  /** @deprecated Use `quorumAdmin`. */
  readonly desk: RunningSubsystems['quorumAdmin']
  readonly cluster: AliasesOf<'cluster'>
  readonly coordinators: AliasesOf<'coordinators'> & {
    /** @deprecated Use `lag.groups`. */
    readonly groups: { readonly lag: RunningSubsystems['lag']['groups'] }
  }
  readonly diskWatch: AliasesOf<'diskWatch'>
  readonly partitions: AliasesOf<'partitions'> & {
    readonly lateSyncs: RecoverySyncs & { readonly over: RecoverySyncs['whenDurable'] }
    setAsideStrays(image: MetadataImage): void
  }
  readonly peers: AliasesOf<'peers'>
  readonly quorum: AliasesOf<'quorum'>
}

/** Adds the deprecated names to `running` and its subsystems themselves. */
export function withReleasedNames(running: RunningSubsystems): RunningSubsystems & ReleasedNames {
  const { coordinators, partitions } = running
  const groups = Object.assign(coordinators.groups, { lag: running.lag.groups })
  return Object.assign(running, {
    upkeep: running.maintenance,
    desk: running.quorumAdmin,
    cluster: alias(running.cluster, RENAMED_MEMBERS.cluster),
    coordinators: Object.assign(alias(coordinators, RENAMED_MEMBERS.coordinators), { groups }),
    diskWatch: alias(running.diskWatch, RENAMED_MEMBERS.diskWatch),
    partitions: Object.assign(alias(partitions, RENAMED_MEMBERS.partitions), {
      lateSyncs: alias(partitions.recoverySyncs, { over: 'whenDurable' }),
      setAsideStrays: (image: MetadataImage) => void [...partitions.cleanUpDirectories(image)]
    }),
    peers: alias(running.peers, RENAMED_MEMBERS.peers),
    quorum: alias(running.quorum, RENAMED_MEMBERS.quorum)
  })
}

function alias<T extends object, Names extends Record<string, keyof T>>(
  target: T,
  names: Names
): T & Aliases<T, Names> {
  const members = Object.entries(names).map(([releasedName, currentName]) => [releasedName, target[currentName]])
  return Object.assign(target, Object.fromEntries(members) as Aliases<T, Names>)
}
