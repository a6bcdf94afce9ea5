// The controller's commands for topics, settings and producer ids.

import type { Clock, Prng } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { followsSource } from '../config/mirrored-settings.ts'
import { isHidden } from '../metadata/hidden-topics.ts'
import {
  type DirectoryAssignment,
  type MetadataImage,
  MetadataState,
  type PartitionImage,
  type Placement,
  type TopicImage
} from '../metadata/image.ts'
import { explicitConfigs, MIN_IN_SYNC } from '../metadata/min-in-sync.ts'
import { isActive, mirrorFieldRecords } from '../metadata/mirror-table.ts'
import { copyMatcher } from '../metadata/mirrored-names.ts'
import type { ConfigResource, MetadataRecord, Retention } from '../metadata/records.ts'
import type { RetainedTopic } from '../metadata/retained-topics.ts'
import { collisionKey, INTERNAL_TOPICS, NameCollisions, nameProblem } from '../metadata/topic-names.ts'
import { randomUuid } from '../metadata/uuid.ts'
import { initialCut } from '../rpc/mirror/cut-shapes.ts'
import { BALANCING_VERSION } from '../rpc/table.ts'
import { AutoCreation } from './auto-creation.ts'
import { balanceSettingError } from './balance/settings.ts'
import { isAvailable } from './cluster-commands.ts'
import { type ApiError, apiError, type CommandQueue, type ControllerOperation, NO_ERROR } from './command-queue.ts'
import type { ControllerEvent } from './controller-reporter.ts'
import { checkProtection, protectionError } from './deletion-protection.ts'
import { checkKeepJobs } from './keep-jobs.ts'
import type { MinInSyncPolicy } from './min-in-sync-policy.ts'
import { placeReplicas } from './placement.ts'
import type { ImageListener, MetadataStore } from './quorum/metadata-store.ts'
import {
  deletionRecords,
  retentionSettingError,
  staleDeletionError,
  type UndeletionRequest,
  undeletionEpochOf,
  undeletionRecords
} from './topic-deletion.ts'

export type { ApiError } from './command-queue.ts'

const PRODUCER_ID_BLOCK = 1_000
/** Keeps each batch of directory assignments small. */
const ASSIGNMENTS_PER_BATCH = 1_000
/** Kafka has a similar limit, because each partition uses files and memory on its replicas. */
export const PARTITIONS_PER_REQUEST_MAX = 10_000
export const PARTITIONS_MAX = 100_000
/** The highest default replication factor: one broker may be down for a rolling upgrade while another one fails. */
const DEFAULT_REPLICATION_FACTOR_MAX = 3

/** The replicas of each partition, by partition index. */
type Assignments = readonly (readonly number[])[]
/** The records of a valid request, or the error that rejects it. */
type CommandPlan = ApiError | { readonly records: MetadataRecord[] }

export interface NewTopic {
  readonly name: string
  /** The number of partitions, or −1 for the broker's default. Ignored if `assignments` is given. */
  readonly partitionCount: number
  readonly replicationFactor: number
  /** The replicas of each partition, or null to let the controller place them. */
  readonly assignments: Assignments | null
  readonly configs: ReadonlyMap<string, string>
  /** If set, the topic is created hidden; see `TopicImage.restoreId`. */
  readonly restoreId?: string
  readonly mirror?: TopicImage['mirror']
}

interface NewPartitions extends Pick<NewTopic, 'name' | 'partitionCount' | 'assignments'> {
  readonly validateOnly: boolean
}

/** Topics that earlier commands of the same request have planned. */
export interface EarlierTopics {
  readonly names: readonly string[]
  readonly partitions: number
}

/** The names and partitions of the topics planned so far, in this command and the request's earlier ones. */
interface PlannedTotals {
  /** The topic names, normalized with `collisionKey` to detect names that would collide. */
  readonly keys: Set<string>
  partitions: number
  /** How many of `partitions` are already in the metadata image. */
  readonly createdPartitions: number
  readonly placement: Placement
}

export type CreatedTopic = ApiError | { readonly errorCode: 0; readonly topic: TopicImage }

/** One change of one setting. `append` and `subtract` apply to lists. */
export type ConfigOperation =
  | { readonly name: string; readonly do: 'set' | 'set-if-unset' | 'append' | 'subtract'; readonly value: string }
  | { readonly name: string; readonly do: 'delete' }

export interface ConfigAlteration {
  readonly resource: ConfigResource
  /** A topic, a broker's id, or '' for all brokers. */
  readonly name: string
  readonly validateOnly: boolean
  /** At most one operation per setting. */
  readonly operations: readonly ConfigOperation[]
  /** Whether all settings without an operation are reset to their defaults, as in AlterConfigs. */
  readonly isReplacement: boolean
}

/** The values to set or, if null, to delete; or the reason for rejecting the change. */
export type ConfigChanges = ReadonlyMap<string, string | null> | ApiError

export interface ControllerOptions {
  readonly queue: CommandQueue
  readonly store: MetadataStore
  readonly prng: Prng
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly defaults: () => {
    readonly partitionCount: number
    /** The default replication factor. −1 means the number of brokers, but at most three. */
    readonly replicationFactor: number
  }
  readonly minInSync: Pick<MinInSyncPolicy, 'storedDefault' | 'effectsOf' | 'corrections'>
  /** Chooses log directories for the partitions that one command creates. */
  readonly placement: () => Placement
  /** Why the disk has no space for more partitions; null if it has. */
  readonly spaceProblem: () => string | null
  /** Whether the file system of log.dirs is case-insensitive. Default: false. */
  readonly ignoresCase?: boolean
  /** The retention of a topic that is deleted now. Null, the default, erases it at once. */
  readonly retention?: () => Retention | null
  /** Applies an alteration to a resource's current overrides. */
  readonly configChanges: (alteration: ConfigAlteration, current: ReadonlyMap<string, string>) => ConfigChanges
  /** Why these topic settings are invalid; null if they are valid. */
  readonly configProblem: (configs: ReadonlyMap<string, string>, topic: string) => string | null
}

/** The controller's interface for the rest of the broker, whichever broker is the active controller. */
export type Commands = Omit<Controller, 'alignMinInSync' | 'replicasFor'>

/** Defines the commands, which CommandQueue executes one at a time. */
export class Controller {
  readonly #options: ControllerOptions
  readonly #state: MetadataState
  readonly #autoCreation: AutoCreation
  readonly #queue: CommandQueue

  constructor(options: ControllerOptions) {
    this.#options = options
    this.#queue = options.queue
    this.#state = options.store.image
    this.#autoCreation = new AutoCreation({
      exists: name => this.#state.topicByName(name) !== undefined,
      create: async names => {
        const defaults = { partitionCount: -1, replicationFactor: -1, assignments: null, configs: new Map() }
        const topics = names.map(name => ({ name, ...defaults }))
        return (await this.createTopics(topics, { validateOnly: false })).map(({ errorCode }) => errorCode)
      },
      monotonicMs: () => options.clock.monotonicMs()
    })
  }

  get image(): MetadataImage {
    return this.#state
  }

  /** The index up to which the metadata listeners have applied the metadata log. */
  get appliedIndex(): number {
    return this.#options.store.appliedIndex
  }

  /** Resolves when this broker has opened and closed its partitions as the current image requires. */
  applied(): Promise<void> {
    return this.#options.store.applied()
  }

  /** Registers a listener for metadata changes; see `MetadataStore.onImage`. */
  onImage(listener: ImageListener, knownTopics?: readonly TopicImage[]): void {
    this.#options.store.onImage(listener, knownTopics)
  }

  /**
   * Records in the metadata which log directory has each of a broker's replicas. If the metadata disk is full, the
   * broker retries when it next starts. Returns false if this broker is no longer the active controller, in which case
   * some assignments may be missing.
   */
  async assignDirectories(nodeId: number, assignments: readonly DirectoryAssignment[]): Promise<boolean> {
    for (let start = 0; start < assignments.length; start += ASSIGNMENTS_PER_BATCH) {
      const batch = assignments.slice(start, start + ASSIGNMENTS_PER_BATCH)
      const isRecorded = await this.#queue.run(
        'assign_directories',
        () => ({ records: batch.flatMap(each => this.#directoryRecords(nodeId, each)), respond: () => true }),
        ({ errorCode }) => errorCode !== Errors.NOT_CONTROLLER.code
      )
      if (!isRecorded) return false
    }
    return true
  }

  /**
   * Returns one result per topic, in order. With `validateOnly`, results describe the topics that would be created. If
   * a large request is split into several commands, `before` has the topics of the earlier commands.
   */
  createTopics(
    topics: readonly NewTopic[],
    { validateOnly, before }: { readonly validateOnly: boolean; readonly before?: EarlierTopics }
  ): Promise<CreatedTopic[]> {
    return this.#queue.run(
      'create_topics',
      () => {
        const partitions = before?.partitions ?? 0
        const plannedTotals: PlannedTotals = {
          keys: new Set(validateOnly ? before?.names.map(collisionKey) : []),
          partitions,
          createdPartitions: validateOnly ? 0 : partitions,
          placement: this.#options.placement()
        }
        const collisions = new NameCollisions(this.#state.topics(), this.#options.ignoresCase === true)
        for (const name of validateOnly ? (before?.names ?? []) : []) collisions.add(name)
        const plans = topics.map(topic => this.#planTopic(topic, plannedTotals, collisions))
        const records = validateOnly ? [] : plans.flatMap(plan => ('records' in plan ? plan.records : []))
        return { records, respond: () => plans.map(plan => ('records' in plan ? createdTopicOf(plan.records) : plan)) }
      },
      rejection => topics.map(() => rejection)
    )
  }

  /** Auto-creates the missing topics with default settings. Returns errors by name; see AutoCreation. */
  ensureTopics(names: readonly string[]): Promise<ReadonlyMap<string, number>> {
    return this.#autoCreation.ensure(names)
  }

  /** No other topic ever gets a deleted topic's id. `undeletionEpoch` fences a delayed request. */
  deleteTopic(
    topicId: string,
    undeletionEpoch?: number
  ): Promise<{ readonly errorCode: number; readonly errorMessage?: string }> {
    return this.#queue.run<{ readonly errorCode: number }>(
      'delete_topic',
      () => {
        const topic = this.#state.topicById(topicId)
        if (topic === undefined) return { records: [], respond: () => ({ errorCode: Errors.UNKNOWN_TOPIC_ID.code }) }
        const violation = protectionError(topic) ?? staleDeletionError(topic, undeletionEpoch)
        if (violation !== null) return { records: [], respond: () => violation }
        const records = deletionRecords(this.#state, topic, this.#options.retention?.() ?? null)
        return { records, respond: () => ({ errorCode: Errors.NONE.code }) }
      },
      rejection => rejection
    )
  }

  /** The records that undelete a topic, for `execute`, or the error that prevents it. */
  planUndeletion(retained: RetainedTopic, request: UndeletionRequest): MetadataRecord[] | ApiError {
    const { name, replacedId } = request
    if (INTERNAL_TOPICS.has(name))
      return apiError('INVALID_TOPIC_EXCEPTION', `${name} is the name of an internal topic`)
    if (this.#state.partitionCount + retained.topic.partitions.length > PARTITIONS_MAX)
      return apiError('INVALID_PARTITIONS', `the cluster would have more than ${PARTITIONS_MAX} partitions`)
    const records = undeletionRecords(this.#state, retained, request)
    const namesake = this.#state.topicByName(name)
    if (namesake === undefined || isHidden(namesake)) {
      const collision = new NameCollisions(this.#state.topics(), this.#options.ignoresCase === true).problemOf(name)
      return this.#nameError(name) ?? (collision === null ? records : apiError('INVALID_TOPIC_EXCEPTION', collision))
    }
    if (namesake.id !== replacedId) {
      const remedy = 'choose another name (--as), or delete that topic in the same step (--replace)'
      return apiError('TOPIC_ALREADY_EXISTS', `another topic has the name ${name} now: ${remedy}`)
    }
    const retention = this.#options.retention?.() ?? null
    if (retention === null)
      return apiError('POLICY_VIOLATION', 'the replaced topic could not be undeleted: set delete.topic.retention.ms')
    return protectionError(namesake) ?? [{ type: 'topic-removed', topicId: namesake.id, retention }, ...records]
  }

  /** Raises the number of partitions to `partitionCount`. */
  createPartitions(request: NewPartitions): Promise<ApiError> {
    return this.#queue.run(
      'create_partitions',
      () => {
        const plan = this.planPartitions(request)
        const isRejected = 'errorCode' in plan
        const result = isRejected ? plan : NO_ERROR
        return { records: isRejected || request.validateOnly ? [] : plan.records, respond: () => result }
      },
      rejection => rejection
    )
  }

  async alterConfigs(alteration: ConfigAlteration): Promise<ApiError> {
    const [result] = await this.alterAllConfigs([alteration])
    return result as ApiError
  }

  /** One result per alteration, in order, with one fsync for all. No resource may appear twice. */
  alterAllConfigs(alterations: readonly ConfigAlteration[]): Promise<ApiError[]> {
    return this.#queue.run(
      'alter_configs',
      () => {
        const plans = alterations.map(alteration => this.#planConfigs(alteration))
        const configs = plans.flatMap(plan => ('records' in plan ? plan.records : []))
        const records = [...configs, ...this.#options.minInSync.effectsOf(configs)]
        return { records, respond: () => plans.map(plan => ('records' in plan ? NO_ERROR : plan)) }
      },
      rejection => alterations.map(() => rejection)
    )
  }

  /** Commits the records that bring topics in line with the current min.insync.replicas; see MinInSyncPolicy. */
  async alignMinInSync(): Promise<void> {
    const { minInSync } = this.#options
    if (minInSync.corrections().length === 0) return
    await this.#queue.run('alter_configs', () => ({ records: minInSync.corrections(), respond: () => undefined }))
  }

  /** Allocates a block of producer ids. No id is ever allocated twice. */
  allocateProducerIds(): Promise<{ readonly first: number; readonly count: number }> {
    return this.#queue.run('allocate_producer_ids', () => {
      const first = this.#state.nextProducerId
      const next = first + PRODUCER_ID_BLOCK
      return { records: [{ type: 'producer-ids', next }], respond: () => ({ first, count: PRODUCER_ID_BLOCK }) }
    })
  }

  /** Executes a command that is defined outside this class. See CommandQueue.run. */
  execute<T>(
    event: ControllerEvent,
    decide: ControllerOperation<T>,
    onRejected: (rejection: ApiError) => T
  ): Promise<T> {
    return this.#queue.run(event, decide, onRejected)
  }

  /** Resolves the requested replication factor of a new topic. −1 selects the default. */
  replicasFor(requestedFactor: number): number {
    const { replicationFactor } = this.#options.defaults()
    const defaultFactor =
      replicationFactor === -1 ? Math.min(this.#state.brokers.size, DEFAULT_REPLICATION_FACTOR_MAX) : replicationFactor
    return requestedFactor === -1 ? defaultFactor : requestedFactor
  }

  /** Resolves when all queued commands have finished. */
  settled(): Promise<void> {
    return this.#queue.settled()
  }

  #planConfigs(alteration: ConfigAlteration): CommandPlan {
    const { resource, name, validateOnly } = alteration
    const topic = resource === 'topic' ? this.#state.topicByName(name) : null
    if (topic === undefined) return apiError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} does not exist`)
    // Exclude defaults that the controller itself stored on the topic. AlterConfigs does not reset them, and they
    // become overrides only when a user sets them.
    const currentConfigs = topic === null ? this.#state.configsOf(resource, name) : explicitConfigs(topic)
    const requested = this.#options.configChanges(alteration, currentConfigs)
    const supported = checkKeepJobs(this.#state, requested)
    const changes = 'errorCode' in supported ? supported : checkProtection(this.#state, alteration, supported)
    if ('errorCode' in changes) return changes
    const unsupported = retentionSettingError(this.#state, changes) ?? balanceSettingError(this.#state, changes)
    if (unsupported !== null) return unsupported
    const edits = [...changes].filter(([key, value]) => value !== (currentConfigs.get(key) ?? null))
    const [followedKey] = edits.find(([key]) => followsSource(key)) ?? []
    const link = topic?.mirror?.state === 'mirroring' ? this.#state.mirrors.links.get(topic.mirror.link) : undefined
    if (followedKey !== undefined && isActive(link))
      return apiError('POLICY_VIOLATION', `mirror ${link?.name} copies ${followedKey} of ${name}: set it at the source`)
    const records = edits.map(([key, value]): MetadataRecord => ({ type: 'config', resource, name, key, value }))
    return { records: validateOnly ? [] : records }
  }

  #planTopic(topic: NewTopic, plannedTotals: PlannedTotals, collisions: NameCollisions): CommandPlan {
    const nameError = this.#nameError(topic.name)
    if (nameError !== null) return nameError
    const link = topic.mirror && this.#state.mirrors.links.get(topic.mirror.link)
    if (topic.mirror !== undefined && !isActive(link))
      return apiError('INVALID_REQUEST', `mirror ${topic.mirror.link} has been paused, promoted or deleted`)
    if (link !== undefined && !copyMatcher(link)(topic.name))
      return apiError('INVALID_REQUEST', `mirror ${link.name} no longer selects it`)
    const collision = collisions.problemOf(topic.name)
    if (collision !== null) return apiError('INVALID_TOPIC_EXCEPTION', collision)
    const diskSpaceProblem = this.#options.spaceProblem()
    if (diskSpaceProblem !== null) return apiError('KAFKA_STORAGE_ERROR', diskSpaceProblem)
    const key = collisionKey(topic.name)
    if (plannedTotals.keys.has(key))
      return apiError('INVALID_TOPIC_EXCEPTION', `${topic.name} collides with another topic of this request`)
    const problem = this.#options.configProblem(topic.configs, topic.name)
    if (problem !== null) return apiError('INVALID_CONFIG', problem)
    const configs = checkKeepJobs(this.#state, checkProtection(this.#state, topic, topic.configs))
    if ('errorCode' in configs) return configs
    const replicas = this.#replicasOf(topic, plannedTotals)
    if ('errorCode' in replicas) return replicas
    const id = randomUuid(this.#options.prng)
    const { restoreId } = topic
    const origin = { placement: plannedTotals.placement, isExplicit: topic.assignments !== null }
    plannedTotals.keys.add(key)
    collisions.add(topic.name)
    plannedTotals.partitions += replicas.length
    return {
      records: [
        { type: 'topic', name: topic.name, id },
        ...(restoreId === undefined ? [] : [{ type: 'topic-restore', topicId: id, restoreId } as const]),
        ...mirrorFieldRecords(id, { mirror: topic.mirror, cut: link?.isStandby ? initialCut() : undefined }),
        ...replicas.map((nodes, index) => this.#newPartition(id, { index, nodes, ...origin })),
        ...this.#newConfigs({ ...topic, configs }, replicas)
      ]
    }
  }

  #newConfigs({ name, configs }: NewTopic, replicas: Assignments): readonly MetadataRecord[] {
    const commonFields = { type: 'config', resource: 'topic', name } as const
    const explicitRecords = [...configs].map(([key, value]) => ({ ...commonFields, key, value }))
    const replicationFactor = replicas.reduce(
      (minimum, nodes) => Math.min(minimum, nodes.length),
      Number.MAX_SAFE_INTEGER
    )
    const value = configs.has(MIN_IN_SYNC) ? null : this.#options.minInSync.storedDefault(replicationFactor)
    return value === null
      ? explicitRecords
      : [{ ...commonFields, key: MIN_IN_SYNC, value, isAutomatic: true }, ...explicitRecords]
  }

  #nameError(name: string): ApiError | null {
    const problem = nameProblem(name)
    if (problem !== null) return apiError('INVALID_TOPIC_EXCEPTION', problem)
    if (isHidden(this.#state.topicByName(name)))
      return apiError('TOPIC_ALREADY_EXISTS', `topic ${name} is being restored: see \`streambus topic restores\``)
    if (this.#state.topicByName(name) !== undefined) return apiError('TOPIC_ALREADY_EXISTS', `topic ${name} exists`)
    const collision = this.#state.collidingTopic(collisionKey(name))
    if (collision === undefined) return null
    return apiError(
      'INVALID_TOPIC_EXCEPTION',
      `${name} collides with ${collision}: "." and "_" are the same in metric names`
    )
  }

  #replicasOf(topic: NewTopic, plannedTotals: PlannedTotals): Assignments | ApiError {
    const { assignments } = topic
    if (assignments !== null) {
      return (
        this.#partitionCountError(assignments.length, plannedTotals) ??
        this.#checkedAssignments(assignments, assignments.length)
      )
    }
    const defaults = this.#options.defaults()
    const count = topic.partitionCount === -1 ? defaults.partitionCount : topic.partitionCount
    const countError = this.#partitionCountError(count, plannedTotals)
    if (countError !== null) return countError
    // Start replica placement at a different broker for each topic, so that single-partition topics are spread too.
    const start = this.#state.partitionCount + plannedTotals.partitions - plannedTotals.createdPartitions
    return this.#assignReplicas({ start, count, replicationFactor: this.replicasFor(topic.replicationFactor) })
  }

  /** The records that add partitions, for `execute`, or the error that prevents it. */
  planPartitions(request: Omit<NewPartitions, 'validateOnly'>): CommandPlan {
    const { name, partitionCount, assignments } = request
    const topic = this.#state.topicByName(name)
    if (topic === undefined || isHidden(topic))
      return apiError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} does not exist`)
    const firstIndex = topic.partitions.length
    const count = partitionCount - firstIndex
    if (count <= 0) {
      return apiError(
        'INVALID_PARTITIONS',
        `topic ${name} already has ${firstIndex} partitions, so it cannot have ${partitionCount}`
      )
    }
    const countError = this.#partitionCountError(count)
    if (countError !== null) return countError
    const diskSpaceProblem = this.#options.spaceProblem()
    if (diskSpaceProblem !== null) return apiError('KAFKA_STORAGE_ERROR', diskSpaceProblem)
    // During a reassignment, `replicas` also lists the ones being removed.
    const [{ replicas: currentReplicas, removing = [] }] = topic.partitions as [PartitionImage]
    const replicationFactor = currentReplicas.length - removing.length
    const replicas =
      assignments === null
        ? this.#assignReplicas({ start: firstIndex, count, replicationFactor })
        : this.#checkedAssignments(assignments, count)
    if ('errorCode' in replicas) return replicas
    const origin = { placement: this.#options.placement(), isExplicit: assignments !== null }
    return {
      records: replicas.map((nodes, i) => this.#newPartition(topic.id, { index: firstIndex + i, nodes, ...origin }))
    }
  }

  #directoryRecords(nodeId: number, { topicId, index, directoryId }: DirectoryAssignment): readonly MetadataRecord[] {
    const partition = this.#state.topicById(topicId)?.partitions[index]
    if (partition === undefined) return []
    const { replicas, directories } = partition
    const newDirectories = replicas.map((replica, i) => (replica === nodeId ? directoryId : (directories?.[i] ?? '')))
    return [{ type: 'partition', topicId, ...partition, directories: newDirectories }]
  }

  #assignReplicas(request: Pick<Parameters<typeof placeReplicas>[0], 'start' | 'count' | 'replicationFactor'>) {
    const { replicationFactor } = request
    const registered = [...this.#state.brokers.values()]
    const staying = registered.filter(({ nodeId }) => !this.#state.balance.leavingIds.includes(nodeId))
    const areEnough =
      staying.length >= replicationFactor && staying.some(({ nodeId }) => isAvailable(this.#state, nodeId))
    const allBrokers = areEnough ? staying : registered
    const brokers = allBrokers.filter(({ nodeId }) => isAvailable(this.#state, nodeId))
    if (replicationFactor < 1 || replicationFactor > allBrokers.length) {
      const range = `replication factor ${replicationFactor} is outside 1…${allBrokers.length}, the number of brokers`
      return apiError('INVALID_REPLICATION_FACTOR', range)
    }
    if (brokers.length === 0) return apiError('INVALID_REPLICATION_FACTOR', 'no live broker is available as leader')
    return placeReplicas({ ...request, brokers, away: allBrokers.filter(broker => !brokers.includes(broker)) })
  }

  /**
   * The leader is the first live replica, preferring one whose disk is not full. Replicas on unavailable brokers start
   * outside the ISR.
   */
  #newPartition(
    topicId: string,
    plan: {
      readonly index: number
      readonly nodes: readonly number[]
      readonly placement: Placement
      readonly isExplicit: boolean
    }
  ): MetadataRecord {
    const { index, nodes, placement, isExplicit } = plan
    const isr = nodes.filter(id => isAvailable(this.#state, id))
    const leader = isr.find(id => this.#state.brokers.get(id)?.isFull !== true) ?? isr[0] ?? -1
    const topic = this.#state.topicById(topicId)
    // In an undeleted topic, a lower leader epoch identifies a leader or a transaction from before the deletion.
    const epochs = { leader, leaderEpoch: topic === undefined ? 0 : undeletionEpochOf(topic), partitionEpoch: 0 }
    const isMovable = !isExplicit && this.#state.protocolVersion >= BALANCING_VERSION
    const assignment = { replicas: nodes, isr, directories: nodes.map(placement), ...(isMovable && { isMovable }) }
    return { type: 'partition', topicId, index, ...epochs, ...assignment }
  }

  #partitionCountError(
    count: number,
    plannedTotals: Pick<PlannedTotals, 'partitions' | 'createdPartitions'> = NO_PARTITIONS
  ): ApiError | null {
    const countMax = PARTITIONS_PER_REQUEST_MAX - plannedTotals.partitions
    if (count < 1 || count > countMax)
      return apiError('INVALID_PARTITIONS', `${count} partitions are outside 1…${countMax}`)
    const existingCount = this.#state.partitionCount + plannedTotals.partitions - plannedTotals.createdPartitions
    if (existingCount + count <= PARTITIONS_MAX) return null
    return apiError('INVALID_PARTITIONS', `${existingCount} + ${count} partitions are more than ${PARTITIONS_MAX}`)
  }

  #checkedAssignments(assignments: Assignments, count: number): Assignments | ApiError {
    if (assignments.length !== count) {
      return apiError('INVALID_REPLICA_ASSIGNMENT', `${assignments.length} assignments for ${count} new partitions`)
    }
    for (const nodes of assignments) {
      const isValid =
        nodes.length > 0 && new Set(nodes).size === nodes.length && nodes.every(id => this.#state.brokers.has(id))
      const problem = isValid ? 'are all down; a leader needs a live broker' : 'are not distinct brokers of the cluster'
      if (!isValid || !nodes.some(id => isAvailable(this.#state, id)))
        return apiError('INVALID_REPLICA_ASSIGNMENT', `[${nodes.join(', ')}] ${problem}`)
      const leavingId = nodes.find(id => this.#state.balance.leavingIds.includes(id))
      if (leavingId !== undefined)
        return apiError('INVALID_REPLICA_ASSIGNMENT', `broker ${leavingId} is being decommissioned`)
    }
    return assignments
  }
}

const NO_PARTITIONS = { partitions: 0, createdPartitions: 0 }

/** The topic that the records of one plan create. */
function createdTopicOf(records: readonly MetadataRecord[]): CreatedTopic {
  const state = new MetadataState()
  state.applyAll(records)
  const [topic] = [...state.topics()] as [TopicImage]
  return { errorCode: 0, topic }
}
