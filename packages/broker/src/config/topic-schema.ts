// The table of all topic settings, and the broker settings that provide their defaults.
import { CLEANUP_PAUSE_SETTING } from './cleanup-pause.ts'
import { type ConfigValues, SETTINGS, type SettingName } from './schema.ts'
import { boolean, LONG_MAX, list, long, oneOf, type Setting, string, type ValueOf } from './setting.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS

/** A broker setting that provides a topic setting's default. `unitMs` converts its minutes or hours to ms. */
export interface ParentSetting {
  readonly name: SettingName
  readonly unitMs: number
}

/** A topic setting's definition, and the broker settings that provide its default, in order of precedence. */
export interface TopicSetting<T> {
  readonly setting: Setting<T>
  readonly ancestors: readonly ParentSetting[]
}

const THROTTLED_REPLICAS_OPTIONS = {
  default: [],
  item: /^(\*|\d+:\d+)$/,
  allowed: '* or a comma-separated list of partition:broker'
} as const
const MESSAGE_FORMAT_DOC = 'No effect: records are always stored and served in format v2.'

const SCHEMA_VALIDATION_OPTIONS = {
  values: ['none', 'id', 'payload'],
  default: 'none'
} as const

/**
 * Every topic setting of Kafka 4.3, remote.copy.lag.* of Kafka 4.4, flush.policy, and the settings for schemas, dead
 * letters and deletion protection. Settings that have no effect here are still stored and returned by DescribeConfigs.
 */
export const TOPIC_SETTINGS = {
  'cleanup.policy': inheritFrom('log.cleanup.policy'),
  'compression.gzip.level': inheritFrom('compression.gzip.level'),
  'compression.lz4.level': inheritFrom('compression.lz4.level'),
  'compression.type': inheritFrom('compression.type'),
  'compression.zstd.level': inheritFrom('compression.zstd.level'),
  'confluent.key.schema.validation': topicOnly(
    boolean({ default: false, doc: "Confluent's name for streambus.key.schema.validation=id." })
  ),
  'confluent.value.schema.validation': topicOnly(
    boolean({
      default: false,
      doc: "Confluent's name for streambus.value.schema.validation=id."
    })
  ),
  'delete.retention.ms': inheritFrom('log.cleaner.delete.retention.ms'),
  'errors.deadletterqueue.group.enable': topicOnly(
    boolean({ default: false, doc: 'Whether share groups may use this topic as their dead-letter topic.' })
  ),
  'file.delete.delay.ms': inheritFrom('log.segment.delete.delay.ms'),
  'flush.messages': inheritFrom('log.flush.interval.messages'),
  'flush.ms': inheritFrom('log.flush.interval.ms'),
  'flush.policy': inheritFrom('log.flush.policy'),
  'follower.replication.throttled.replicas': topicOnly(
    list({
      ...THROTTLED_REPLICAS_OPTIONS,
      doc: 'No effect: follower.replication.throttled.rate applies to every partition being reassigned.'
    })
  ),
  'index.interval.bytes': inheritFrom('log.index.interval.bytes'),
  'leader.replication.throttled.replicas': topicOnly(
    list({
      ...THROTTLED_REPLICAS_OPTIONS,
      doc: 'No effect: follower.replication.throttled.rate applies to every partition being reassigned.'
    })
  ),
  'local.retention.bytes': inheritFrom('log.local.retention.bytes'),
  'local.retention.ms': inheritFrom('log.local.retention.ms'),
  'max.compaction.lag.ms': inheritFrom('log.cleaner.max.compaction.lag.ms'),
  'max.message.bytes': inheritFrom('message.max.bytes'),
  'message.timestamp.after.max.ms': inheritFrom('log.message.timestamp.after.max.ms'),
  'message.timestamp.before.max.ms': inheritFrom('log.message.timestamp.before.max.ms'),
  'message.timestamp.type': inheritFrom('log.message.timestamp.type'),
  'min.cleanable.dirty.ratio': inheritFrom('log.cleaner.min.cleanable.ratio'),
  'min.compaction.lag.ms': inheritFrom('log.cleaner.min.compaction.lag.ms'),
  'min.insync.replicas': inheritFrom('min.insync.replicas'),
  preallocate: inheritFrom('log.preallocate'),
  'remote.copy.lag.bytes': topicOnly(
    long({
      default: -1,
      min: -1,
      doc: 'A closed segment is uploaded once this many bytes follow it, or by remote.copy.lag.ms if that is sooner. -1: the local retention size.'
    })
  ),
  'remote.copy.lag.ms': topicOnly(
    long({
      default: 0,
      min: -1,
      doc: 'A closed segment is uploaded once its newest record is this old, or by remote.copy.lag.bytes if that is sooner. -1: the local retention time.'
    })
  ),
  'remote.log.copy.disable': topicOnly(
    boolean({ default: false, doc: 'Stops the uploads of a tiered topic. Its remote segments stay until they expire.' })
  ),
  'remote.log.delete.on.disable': topicOnly(
    boolean({
      default: false,
      doc: 'Allows remote.storage.enable=false on a tiered topic, which deletes its remote segments.'
    })
  ),
  'remote.storage.enable': topicOnly(
    boolean({
      default: false,
      doc: 'Uploads closed segments to remote.storage.url, so that local.retention.* can delete them from the disks. A tiered topic is never compacted.'
    })
  ),
  'retention.bytes': inheritFrom('log.retention.bytes'),
  'retention.ms': inheritFromFirst<number>(
    { ...SETTINGS['log.retention.ms'], doc: 'How long records are retained. -1: no limit.' },
    [
      { name: 'log.retention.ms', unitMs: 1 },
      { name: 'log.retention.minutes', unitMs: MINUTE_MS },
      { name: 'log.retention.hours', unitMs: HOUR_MS }
    ]
  ),
  'segment.bytes': inheritFrom('log.segment.bytes'),
  'segment.index.bytes': inheritFrom('log.index.size.max.bytes'),
  'segment.jitter.ms': inheritFromFirst<number>(
    {
      ...SETTINGS['log.roll.jitter.ms'],
      doc: 'Maximum random jitter subtracted from segment.ms, so that logs do not all roll at once.'
    },
    [
      { name: 'log.roll.jitter.ms', unitMs: 1 },
      { name: 'log.roll.jitter.hours', unitMs: HOUR_MS }
    ]
  ),
  'segment.ms': inheritFromFirst<number>(
    {
      ...SETTINGS['log.roll.ms'],
      doc: 'Age at which a log rolls a new segment. A topic that does not set it rolls at a quarter of its retention.ms if that is shorter.'
    },
    [
      { name: 'log.roll.ms', unitMs: 1 },
      { name: 'log.roll.hours', unitMs: HOUR_MS }
    ]
  ),
  'streambus.backup.enable': topicOnly(
    boolean({
      default: true,
      doc: "If false, the continuous backup and `streambus backup` leave out this topic's records, and a restore creates it empty."
    })
  ),
  'streambus.deletion.protection': topicOnly(
    boolean({
      default: false,
      doc: 'Rejects the deletion of the topic, and DeleteRecords, with POLICY_VIOLATION. Retention and compaction still apply.'
    })
  ),
  'streambus.idempotency.window.ms': topicOnly(
    long({
      default: 600_000,
      min: 1000,
      doc: 'How long the Idempotency-Key of an HTTP request prevents duplicates. Keys have the limits of job ids.'
    })
  ),
  'streambus.job.id.count.max': topicOnly(
    long({
      default: 50_000_000,
      min: 1,
      doc: 'The most job ids that a partition may have within streambus.job.id.window.ms. Each takes up to 64 bytes of memory on the leader.'
    })
  ),
  'streambus.job.id.partitions': topicOnly(
    long({
      default: 0,
      min: 0,
      doc: 'The number of partitions over which the ids of keyless jobs, and the idempotency keys of keyless HTTP requests, are hashed. The first such job replaces 0 with the partition count. After a change, earlier ids may be added again.'
    })
  ),
  'streambus.job.id.window.ms': topicOnly(
    long({
      default: 24 * HOUR_MS,
      min: 1000,
      doc: 'How long after a job is due its id still prevents duplicates.'
    })
  ),
  'streambus.key.schema.validation': topicOnly(
    oneOf({
      ...SCHEMA_VALIDATION_OPTIONS,
      doc: 'Schema validation of record keys against the subject TOPIC-key, with the modes of streambus.value.schema.validation.'
    })
  ),
  'streambus.retention.keep.unfinished.jobs': topicOnly(
    boolean({
      default: false,
      doc: 'Retention, by time or size, deletes only records that every share group of the topic has finished, and none while it has no share group.'
    })
  ),
  'streambus.value.schema.validation': topicOnly(
    oneOf({
      ...SCHEMA_VALIDATION_OPTIONS,
      doc: 'Schema validation of record values. id: reject a value without a schema id of the subject TOPIC-value. payload: also reject a value that does not match that schema.'
    })
  ),
  'streambus.cleanup.paused.until': topicOnly(CLEANUP_PAUSE_SETTING),
  'unclean.leader.election.enable': inheritFrom('unclean.leader.election.enable')
} as const

/**
 * Topic settings of Kafka releases before 4.3, which migration tools copy. They are stored, have no effect,
 * and are described only for topics that set them.
 */
export const IGNORED_TOPIC_SETTINGS: ReadonlyMap<string, Setting<unknown>> = new Map(
  Object.entries({
    'message.downconversion.enable': boolean({ default: true, doc: MESSAGE_FORMAT_DOC }),
    'message.format.version': string({ default: '', doc: MESSAGE_FORMAT_DOC }),
    'message.timestamp.difference.max.ms': long({
      default: LONG_MAX,
      min: 0,
      doc: 'No effect: replaced by message.timestamp.before.max.ms and message.timestamp.after.max.ms.'
    })
  }) as [string, Setting<unknown>][]
)

export type TopicSettingName = keyof typeof TOPIC_SETTINGS

/** A value for every topic setting, typed by the table. */
export type TopicValues = {
  readonly [Name in TopicSettingName]: ValueOf<(typeof TOPIC_SETTINGS)[Name]['setting']>
}

export const TOPIC_SETTING_NAMES = Object.keys(TOPIC_SETTINGS).sort() as readonly TopicSettingName[]

/** Safe for untrusted names, such as `__proto__`. */
export function isTopicSettingName(name: string): name is TopicSettingName {
  return Object.hasOwn(TOPIC_SETTINGS, name)
}

/** The value for a topic that does not override the setting. */
export function inheritedValue(name: TopicSettingName, broker: ConfigValues): unknown {
  const { setting, ancestors } = TOPIC_SETTINGS[name]
  for (const ancestor of ancestors) {
    const value = broker[ancestor.name]
    if (value !== null) return toMilliseconds(value, ancestor.unitMs)
  }
  return setting.default
}

/** Converts a duration to milliseconds. −1 means "no limit" in every unit, and is not converted. */
function toMilliseconds(value: unknown, unitMs: number): unknown {
  return unitMs === 1 || typeof value !== 'number' || value < 0 ? value : value * unitMs
}

function inheritFrom<Name extends SettingName>(name: Name): TopicSetting<ConfigValues[Name]> {
  return { setting: SETTINGS[name] as unknown as Setting<ConfigValues[Name]>, ancestors: [{ name, unitMs: 1 }] }
}

function inheritFromFirst<T>(base: Setting<T | null>, ancestors: readonly ParentSetting[]): TopicSetting<T> {
  return { setting: base as Setting<T>, ancestors }
}

function topicOnly<T>(setting: Setting<T>): TopicSetting<T> {
  return { setting, ancestors: [] }
}
