// Checks the settings of a topic and converts them to the form that partitions use.
import type { BatchRules, CodecName, TimestampType } from '@streambus/protocol/records'
import { type LogConfig, segmentLimits } from '@streambus/storage-log'
import type { ConfigValues } from './schema.ts'
import { LONG_MAX } from './setting.ts'
import { didYouMean } from './suggest.ts'
import {
  IGNORED_TOPIC_SETTINGS,
  inheritedValue,
  isTopicSettingName,
  TOPIC_SETTING_NAMES,
  TOPIC_SETTINGS,
  type TopicSettingName,
  type TopicValues
} from './topic-schema.ts'
import { type TieringSettings, tieringOf } from './topic-tiering.ts'

/** The settings of one topic in the shape that partitions use. */
export interface TopicSettings {
  readonly log: LogConfig
  readonly flushPolicy: 'synced' | 'os'
  readonly compressionType: 'producer' | CodecName
  readonly maxMessageBytes: number
  /** Maximum decompressed size of a batch. */
  readonly unpackedBytesMax: number
  readonly isCompacted: boolean
  readonly messageTimestampType: TimestampType
  readonly messageTimestampBeforeMaxMs: number
  readonly messageTimestampAfterMaxMs: number
  readonly jobIds: { readonly windowMs: number; readonly countMax: number }
  /** How long the idempotency key of an HTTP request prevents duplicates. */
  readonly idempotencyWindowMs: number
  /** The configured min.insync.replicas, or null if unset. `effectiveMinInSync` gives the enforced value. */
  readonly minInsyncReplicas: number | null
  /** Whether cleanup.policy includes `delete`. Otherwise retention removes nothing. */
  readonly retentionDeletes: boolean
  /** The tiered storage settings, or null if nothing is uploaded. If set, retention in `log` covers both tiers. */
  readonly tiering: TieringSettings | null
  /** Whether the remote segments must be deleted because tiering was disabled. */
  readonly deletesRemote: boolean
  /** Whether share groups may write their dead letters to the topic. Default: false. */
  readonly acceptsDeadLetters?: boolean
  /** How keys and values are validated against schemas, or null if they are not. */
  readonly schemaRules: SchemaRules | null
}

/** How a key or value is validated: not at all, by its schema id, or also against that schema. */
export type SchemaRule = 'none' | 'id' | 'payload'

export interface SchemaRules {
  readonly key: SchemaRule
  readonly value: SchemaRule
}

export interface TopicConfigProblem {
  readonly name: string
  readonly message: string
}

/** The rules that a producer's batch must meet. `inlineBytesMax` limits what is decompressed at once. */
export function batchRulesOf(
  settings: TopicSettings,
  { apiVersion, nowMs, inlineBytesMax }: Readonly<Record<'apiVersion' | 'nowMs' | 'inlineBytesMax', number>>
): BatchRules {
  return {
    maxMessageBytes: settings.maxMessageBytes,
    isCompacted: settings.isCompacted,
    timestampType: settings.messageTimestampType,
    nowMs,
    timestampBeforeMaxMs: settings.messageTimestampBeforeMaxMs,
    timestampAfterMaxMs: settings.messageTimestampAfterMaxMs,
    apiVersion,
    checkRecords: true,
    targetCodec: settings.compressionType,
    decompressedBytesMax: Math.min(settings.unpackedBytesMax, inlineBytesMax)
  }
}

/** Whether backups leave out the records of a topic with these settings. */
export function isExcludedFromBackup(configs: ReadonlyMap<string, string>): boolean {
  return configs.get('streambus.backup.enable')?.trim().toLowerCase() === 'false'
}

/** Which replicas of a topic may lead; see ElectionRule. */
export function electionRule(
  configs: ReadonlyMap<string, string>,
  broker: ConfigValues
): { readonly isUncleanAllowed: boolean; readonly mayLoseUnflushed: boolean; readonly isCompacted: boolean } {
  return {
    isUncleanAllowed: topicValue('unclean.leader.election.enable', configs, broker),
    mayLoseUnflushed: topicValue('flush.policy', configs, broker) === 'os',
    isCompacted: topicValue('cleanup.policy', configs, broker).includes('compact')
  }
}

/** Whether share groups may write their dead letters to a topic with these settings. */
export function acceptsDeadLetters(configs: ReadonlyMap<string, string>): boolean {
  return configs.get('errors.deadletterqueue.group.enable')?.trim().toLowerCase() === 'true'
}

/** Validates a topic's overrides, individually and in combination. */
export function validateTopicConfigs(configs: ReadonlyMap<string, string>): readonly TopicConfigProblem[] {
  const problems: TopicConfigProblem[] = []
  for (const [name, text] of configs) {
    const message = topicConfigProblem(name, text)
    if (message !== null) problems.push({ name, message })
  }
  if (problems.length === 0) checkCombinations(configs, problems)
  return problems
}

/** Validates one topic setting, and returns the error or null. */
export function topicConfigProblem(name: string, text: string): string | null {
  const setting = isTopicSettingName(name) ? TOPIC_SETTINGS[name].setting : IGNORED_TOPIC_SETTINGS.get(name)
  if (setting === undefined) {
    const topicEquivalent = TOPIC_SETTING_NAMES.find(topicSetting => inheritsFrom(topicSetting, name))
    const hint =
      topicEquivalent === undefined
        ? didYouMean(name, TOPIC_SETTING_NAMES)
        : `: the topic setting is ${topicEquivalent}`
    return `${name} is not a topic setting${hint}`
  }
  const parsed = setting.parse(text)
  return 'problem' in parsed ? `${name} is "${text}": must be ${parsed.problem}` : null
}

/** Whether the broker setting `name`, with or without its `log.` prefix, provides the default of `topicSetting`. */
function inheritsFrom(topicSetting: TopicSettingName, name: string): boolean {
  return TOPIC_SETTINGS[topicSetting].ancestors.some(
    ancestor => ancestor.name === name || ancestor.name === `log.${name}`
  )
}

/** Resolves every topic setting from the overrides and `broker`. An override that cannot be parsed is ignored. */
export function topicValues(configs: ReadonlyMap<string, string>, broker: ConfigValues): TopicValues {
  return Object.fromEntries(TOPIC_SETTING_NAMES.map(name => [name, topicValue(name, configs, broker)])) as TopicValues
}

function topicValue<Name extends keyof TopicValues>(
  name: Name,
  configs: ReadonlyMap<string, string>,
  broker: ConfigValues
): TopicValues[Name] {
  const text = configs.get(name)
  const parsed = text === undefined ? null : TOPIC_SETTINGS[name].setting.parse(text)
  return (parsed !== null && 'value' in parsed ? parsed.value : inheritedValue(name, broker)) as TopicValues[Name]
}

/** Applies a topic's overrides to the broker's defaults. */
export function topicSettings(configs: ReadonlyMap<string, string>, broker: ConfigValues): TopicSettings {
  const values = topicValues(configs, broker)
  const flushPolicy = values['flush.policy']
  const compressionType = values['compression.type']
  const maxMessageBytes = values['max.message.bytes']
  const retentionDeletes = values['cleanup.policy'].includes('delete')
  const isCompacted = values['cleanup.policy'].includes('compact') && !values['remote.storage.enable']
  const maxCompactionLagMs = values['max.compaction.lag.ms']
  const retention = { retentionBytes: values['retention.bytes'], retentionMs: values['retention.ms'] }
  const tiering = tieringOf(values)
  const limits = segmentLimits({
    ...retention,
    ...(tiering !== null && { local: tiering.local }),
    deletes: retentionDeletes,
    segmentMs: values['segment.ms'],
    segmentBytes: values['segment.bytes'],
    maxMessageBytes,
    hasOwnSegmentMs: isOverridden('segment.ms', configs),
    hasOwnSegmentBytes: isOverridden('segment.bytes', configs)
  })
  // The active segment is never compacted, so it must roll within max.compaction.lag.ms.
  const segmentMs = isCompacted ? Math.min(limits.segmentMs, maxCompactionLagMs) : limits.segmentMs
  return {
    log: {
      segmentBytes: limits.segmentBytes,
      segmentMs,
      ...(limits.localSegmentMs !== undefined && { localSegmentMs: limits.localSegmentMs }),
      segmentJitterMs: Math.min(values['segment.jitter.ms'], segmentMs),
      indexIntervalBytes: values['index.interval.bytes'],
      indexBytesMax: values['segment.index.bytes'],
      ...(retentionDeletes ? retention : { retentionBytes: -1, retentionMs: -1 }),
      maxMessageBytes,
      flushMessages: values['flush.messages'],
      flushMs: values['flush.ms'],
      flushPolicy,
      minCompactionLagMs: values['min.compaction.lag.ms'],
      maxCompactionLagMs,
      minCleanableDirtyRatio: values['min.cleanable.dirty.ratio'],
      deleteRetentionMs: values['delete.retention.ms'],
      producerIdExpirationMs: broker['producer.id.expiration.ms']
    },
    flushPolicy,
    compressionType: compressionType === 'uncompressed' ? 'none' : compressionType,
    maxMessageBytes,
    unpackedBytesMax: broker['message.max.unpacked.bytes'],
    isCompacted,
    messageTimestampType: values['message.timestamp.type'],
    messageTimestampBeforeMaxMs: values['message.timestamp.before.max.ms'],
    messageTimestampAfterMaxMs: values['message.timestamp.after.max.ms'],
    jobIds: { windowMs: values['streambus.job.id.window.ms'], countMax: values['streambus.job.id.count.max'] },
    acceptsDeadLetters: acceptsDeadLetters(configs),
    idempotencyWindowMs: values['streambus.idempotency.window.ms'],
    minInsyncReplicas: values['min.insync.replicas'],
    retentionDeletes,
    tiering,
    deletesRemote: !values['remote.storage.enable'] && values['remote.log.delete.on.disable'],
    schemaRules: schemaRules(values)
  }
}

function schemaRules(values: TopicValues): SchemaRules | null {
  const rule = (field: 'key' | 'value'): SchemaRule => {
    const configuredRule = values[`streambus.${field}.schema.validation`]
    return configuredRule === 'none' && values[`confluent.${field}.schema.validation`] ? 'id' : configuredRule
  }
  const rules = { key: rule('key'), value: rule('value') }
  return rules.key === 'none' && rules.value === 'none' ? null : rules
}

/** Whether the topic has a valid override for `name`. */
function isOverridden(name: string, configs: ReadonlyMap<string, string>): boolean {
  const text = configs.get(name)
  return text !== undefined && topicConfigProblem(name, text) === null
}

export const LEGACY_TIMESTAMP_LIMIT = 'message.timestamp.difference.max.ms'
export const TIMESTAMP_LIMITS = ['message.timestamp.before.max.ms', 'message.timestamp.after.max.ms']

/** Checks the constraints between settings, like Kafka's LogConfig.validate. */
function checkCombinations(configs: ReadonlyMap<string, string>, problems: TopicConfigProblem[]): void {
  const numericValue = (name: string): number => Number(configs.get(name) ?? Number.NaN)
  const lagMin = numericValue('min.compaction.lag.ms')
  const lagMax = numericValue('max.compaction.lag.ms')
  if (lagMin > lagMax) {
    const message = `min.compaction.lag.ms is ${lagMin}: must be at most max.compaction.lag.ms, ${lagMax}`
    problems.push({ name: 'min.compaction.lag.ms', message })
  }
  // Ignoring this legacy limit would accept records that Kafka rejects, unless both of its replacements are set.
  if (numericValue(LEGACY_TIMESTAMP_LIMIT) < LONG_MAX && !TIMESTAMP_LIMITS.every(name => configs.has(name))) {
    const message = `${LEGACY_TIMESTAMP_LIMIT} is not enforced: set ${TIMESTAMP_LIMITS.join(' and ')}`
    problems.push({ name: LEGACY_TIMESTAMP_LIMIT, message })
  }
}
