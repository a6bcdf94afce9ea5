// Creates the group coordinator and connects it to its topic and its settings.
import type { Clock, Prng } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord } from '@streambus/protocol/group-records'
import { groupValue } from '../../config/group.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { Commands } from '../../controller/controller.ts'
import { OFFSETS_TOPIC } from '../../metadata/topic-names.ts'
import type { PartitionSet } from '../../partition/partition-set.ts'
import { CoordinatorRuntime, type PendingLeadership } from '../runtime/coordinator-runtime.ts'
import { InternalTopic } from '../runtime/internal-topic.ts'
import type { HostProbe } from '../runtime/shard-host.ts'
import type { LazyPatterns } from './consumer/lazy-patterns.ts'
import type { GroupTopics } from './consumer/subscriptions.ts'
import { type GroupDescription, overview } from './describe.ts'
import { GroupCoordinator } from './group-coordinator.ts'
import type { GroupProbe } from './group-probe.ts'
import type { GroupSettings, GroupTiming } from './group-settings.ts'
import { GroupShard } from './group-shard.ts'
import type { GroupListener } from './offsets/offset-listener.ts'

export interface GroupsOptions {
  readonly controller: Commands
  readonly partitions: Pick<PartitionSet, 'leader'>
  readonly clock: Clock
  readonly prng: Prng
  /** Settings in force now. */
  readonly settings: () => ConfigValues
  /** Receives every commit, for the lag. */
  readonly listener: GroupListener
  readonly patterns: LazyPatterns
  readonly probe: GroupProbe
  readonly hostProbe: HostProbe
  readonly pendingLeadership?: PendingLeadership
}

/** The group coordinator of this broker over the partitions that it leads, and what there is to see of its groups. */
export class Groups {
  readonly coordinator: GroupCoordinator
  readonly runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly topic: InternalTopic
  readonly #topics: GroupTopics

  constructor(options: GroupsOptions) {
    const { controller, partitions, clock, prng, patterns, settings, hostProbe, listener } = options
    this.#topics = controller.image
    this.topic = new InternalTopic(OFFSETS_TOPIC, controller, () => ({
      partitionCount: settings()['offsets.topic.num.partitions'],
      replicationFactor: settings()['offsets.topic.replication.factor'],
      segmentBytes: settings()['offsets.topic.segment.bytes']
    }))
    const probe = withListener(options.probe, listener)
    this.runtime = new CoordinatorRuntime<GroupShard, GroupRecord>({
      topic: OFFSETS_TOPIC,
      partitionCount: () => this.topic.partitionCount,
      leader: index => partitions.leader(OFFSETS_TOPIC, index),
      pendingLeadership: options.pendingLeadership,
      clock,
      format: { encode: encodeGroupRecord, decode: decodeGroupRecord },
      createShard: timers => {
        const shared = { prng, probe, offsets: listener, topics: this.#topics, patterns }
        const timing = (groupId: string) => groupTiming(controller.image.configsOf('group', groupId), settings())
        return new GroupShard({ ...shared, timers, timing, settings: () => groupSettings(settings()) })
      },
      commitTimeoutMs: () => settings()['offsets.commit.timeout.ms'],
      probe: hostProbe
    })
    this.coordinator = new GroupCoordinator(this.runtime, { topics: this.#topics, patterns })
    controller.onImage(changed => {
      this.#forgetDeleted(changed)
      return null
    })
  }

  /** Whoever waits gets the error, which should make clients try again. */
  close(error: ErrorName): void {
    this.runtime.close(error)
  }

  describe(groupId: string): GroupDescription | null {
    const group = this.runtime.shardOf(groupId)?.find(groupId)
    return group === undefined ? null : overview(group, this.#topics)
  }

  /** In the same turn as their deletion, so that no commit for a topic of the same name comes between. */
  #forgetDeleted(changed: ReadonlySet<string>): void {
    const deleted = new Set<string>()
    for (const name of changed) if (this.#topics.topicByName(name) === undefined) deleted.add(name)
    if (deleted.size > 0) this.runtime.tellAll(shard => shard.topicsDeleted(deleted))
  }
}

function withListener(probe: GroupProbe, listener: GroupListener): GroupProbe {
  return {
    ...probe,
    groupDeleted(groupId) {
      listener.groupDeleted(groupId)
      probe.groupDeleted(groupId)
    }
  }
}

function groupTiming(own: ReadonlyMap<string, string>, broker: ConfigValues): GroupTiming {
  return {
    sessionTimeoutMs: groupValue('consumer.session.timeout.ms', own, broker),
    heartbeatIntervalMs: groupValue('consumer.heartbeat.interval.ms', own, broker),
    assignmentIntervalMs: groupValue('consumer.assignment.interval.ms', own, broker)
  }
}

function groupSettings(values: ConfigValues): GroupSettings {
  return {
    sessionTimeoutMinMs: values['group.min.session.timeout.ms'],
    sessionTimeoutMaxMs: values['group.max.session.timeout.ms'],
    initialRebalanceDelayMs: values['group.initial.rebalance.delay.ms'],
    membersMax: values['group.max.size'],
    metadataBytesMax: values['offset.metadata.max.bytes'],
    offsetsRetentionMs: values['offsets.retention.minutes'] * 60_000,
    expiryCheckMs: values['offsets.retention.check.interval.ms'],
    consumer: {
      membersMax: values['group.consumer.max.size'],
      assignors: values['group.consumer.assignors'],
      migrationPolicy: values['group.consumer.migration.policy']
    }
  }
}
