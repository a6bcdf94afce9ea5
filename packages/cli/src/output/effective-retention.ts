// Computes a topic's effective retention, which exceeds its settings because only whole segments are deleted.
import { type ConfigEntry, ConfigResourceType, describeConfigs, isOverride } from '@streambus/admin'
import { formatBytes, formatDurationSetting } from '@streambus/base/format'
import { CLEANUP_PAUSE, parsePause, UNTIL_REMOVED } from '@streambus/broker/config'
import { KEEP_JOBS_SETTING } from '@streambus/protocol'
import { maxRetained, shorterLimit } from '@streambus/storage-log'
import type { ClusterClient } from '@streambus/wire-client'

export interface RetentionBounds {
  /** The maximum age of a record; null if there is no limit. */
  readonly ms: number | null
  /** The maximum size of a partition; null if there is no limit. */
  readonly bytesPerPartition: number | null
  readonly bytes: number | null
}

const UNBOUNDED: RetentionBounds = { ms: null, bytesPerPartition: null, bytes: null }
const LATEST_RECORDS = 'the latest record of each key'

/** Null if a required setting is missing. */
function retentionBoundsOf(configs: readonly ConfigEntry[], partitions: number): RetentionBounds | null {
  const byName = new Map(configs.map(config => [config.name, config]))
  const number = (name: string): number => Number(byName.get(name)?.value ?? Number.NaN)
  const isOverridden = (name: string): boolean => {
    const config = byName.get(name)
    return config !== undefined && isOverride(config)
  }
  // Unlike Kafka, StreamBus rolls segments early to keep retention close to its limits. A StreamBus broker is
  // recognized by the `flush.policy` setting, which Kafka lacks.
  const isStreamBus = byName.has('flush.policy')
  const settings = {
    deletes: (byName.get('cleanup.policy')?.value ?? '').split(',').some(policy => policy.trim() === 'delete'),
    retentionMs: number('retention.ms'),
    retentionBytes: number('retention.bytes'),
    segmentMs: number('segment.ms'),
    segmentBytes: number('segment.bytes'),
    maxMessageBytes: number('max.message.bytes'),
    hasOwnSegmentMs: !isStreamBus || isOverridden('segment.ms'),
    hasOwnSegmentBytes: !isStreamBus || isOverridden('segment.bytes')
  }
  if (Object.values(settings).some(Number.isNaN)) return null
  const local = {
    retentionMs: shorterLimit(number('local.retention.ms'), settings.retentionMs),
    retentionBytes: shorterLimit(number('local.retention.bytes'), settings.retentionBytes)
  }
  const isUploaded = isStreamBus && isOn(configs, 'remote.storage.enable') && !isOn(configs, 'remote.log.copy.disable')
  const { ms, bytes } = maxRetained(isUploaded ? { ...settings, local } : settings)
  return { ms, bytesPerPartition: bytes, bytes: bytes === null ? null : bytes * partitions }
}

function isOn(configs: readonly ConfigEntry[], setting: string): boolean {
  return configs.some(({ name, value }) => name === setting && value?.trim().toLowerCase() === 'true')
}

function isCompacted(configs: readonly ConfigEntry[]): boolean {
  return configs.some(({ name, value }) => name === 'cleanup.policy' && value?.includes('compact'))
}

/** The effective retention of an existing topic. Throws BrokerError. */
export async function readEffectiveRetention(cluster: ClusterClient, name: string): Promise<EffectiveRetention> {
  const partitions = (await cluster.topic(name)).partitions.length
  const configs = await describeConfigs(cluster, { type: ConfigResourceType.topic, name })
  return effectiveRetentionOf(configs, partitions)
}

/** Computed from all topic settings, including inherited ones. */
export function effectiveRetentionOf(configs: readonly ConfigEntry[], partitions: number): EffectiveRetention {
  const bounds = retentionBoundsOf(configs, partitions)
  if (bounds === null) return { bounds, text: null }
  const limits = limitsText(bounds, configs, partitions)
  if (!isOn(configs, KEEP_JOBS_SETTING) || (bounds.ms === null && bounds.bytes === null))
    return { bounds, text: withPause(limits, configs) }
  const kept = isCompacted(configs) ? LATEST_RECORDS : 'everything'
  const text = `${kept} from the oldest unfinished job on; before that job, ${limits}`
  return { bounds: UNBOUNDED, text: withPause(text, configs) }
}

export interface EffectiveRetention {
  readonly bounds: RetentionBounds | null
  readonly text: string | null
}

/** Begins the description of a topic's limits with its cleanup pause, if it has one. */
function withPause(limits: string, configs: readonly ConfigEntry[]): string {
  const value = configs.find(({ name }) => name === CLEANUP_PAUSE)?.value ?? ''
  const pause = parsePause(value)
  if (pause === null) return limits
  const end = value === UNTIL_REMOVED ? `${CLEANUP_PAUSE} is removed` : value
  return `everything while cleanup is paused, ${'endMs' in pause ? 'until' : 'for'} ${end}; then ${limits}`
}

/** For example: 'all records for 3d, at most 3d 18h; at most 6.25 GB per partition, 18.8 GB in all 3'. */
function limitsText(
  { ms, bytesPerPartition, bytes }: RetentionBounds,
  configs: readonly ConfigEntry[],
  partitions: number
) {
  const subject = isCompacted(configs) ? LATEST_RECORDS : 'all records'
  if (ms === null && bytesPerPartition === null) return `${subject}, indefinitely`
  const retentionMs = Number(configs.find(({ name }) => name === 'retention.ms')?.value)
  const time =
    ms === null ? 'indefinitely' : `for ${formatDurationSetting(retentionMs)}, at most ${formatDurationSetting(ms)}`
  if (bytesPerPartition === null) return `${subject} ${time}; no size limit`
  const totalText = partitions === 1 ? '' : `, ${formatBytes(bytes ?? 0)} in all ${partitions}`
  return `${subject} ${time}; at most ${formatBytes(bytesPerPartition)} per partition${totalText}`
}
