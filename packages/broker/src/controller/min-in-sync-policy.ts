// Resolves min.insync.replicas across topic, broker and cluster settings, and derives the records that a change needs.

import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import {
  defaultMinInSync,
  MIN_IN_SYNC,
  type MinInSyncSetting,
  minInSyncOfTopic,
  parseMinInSync,
  replicationFactorOf
} from '../metadata/min-in-sync.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { partitionRecord } from './broker-changes.ts'
import { withMinInSync } from './election.ts'

const ALL_BROKERS = ''

export interface MinInSyncPolicyOptions {
  readonly image: MetadataImage
  readonly nodeId: number
  /** The min.insync.replicas of this broker's static configuration. */
  readonly staticSetting: MinInSyncSetting
  /**
   * Whether brokers of inter-broker protocol version 0 may still run, or return after a rollback. They commit records
   * regardless of the ELR, and cannot compute the default min.insync.replicas. The controller therefore stores that
   * default as a topic setting marked `isAutomatic`.
   */
  readonly hasOlderBrokers: () => boolean
}

/** Dynamic settings that are about to be committed, by broker id or ALL_BROKERS. */
type PendingSettings = ReadonlyMap<string, MinInSyncSetting>
const NONE_PENDING: PendingSettings = new Map()

type ConfigRecord = Extract<MetadataRecord, { type: 'config' }>

export class MinInSyncPolicy {
  readonly #options: MinInSyncPolicyOptions

  constructor(options: MinInSyncPolicyOptions) {
    this.#options = options
  }

  /** The setting that this broker enforces as a leader. */
  forLeader(topic: Pick<TopicImage, 'configs' | 'automatic'>): MinInSyncSetting {
    return minInSyncOfTopic(topic, this.#brokerSetting(this.#options.nodeId, NONE_PENDING))
  }

  /**
   * The lowest min.insync.replicas that any leader is known to enforce. With a higher value, the controller would keep
   * replicas in the ELR while a leader commits records without them.
   */
  forController(topic: TopicImage): MinInSyncSetting {
    return this.#lowestSetting(topic.configs.get(MIN_IN_SYNC), NONE_PENDING)
  }

  /** The default min.insync.replicas to store with a new topic, or null if none is needed. */
  storedDefault(replicationFactor: number): string | null {
    return this.#defaultFor(replicationFactor, NONE_PENDING)
  }

  /** The records to commit together with these config records, so that the ELR is never stale. */
  effectsOf(records: readonly MetadataRecord[]): readonly MetadataRecord[] {
    const { image } = this.#options
    const pendingSettings = new Map<string, MinInSyncSetting>()
    const topicChanges = new Map<string, ConfigRecord>()
    for (const record of records) {
      if (record.type !== 'config' || record.key !== MIN_IN_SYNC) continue
      if (record.resource === 'broker') pendingSettings.set(record.name, parseMinInSync(record.value))
      else if (record.resource === 'topic') topicChanges.set(record.name, record)
    }
    const topics =
      pendingSettings.size > 0
        ? [...image.topics()]
        : [...topicChanges.keys()].flatMap(name => image.topicByName(name) ?? [])
    return topics.flatMap(topic => this.#reconcileTopic(topic, pendingSettings, topicChanges.get(topic.name)))
  }

  /**
   * The records that update stored defaults and ELRs after a change that `effectsOf` does not see: a new replication
   * factor, a changed static setting, a raised feature level, or a change made by an older release's controller.
   */
  corrections(): readonly MetadataRecord[] {
    return [...this.#options.image.topics()].flatMap(topic => this.#reconcileTopic(topic, NONE_PENDING, undefined))
  }

  #reconcileTopic(
    topic: TopicImage,
    pendingSettings: PendingSettings,
    change: ConfigRecord | undefined
  ): MetadataRecord[] {
    const records: MetadataRecord[] = []
    let value = change === undefined ? (topic.configs.get(MIN_IN_SYNC) ?? null) : change.value
    const isExplicit = value !== null && (change !== undefined || topic.automatic?.has(MIN_IN_SYNC) !== true)
    const storedValue = isExplicit ? value : this.#nextStoredDefault(topic, value, pendingSettings)
    if (storedValue !== value) {
      value = storedValue
      const record = { type: 'config', resource: 'topic', name: topic.name, key: MIN_IN_SYNC, value } as const
      records.push(value === null ? record : { ...record, isAutomatic: true })
    }
    // From protocol version 1, the controller need not update the ELR: a leader clears it before committing records.
    if (!this.#options.hasOlderBrokers()) return records
    const setting = this.#lowestSetting(value, pendingSettings)
    for (const partition of topic.partitions) {
      if ((partition.eligible?.length ?? 0) === 0) continue
      const next = withMinInSync(partition, setting)
      if (next !== partition) records.push(partitionRecord(topic, next))
    }
    return records
  }

  /**
   * The default min.insync.replicas to store on a topic, or null for none. While older brokers may run, a stored value
   * is removed only if that lowers no broker's minimum, or if an operator is setting a cluster-wide value.
   */
  #nextStoredDefault(
    { partitions }: TopicImage,
    storedValue: string | null,
    pendingSettings: PendingSettings
  ): string | null {
    if (!this.#options.hasOlderBrokers()) return null
    const factors = partitions.map(replicationFactorOf)
    if (storedValue === null) {
      return this.#defaultFor(
        factors.reduce((a, b) => Math.min(a, b)),
        pendingSettings
      )
    }
    const clusterSetting = this.#dynamicSetting(ALL_BROKERS, pendingSettings)
    const isReplaced =
      clusterSetting !== null && (pendingSettings.has(ALL_BROKERS) || clusterSetting >= Number(storedValue))
    return isReplaced || factors.every(factor => defaultMinInSync(factor) === 1) ? null : storedValue
  }

  #defaultFor(replicationFactor: number, pendingSettings: PendingSettings): string | null {
    const { hasOlderBrokers, nodeId } = this.#options
    const value = defaultMinInSync(replicationFactor)
    return hasOlderBrokers() && value > 1 && this.#brokerSetting(nodeId, pendingSettings) === null
      ? String(value)
      : null
  }

  #lowestSetting(topicValue: string | null | undefined, pendingSettings: PendingSettings): MinInSyncSetting {
    const { image, nodeId, hasOlderBrokers } = this.#options
    const topicSetting = parseMinInSync(topicValue)
    if (topicSetting !== null) return topicSetting
    const settings = [nodeId, ...image.brokers.keys()].map(id => this.#brokerSetting(id, pendingSettings))
    if (settings.includes(1)) return 1
    // No broker is set to 1 here, so the default is the lowest value: at most 2, or 1 with protocol version 0.
    if (settings.includes(null)) return hasOlderBrokers() ? 1 : null
    return Math.min(...(settings as number[]))
  }

  /** The static settings of other brokers are not in the metadata; they are assumed to equal this broker's. */
  #brokerSetting(nodeId: number, pendingSettings: PendingSettings): MinInSyncSetting {
    return (
      this.#dynamicSetting(String(nodeId), pendingSettings) ??
      this.#dynamicSetting(ALL_BROKERS, pendingSettings) ??
      this.#options.staticSetting
    )
  }

  #dynamicSetting(name: string, pendingSettings: PendingSettings): MinInSyncSetting {
    const pendingSetting = pendingSettings.get(name)
    return pendingSetting === undefined
      ? parseMinInSync(this.#options.image.configsOf('broker', name).get(MIN_IN_SYNC))
      : pendingSetting
  }
}
