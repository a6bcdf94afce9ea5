// Periodically samples the backlogs of the partitions led here, and the lag of the groups coordinated here.

import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { RejectedRequest } from '@streambus/diagnosis/lag'
import type { Peers } from '../../cluster/peers.ts'
import type { Groups } from '../../coordinator/group/groups.ts'
import { GroupTimelines, TIMELINE_LIMITS } from '../../coordinator/group/timeline.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { LocalBacklogs, type LocalBacklogsOptions } from '../../partition-access/backlog/local-backlogs.ts'
import type { RpcHandlers } from '../../rpc/table.ts'
import { ClusterEvidence, type EvidenceServices } from '../fates/cluster-evidence.ts'
import { FATE_TICK_MS, FateTracker } from '../fates/fate-tracker.ts'
import { ReaderFateLookup } from '../fates/reader-fates.ts'
import { unfinishedWork } from '../fates/unfinished-work.ts'
import { type BacklogServices, ClusterBacklogs, type ClusterBacklogsOptions } from './cluster-backlogs.ts'
import { GroupLag, type GroupLagOptions } from './group-lag.ts'
import { SAMPLE_MS } from './trend.ts'

export interface LagOptions
  extends LocalBacklogsOptions,
    Pick<ClusterBacklogsOptions, 'nodeId'>,
    Pick<GroupLagOptions, 'importedTopics'> {
  readonly image: MetadataImage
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
  readonly fates: Pick<FateTracker, 'flush'> & Pick<ReaderFateLookup, 'lookUp'>
  /** What the diagnosis needs to know of a group or a queue that this broker coordinates. */
  readonly readers: {
    members(groupId: string): readonly { readonly clientId: string; readonly clientHost: string }[]
    unfinishedWork(groupId: string, nowMs: number): ReturnType<typeof unfinishedWork>
  }
  readonly services: RpcHandlers<keyof (BacklogServices & EvidenceServices)>
  start(): void
  /** Call before the logs are closed. */
  stop(): void
}

export function createLag(options: LagOptions): LagMonitor {
  const { clock, importedTopics } = options
  const local = new LocalBacklogs(options)
  const backlogs = new ClusterBacklogs({ ...options, local })
  const timelines = new GroupTimelines(TIMELINE_LIMITS, groupId => groups.rebalanceEnded(groupId))
  const describe: GroupLagOptions['describe'] = groupId => options.groups().describe(groupId)
  const evidence = new ClusterEvidence({ ...options, local: local.evidence })
  const fateOptions = { ...options, describe, timelines, evidence, runtime: () => options.groups().runtime }
  const tracker = new FateTracker(fateOptions)
  const lookup = new ReaderFateLookup(fateOptions, tracker)
  const groups: GroupLag = new GroupLag({
    shards: () => options.groups().runtime.shards(),
    shardOf: groupId => options.groups().runtime.shardOf(groupId),
    describe,
    timelines,
    rejectedRequest: groupId => options.instruments?.clients?.groupFailure(groupId) ?? null,
    importedTopics,
    image: options.image,
    backlogs,
    clock
  })
  const tasks: PeriodicTask[] = []
  const repeat = (name: string, intervalMs: number, run: () => void): void =>
    void tasks.push(options.tasks.repeat({ name, isCritical: false, intervalMs }, run))
  const start = (): void => {
    repeat('consumer_lag', SAMPLE_MS, () => {
      local.sample()
      groups.sample()
    })
    repeat('record_fates', FATE_TICK_MS, () => tracker.tick())
  }
  const stop = (): void => {
    for (const task of tasks.splice(0)) task.stop()
    groups.stop()
    local.stop()
  }
  const fates: LagMonitor['fates'] = { flush: () => tracker.flush(), lookUp: (...args) => lookup.lookUp(...args) }
  const shardOf = (groupId: string) => options.groups().runtime.shardOf(groupId)
  const readers: LagMonitor['readers'] = {
    members: groupId => [...(shardOf(groupId)?.find(groupId)?.members.values() ?? [])],
    unfinishedWork(groupId, nowMs) {
      const shard = shardOf(groupId)
      const memberMs = shard?.find(groupId)?.members.size
        ? nowMs
        : (timelines.eventsOf(groupId).at(-1)?.timeMs ?? -Infinity)
      return unfinishedWork([...(shard?.ledgers.of(groupId) ?? [])], options.image, { nowMs, memberMs })
    }
  }
  const services = { ...backlogs.services, ...evidence.services }
  return { groups, timelines, backlogs, local, fates, readers, services, importedTopics, start, stop }
}
