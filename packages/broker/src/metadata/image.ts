// The current state of the cluster's metadata, built by applying the metadata records in order.

import { RuleSet } from '@streambus/admin/acl'
import { assert, unreachable } from '@streambus/base'
import { QuotaTable } from '../security/quota/quota-table.ts'
import { ScramTable } from '../security/sasl/scram-table.ts'
import { type BalanceState, INITIAL_BALANCE, withoutBroker } from './balance-state.ts'
import {
  isStandbyRecord,
  type MirrorFieldRecord,
  MirrorTable,
  type MirrorTableRecord,
  mirrorFieldOf,
  mirrorFieldRecords
} from './mirror-table.ts'
import type {
  BrokerInfo,
  BrokerState,
  ConfigResource,
  Endpoint,
  MetadataRecord,
  PartitionImage,
  TopicImage
} from './records.ts'
import { RemoteTable } from './remote-table.ts'
import { RetainedTopics } from './retained-topics.ts'
import { collisionKey } from './topic-names.ts'

export { hasDeletionProtection, keepsJobs } from '@streambus/protocol'

export type { BrokerInfo, BrokerState, Endpoint, PartitionImage, TopicImage }

export interface RegisteredBroker extends BrokerInfo, BrokerState {
  /** The broker epoch. It increases with each registration, which fences requests from a broker's earlier process. */
  readonly epoch: number
}

/** The committed metadata, as the rest of the broker sees it. It never includes uncommitted records. */
export interface MetadataImage {
  readonly clusterId: string
  /** The inter-broker protocol version that all brokers support and use. */
  readonly protocolVersion: number
  /** The protocol version at which the cluster was created; 0 if that was before TOPIC_RECOVERY_VERSION. */
  readonly initialVersion: number
  /** The controller id that clients see: a live broker that accepts admin requests, or −1 before any registration. */
  readonly controllerId: number
  readonly brokers: ReadonlyMap<number, RegisteredBroker>
  /** The highest broker epoch ever assigned. Epochs are never reused. */
  readonly lastBrokerEpoch: number
  readonly topicCount: number
  readonly partitionCount: number
  /** Increases when a topic is created, deleted or purged, or a partition is added. Not stable across restarts. */
  readonly topicsVersion: number
  readonly nextProducerId: number
  /** The ACLs, whether or not an authorizer is configured. */
  readonly acls: RuleSet
  readonly scramUsers: ScramTable
  readonly quotas: QuotaTable
  /** Also has the remote logs of retained topics. */
  readonly remote: RemoteTable
  readonly retained: RetainedTopics
  readonly mirrors: MirrorTable
  /** Each change replaces the object. */
  readonly balance: BalanceState
  topicByName(name: string): TopicImage | undefined
  topicById(id: string): TopicImage | undefined
  /** Whether the topic is permanently deleted. False for an id that is retained, unknown, or deleted too long ago. */
  wasDeleted(topicId: string): boolean
  topics(): Iterable<TopicImage>
  configsOf(resource: ConfigResource, name: string): ReadonlyMap<string, string>
  /** Groups with their own settings. Only a group's coordinator knows whether it exists. */
  configuredGroups(): Iterable<string>
  /** The records that rebuild this image, without its retained topics, when applied to an empty one. */
  records(): MetadataRecord[]
}

/**
 * Limits the deleted topic ids in a snapshot to 230 kB. A broker that missed an older deletion cannot tell that the
 * topic was deleted, so it quarantines the topic's directories instead of removing them.
 */
export const DELETED_TOPICS_MAX = 10_000
const NO_BROKER = -1
const NO_CONFIGS: ReadonlyMap<string, string> = new Map()

interface TopicDraft extends TopicImage {
  restoreId?: string
  readonly partitions: PartitionImage[]
  readonly configs: Map<string, string>
  readonly automatic: Set<string>
}

/**
 * The result of applying the metadata records. Topics are copied on write, so that a TopicImage stays consistent for
 * its holder. The tables that hold them change in place, because copying them for each of 10,000 topics is too slow. A
 * topic is copied at most once per batch, or one with 10,000 partitions would be copied 10,000 times.
 */
export class MetadataState implements MetadataImage {
  clusterId = ''
  protocolVersion = 0
  initialVersion = 0
  controllerId = -1
  nextProducerId = 0
  partitionCount = 0
  topicsVersion = 0
  lastBrokerEpoch = 0
  balance = INITIAL_BALANCE
  readonly brokers = new Map<number, RegisteredBroker>()
  readonly acls = new RuleSet()
  readonly scramUsers = new ScramTable()
  readonly quotas = new QuotaTable()
  readonly remote = new RemoteTable()
  readonly retained = new RetainedTopics()
  readonly mirrors = new MirrorTable()
  readonly #byName = new Map<string, TopicImage>()
  readonly #nameById = new Map<string, string>()
  /** The ids of deleted topics, oldest first, so that a broker that was down can learn of the deletions. */
  readonly #deletedTopicIds = new Set<string>()
  readonly #nameByCollisionKey = new Map<string, string>()
  readonly #brokerConfigs = new Map<string, Map<string, string>>()
  readonly #groupConfigs = new Map<string, Map<string, string>>()
  /** The copy-on-write topic images made since the last `publish`. No reader has seen them, so they are mutable. */
  readonly #drafts = new Map<string, TopicDraft>()

  get topicCount(): number {
    return this.#byName.size
  }

  topicByName(name: string): TopicImage | undefined {
    return this.#byName.get(name)
  }

  topicById(id: string): TopicImage | undefined {
    const name = this.#nameById.get(id)
    return name === undefined ? undefined : this.#byName.get(name)
  }

  wasDeleted(topicId: string): boolean {
    return this.#deletedTopicIds.has(topicId) && !this.#nameById.has(topicId)
  }

  topics(): Iterable<TopicImage> {
    return this.#byName.values()
  }

  /** The name of the topic whose `collisionKey` equals `key`, if any. */
  collidingTopic(key: string): string | undefined {
    return this.#nameByCollisionKey.get(key)
  }

  configsOf(resource: ConfigResource, name: string): ReadonlyMap<string, string> {
    if (resource === 'broker') return this.#brokerConfigs.get(name) ?? NO_CONFIGS
    if (resource === 'group') return this.#groupConfigs.get(name) ?? NO_CONFIGS
    return this.#byName.get(name)?.configs ?? NO_CONFIGS
  }

  configuredGroups(): Iterable<string> {
    return this.#groupConfigs.keys()
  }

  /** Applies one batch. Returns the names of the topics that changed or inherit a changed setting. */
  applyAll(records: Iterable<MetadataRecord>): ReadonlySet<string> {
    const changedTopics = new Set<string>()
    for (const record of records) {
      const topic = this.apply(record)
      if (topic !== null) changedTopics.add(topic)
      if (!isInheritable(record)) continue
      for (const name of this.#byName.keys()) changedTopics.add(name)
    }
    this.publish()
    return changedTopics
  }

  /** Freezes the current topic images. Until this is called, the next `apply` may edit them in place. */
  publish(): void {
    this.#drafts.clear()
  }

  /**
   * The records that rebuild this state when applied to an empty one. Must cover each record type that `apply` does.
   * Only snapshots are `withRetained`: a backup does not have the files of retained topics.
   */
  records({ withRetained = false } = {}): MetadataRecord[] {
    const records: MetadataRecord[] = []
    const deletedTopicIds = [...this.#deletedTopicIds]
    // A restored cluster must know of these deletions, or it would keep the topics' share group state forever.
    if (!withRetained) for (const { topic } of this.retained.all()) deletedTopicIds.push(topic.id)
    const { wasStandby } = this.mirrors
    const history = { ...(deletedTopicIds.length > 0 && { deletedTopicIds }), ...(wasStandby && { wasStandby }) }
    if (this.clusterId !== '') records.push({ type: 'cluster', clusterId: this.clusterId, ...history })
    const { protocolVersion: version, initialVersion } = this
    if (version > 0) records.push({ type: 'protocol-version', version, ...(initialVersion > 0 && { initialVersion }) })
    const brokers = [...this.brokers.values()]
    for (const { isFenced: _, isStopping: __, isFull: ___, ...broker } of brokers) {
      records.push({ type: 'broker', ...broker, isClean: true })
    }
    if (!brokers.some(({ epoch }) => epoch === this.lastBrokerEpoch) && this.lastBrokerEpoch > 0) {
      records.push({ type: 'broker-removed', nodeId: NO_BROKER, epoch: this.lastBrokerEpoch })
    }
    // Applying a registration sets `controllerId`, so the current controller's registration is repeated last.
    const controllerRecord = records.findLast(record => record.type === 'broker' && record.nodeId === this.controllerId)
    if (controllerRecord !== undefined) records.push(controllerRecord)
    for (const { nodeId, isFenced, isStopping, isFull = false } of brokers.toSorted(
      (a, b) => this.#rankOf(a) - this.#rankOf(b)
    )) {
      const state = { nodeId, isFenced, isStopping, ...(isFull && { isFull }) }
      if (isFenced || isStopping || isFull) records.push({ type: 'broker-state', ...state })
    }
    for (const [name, ownerId] of this.retained.offsetOwners) records.push({ type: 'offset-owner', name, ownerId })
    // Retained topics come first, because another topic may have their name now.
    for (const { topic, outcomes, ...retention } of withRetained ? this.retained.all() : []) {
      for (const record of topicRecords(topic)) records.push(record)
      records.push({ type: 'topic-removed', topicId: topic.id, retention })
      for (const outcome of outcomes.values())
        records.push({ type: 'transaction-outcome', topicId: topic.id, ...outcome })
    }
    for (const topic of this.#byName.values()) for (const record of topicRecords(topic)) records.push(record)
    for (const [name, configs] of this.#brokerConfigs) records.push(...configRecords('broker', name, configs))
    for (const [name, configs] of this.#groupConfigs) records.push(...configRecords('group', name, configs))
    for (const { id: topicId, restoreId } of this.#byName.values())
      if (restoreId !== undefined) records.push({ type: 'topic-restore', topicId, restoreId })
    for (const rule of this.acls.all()) records.push({ type: 'acl', rule })
    for (const each of this.scramUsers.all()) records.push({ type: 'scram-user', ...each })
    for (const { entity, values } of this.quotas.all()) {
      for (const [key, limit] of values) records.push({ type: 'quota', entity, key, limit })
    }
    if (this.balance !== INITIAL_BALANCE) records.push({ type: 'balance', ...this.balance })
    if (this.nextProducerId > 0) records.push({ type: 'producer-ids', next: this.nextProducerId })
    for (const record of [...this.remote.records(), ...this.mirrors.records()]) {
      if (withRetained || !('topicId' in record) || this.#nameById.has(record.topicId)) records.push(record)
    }
    return records
  }

  /** Replaces the state with the output of `records()`. Returns the names of all topics, old and new. */
  restore(records: Iterable<MetadataRecord>): ReadonlySet<string> {
    const names = new Set(this.#byName.keys())
    this.clusterId = ''
    this.protocolVersion = 0
    this.initialVersion = 0
    this.controllerId = -1
    this.nextProducerId = 0
    this.partitionCount = 0
    this.lastBrokerEpoch = 0
    this.balance = INITIAL_BALANCE
    const tables = [
      this.#byName,
      this.#nameById,
      this.#nameByCollisionKey,
      this.#deletedTopicIds,
      this.#drafts,
      this.retained,
      this.mirrors,
      this.#brokerConfigs,
      this.#groupConfigs
    ]
    for (const table of [this.brokers, this.acls, this.scramUsers, this.quotas, this.remote, ...tables]) table.clear()
    for (const name of this.applyAll(records)) names.add(name)
    return names
  }

  /** Returns the name of the topic that changed, or null. Deterministic: the same records give the same state. */
  apply(record: MetadataRecord): string | null {
    switch (record.type) {
      case 'cluster':
        return this.#setCluster(record)
      case 'protocol-version':
        this.protocolVersion = record.version
        this.initialVersion = record.initialVersion ?? this.initialVersion
        return null
      case 'broker':
        this.#registerBroker(record)
        return null
      case 'broker-state':
        this.#setBrokerState(record)
        return null
      case 'broker-removed':
        return this.#removeBroker(record)
      case 'balance':
        return this.#setBalance(record)
      case 'topic':
        return this.#addTopic(record)
      case 'partition':
        return this.#setPartition(record)
      case 'topic-removed':
        return this.#removeTopic(record)
      case 'topic-purged':
        this.retained.remove(record.topicId)
        this.#erase(record.topicId)
        return null
      case 'offset-owner':
        this.retained.setOffsetOwner(record.name, record.ownerId)
        return null
      case 'transaction-outcome': {
        const { type: _, topicId, ...outcome } = record
        this.retained.byId(topicId)?.outcomes.set(outcome.producerId, outcome)
        return null
      }
      case 'config':
        return this.#setConfig(record)
      case 'acl':
      case 'acl-removed':
      case 'scram-user':
      case 'quota':
        return this.#applySecurityRecord(record)
      case 'producer-ids':
        assert(record.next > this.nextProducerId, 'producer ids only rise')
        this.nextProducerId = record.next
        return null
      case 'remote-store': {
        const { type: _, ...store } = record
        this.remote.store = store
        return null
      }
      case 'topic-restore':
        return this.#setRestoreId(record)
      case 'remote-log':
        return this.#setRemoteLog(record)
      case 'mirror-link':
      case 'mirror-topic':
      case 'mirror-partition':
      case 'mirror-group':
      case 'mirror-user':
      case 'mirror-cut':
      case 'topic-rewinds':
        return this.#applyMirrorRecord(record)
      default:
        return unreachable(record)
    }
  }

  #setCluster(record: Extract<MetadataRecord, { type: 'cluster' }>): null {
    this.clusterId = record.clusterId
    for (const id of record.deletedTopicIds ?? []) this.#rememberDeleted(id)
    this.mirrors.wasStandby ||= record.wasStandby === true
    return null
  }

  #applySecurityRecord(
    record: Extract<MetadataRecord, { type: 'acl' | 'acl-removed' | 'scram-user' | 'quota' }>
  ): null {
    if (record.type === 'scram-user') this.scramUsers.set(record.user, record.mechanism, record.credential)
    else if (record.type === 'quota') this.quotas.set(record.entity, record.key, record.limit)
    else if (record.type === 'acl') this.acls.add(record.rule)
    else this.acls.delete(record.rule)
    return null
  }

  #applyMirrorRecord(record: MirrorTableRecord | MirrorFieldRecord): string | null {
    this.mirrors.wasStandby ||= isStandbyRecord(record)
    if (!('topicId' in record) || record.type === 'mirror-partition') return this.mirrors.apply(record)
    const topic = this.topicById(record.topicId)
    assert(topic !== undefined, 'a mirror record belongs to a topic')
    return Object.assign(this.#editableTopic(topic), mirrorFieldOf(record)).name
  }

  #addTopic({ name, id, undeletions }: Extract<MetadataRecord, { type: 'topic' }>): string {
    assert(!this.#byName.has(name), 'a topic name is free before it is used again')
    this.#setDraft({
      name,
      id,
      partitions: [],
      configs: new Map(),
      automatic: new Set(),
      ...(undeletions && { undeletions })
    })
    if (undeletions !== undefined) this.retained.remove(id)
    this.#nameById.set(id, name)
    this.#nameByCollisionKey.set(collisionKey(name), name)
    this.topicsVersion++
    return name
  }

  #setDraft(draft: TopicDraft): void {
    this.#drafts.set(draft.name, draft)
    this.#byName.set(draft.name, draft)
  }

  #editableTopic(topic: TopicImage): TopicDraft {
    const existingDraft = this.#drafts.get(topic.name)
    if (existingDraft !== undefined) return existingDraft
    const { partitions, configs, automatic } = topic
    const copiedFields = { partitions: [...partitions], configs: new Map(configs), automatic: new Set(automatic) }
    const draft = { ...topic, ...copiedFields }
    this.#setDraft(draft)
    return draft
  }

  /**
   * After an unclean shutdown, bumps the leader epochs of the partitions that the broker leads, so that clients detect
   * lost records (KIP-320).
   */
  #registerBroker(record: Extract<MetadataRecord, { type: 'broker' }>): void {
    const { type: _, isClean, ...broker } = record
    const { nodeId } = broker
    this.brokers.set(nodeId, { epoch: 0, ...broker, isFenced: false, isStopping: false })
    this.lastBrokerEpoch = Math.max(this.lastBrokerEpoch, broker.epoch ?? 0)
    this.controllerId = nodeId
    if (isClean) return
    for (const topic of this.#byName.values()) {
      const { partitions } = this.#editableTopic(topic)
      for (const [index, partition] of partitions.entries()) {
        if (partition.leader !== nodeId) continue
        partitions[index] = { ...partition, leaderEpoch: partition.leaderEpoch + 1 }
      }
    }
  }

  #removeBroker({ nodeId, epoch }: Extract<MetadataRecord, { type: 'broker-removed' }>): null {
    this.brokers.delete(nodeId)
    this.balance = withoutBroker(this.balance, nodeId)
    this.lastBrokerEpoch = Math.max(this.lastBrokerEpoch, epoch)
    if (nodeId === this.controllerId) this.#findController(NO_BROKER)
    return null
  }

  #setBalance(record: Extract<MetadataRecord, { type: 'balance' }>): null {
    const { type: _, ...balance } = record
    this.balance = balance
    return null
  }

  #rankOf({ nodeId }: BrokerInfo): number {
    return nodeId === this.controllerId ? 1 : 0
  }

  #setBrokerState(record: Extract<MetadataRecord, { type: 'broker-state' }>): void {
    const { nodeId, isFenced, isStopping, isFull = false } = record
    const broker = this.brokers.get(nodeId)
    assert(broker !== undefined, 'only a broker that has registered changes its state')
    const { isFull: _, ...rest } = broker
    this.brokers.set(nodeId, { ...rest, isFenced, isStopping, ...(isFull && { isFull }) })
    if (nodeId === this.controllerId && (isFenced || isStopping)) this.#findController(nodeId)
  }

  #findController(fallbackId: number): void {
    const liveBroker = [...this.brokers.values()].find(each => !each.isFenced && !each.isStopping)
    this.controllerId = liveBroker?.nodeId ?? fallbackId
  }

  #setPartition(record: Extract<MetadataRecord, { type: 'partition' }>): string {
    const topic = this.topicById(record.topicId)
    assert(topic !== undefined, 'a partition belongs to a topic')
    const { type: _, topicId: __, ...partition } = record
    const { partitions } = this.#editableTopic(topic)
    if (partitions[record.index] === undefined) {
      this.partitionCount++
      this.topicsVersion++
    }
    partitions[record.index] = partition
    return topic.name
  }

  #setRestoreId({ topicId, restoreId }: Extract<MetadataRecord, { type: 'topic-restore' }>): string {
    const topic = this.topicById(topicId)
    assert(topic !== undefined, 'a restore belongs to a topic')
    const draft = this.#editableTopic(topic)
    if (restoreId === null) delete draft.restoreId
    else draft.restoreId = restoreId
    this.topicsVersion++
    return topic.name
  }

  #setRemoteLog(record: Extract<MetadataRecord, { type: 'remote-log' }>): string | null {
    const topic = this.topicById(record.topicId)
    assert((topic ?? this.retained.byId(record.topicId)) !== undefined, 'a remote log belongs to a topic')
    this.remote.apply(record)
    // Copy the topic's image, because listeners detect changes by object identity.
    return topic === undefined ? null : this.#editableTopic(topic).name
  }

  #removeTopic({ topicId, retention }: Extract<MetadataRecord, { type: 'topic-removed' }>): string {
    const topic = this.topicById(topicId)
    assert(topic !== undefined, 'only a topic that exists is removed')
    this.partitionCount -= topic.partitions.length
    this.#byName.delete(topic.name)
    this.#drafts.delete(topic.name)
    this.#nameById.delete(topicId)
    if (retention === undefined) this.#erase(topicId)
    else this.retained.add(topic, retention)
    this.#nameByCollisionKey.delete(collisionKey(topic.name))
    this.topicsVersion++
    return topic.name
  }

  #erase(topicId: string): void {
    this.#rememberDeleted(topicId)
    this.remote.removeTopic(topicId)
    this.mirrors.sourceLogs.delete(topicId)
    this.topicsVersion++
  }

  #rememberDeleted(topicId: string): void {
    this.#deletedTopicIds.add(topicId)
    const [oldestId] = this.#deletedTopicIds
    if (this.#deletedTopicIds.size > DELETED_TOPICS_MAX && oldestId !== undefined)
      this.#deletedTopicIds.delete(oldestId)
  }

  #setConfig(record: Extract<MetadataRecord, { type: 'config' }>): string | null {
    const { resource, name, key, value, isAutomatic = false } = record
    if (resource === 'broker') {
      const configs = new Map(this.#brokerConfigs.get(name))
      setOrDelete(configs, key, value)
      this.#brokerConfigs.set(name, configs)
      return null
    }
    if (resource === 'group') {
      const configs = this.#groupConfigs.get(name) ?? new Map<string, string>()
      setOrDelete(configs, key, value)
      if (configs.size === 0) this.#groupConfigs.delete(name)
      else this.#groupConfigs.set(name, configs)
      return null
    }
    const topic = this.#byName.get(name)
    assert(topic !== undefined, 'topic settings belong to a topic')
    const { configs, automatic } = this.#editableTopic(topic)
    setOrDelete(configs, key, value)
    if (isAutomatic) automatic.add(key)
    else automatic.delete(key)
    return name
  }
}

/** The records that create this topic. */
export function topicRecords(topic: TopicImage): MetadataRecord[] {
  const { name, id, partitions, configs, automatic, undeletions } = topic
  return [
    { type: 'topic', name, id, ...(undeletions && { undeletions }) },
    ...mirrorFieldRecords(id, topic),
    ...partitions.map((partition): MetadataRecord => ({ type: 'partition', topicId: id, ...partition })),
    ...configRecords('topic', name, configs, automatic)
  ]
}

function configRecords(
  resource: ConfigResource,
  name: string,
  configs: ReadonlyMap<string, string>,
  automatic?: ReadonlySet<string>
): readonly MetadataRecord[] {
  return [...configs].map(([key, value]) => {
    return { type: 'config', resource, name, key, value, ...(automatic?.has(key) && { isAutomatic: true }) }
  })
}

/** Topics inherit the broker's settings that they do not override. */
function isInheritable(record: MetadataRecord): boolean {
  return record.type === 'config' && record.resource === 'broker'
}

function setOrDelete(configs: Map<string, string>, key: string, value: string | null): void {
  if (value === null) configs.delete(key)
  else configs.set(key, value)
}

/** Returns the directory id for a broker's next new replica; '' leaves the choice to that broker. */
export type Placement = (nodeId: number) => string

/** The directory in which a broker has found or created a replica. */
export interface DirectoryAssignment {
  readonly topicId: string
  readonly index: number
  readonly directoryId: string
}
