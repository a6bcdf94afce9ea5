// The dependencies shared by the classes of a group shard (the groups of one __consumer_offsets partition).
import type { Prng } from '@streambus/base'
import type { GroupRecord } from '@streambus/protocol/group-records'
import type { ShardTimers } from '../runtime/shard.ts'
import type { LazyPatterns } from './consumer/subscription-regex.ts'
import type { GroupTopics } from './consumer/subscriptions.ts'
import type { GroupReporter } from './group-reporter.ts'
import type { GroupSettings, GroupTiming, ShareSettings } from './group-settings.ts'

export interface GroupContext {
  readonly timers: ShardTimers<GroupRecord>
  readonly settings: () => GroupSettings
  readonly timing: (groupId: string) => GroupTiming
  readonly shareSettings: (groupId: string) => ShareSettings
  readonly prng: Prng
  readonly reporter: GroupReporter
  /** The topic metadata. It includes the ACL version, because ACLs decide which topics a regex may match. */
  readonly topics: GroupTopics & { readonly acls: { readonly version: number } }
  readonly patterns: LazyPatterns
  /** Throws CoordinatorError if no further group may be created. */
  readonly admitNewGroup: () => void
  /** Whether the topic has a cleanup pause, during which its offsets do not expire. */
  readonly isCleanupPaused?: (topic: string) => boolean
}

/** The context of a class that manages the groups of one protocol. */
export interface ProtocolContext<G> extends GroupContext {
  /** Looks up a group of that protocol. Timers use it because their group may have been deleted or converted. */
  readonly find: (groupId: string) => G | undefined
}
