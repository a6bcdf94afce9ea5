// Periodically samples the backlogs of the partitions led here, and the lag of the groups coordinated here.
import type { RejectedRequest } from '@streambus/admin/lag'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { Peers } from '../../cluster/peers.ts'
import type { Groups } from '../../coordinator/group/groups.ts'
import { GroupTimelines, TIMELINE_LIMITS } from '../../coordinator/group/timeline.ts'
import { LocalBacklogs, type LocalBacklogsOptions } from '../../partition-access/backlog/local-backlogs.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import { type BacklogServices, ClusterBacklogs, type ClusterBacklogsOptions } from './cluster-backlogs.ts'
import { GroupLag, type GroupLagOptions } from './group-lag.ts'

/** The sampling interval for growth rates and trends. */
const SAMPLE_MS = 10_000

export interface LagOptions
  extends LocalBacklogsOptions,
    Pick<ClusterBacklogsOptions, 'nodeId' | 'image'>,
    Pick<GroupLagOptions, 'importedTopics'> {
  readonly tasks: PeriodicTasks
  /** Default: no request is known to be rejected. */
  readonly instruments?: { readonly clients: { groupFailure(groupId: string): RejectedRequest | null } | null }
  readonly others: Pick<Peers, 'call'>
  readonly groups: () => Pick<Groups, 'runtime' | 'describe'>
}

export interface LagMonitor extends Pick<GroupLagOptions, 'importedTopics'> {
  readonly groups: GroupLag
  /** The coordinator adds the groups' events here. The verdicts depend on them. */
  readonly timelines: GroupTimelines
  readonly backlogs: Pick<ClusterBacklogs, 'measure'>
  readonly local: LocalBacklogs
  readonly services: RpcHandlers<keyof BacklogServices>
  start(): void
  /** Call before the logs are closed. */
  stop(): void
}

export function createLag(options: LagOptions): LagMonitor {
  const { clock, importedTopics } = options
  const local = new LocalBacklogs(options)
  const backlogs = new ClusterBacklogs({ ...options, local })
  const timelines = new GroupTimelines(TIMELINE_LIMITS, groupId => groups.rebalanceEnded(groupId))
  const groups: GroupLag = new GroupLag({
    shards: () => options.groups().runtime.shards(),
    shardOf: groupId => options.groups().runtime.shardOf(groupId),
    describe: groupId => options.groups().describe(groupId),
    timelines,
    rejectedRequest: groupId => options.instruments?.clients?.groupFailure(groupId) ?? null,
    importedTopics,
    image: options.image,
    backlogs,
    clock
  })
  let task: PeriodicTask | null = null
  const start = (): void => {
    task = options.tasks.repeat({ name: 'consumer_lag', isCritical: false, intervalMs: SAMPLE_MS }, () => {
      local.sample()
      groups.sample()
    })
  }
  const stop = (): void => {
    task?.stop()
    groups.stop()
    local.stop()
  }
  return { groups, timelines, backlogs, local, services: backlogs.services, importedTopics, start, stop }
}
