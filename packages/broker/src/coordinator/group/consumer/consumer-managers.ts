// Creates and connects the classes that manage consumer protocol groups.
import type { Prng } from '@streambus/base'
import type { GroupRecord } from '@streambus/protocol/group-records'
import type { ShardTimers } from '../../runtime/shard.ts'
import type { PartitionAssignor } from '../assignor/assignor.ts'
import { rangeAssignor } from '../assignor/range.ts'
import { uniformAssignor } from '../assignor/uniform.ts'
import type { GroupProbe } from '../group-probe.ts'
import type { GroupSettings, GroupTiming } from '../group-settings.ts'
import { ClassicMembers } from './classic-members.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { ConsumerGroupManager } from './consumer-group-manager.ts'
import { MemberTimeouts } from './member-timeouts.ts'
import { Migration } from './migration.ts'
import { RegexRefresh } from './regex-refresh.ts'
import type { LazyPatterns } from './subscription-regex.ts'
import type { GroupTopics } from './subscriptions.ts'

export interface ConsumerManagersOptions {
  readonly timers: ShardTimers<GroupRecord>
  readonly settings: () => GroupSettings
  readonly timing: (groupId: string) => GroupTiming
  readonly prng: Prng
  readonly probe: GroupProbe
  readonly topics: GroupTopics
  readonly patterns: LazyPatterns
  /** Looks up a consumer protocol group. */
  readonly find: (groupId: string) => ConsumerGroup | undefined
}

export interface ConsumerManagers {
  readonly manager: ConsumerGroupManager
  readonly classicMembers: ClassicMembers
  readonly timeouts: MemberTimeouts
  readonly migration: Migration
}

const ASSIGNORS: ReadonlyMap<string, PartitionAssignor> = new Map(
  [uniformAssignor, rangeAssignor].map(assignor => [assignor.name, assignor])
)

export function createConsumerManagers(options: ConsumerManagersOptions): ConsumerManagers {
  const { settings } = options
  const migration = new Migration(options)
  const timeouts = new MemberTimeouts({
    ...options,
    downgrade: (group, without, nowMs) => migration.downgrade(group, without, { by: null, nowMs })
  })
  const changed = (group: ConsumerGroup, nowMs: number): void =>
    timeouts.reportRebalance(group.groupId, 'topics_changed', nowMs)
  const regexes = new RegexRefresh({ ...options, changed })
  const assignorOf = (name: string): PartitionAssignor =>
    ASSIGNORS.get(name) ?? ASSIGNORS.get(settings().consumer.assignors[0] ?? '') ?? uniformAssignor
  const all = { ...options, migration, timeouts, regexes, assignorOf }
  return { manager: new ConsumerGroupManager(all), classicMembers: new ClassicMembers(all), timeouts, migration }
}
