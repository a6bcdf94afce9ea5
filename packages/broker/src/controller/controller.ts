// The controller's commands for topics, settings and producer ids.

import type { Clock } from '@streambus/base'
import { Errors } from '@streambus/protocol'
import { followsSource } from '../config/mirrored-settings.ts'
import { isHidden } from '../metadata/hidden-topics.ts'
import { type DirectoryAssignment, type MetadataImage, MetadataState, type TopicImage } from '../metadata/image.ts'
import { explicitConfigs } from '../metadata/min-in-sync.ts'
import { isActive } from '../metadata/mirror-table.ts'
import type { ConfigResource, MetadataRecord, Retention } from '../metadata/records.ts'
import type { RetainedTopic } from '../metadata/retained-topics.ts'
import { INTERNAL_TOPICS, NameCollisions } from '../metadata/topic-names.ts'
import { AutoCreation } from './auto-creation.ts'
import { balanceSettingError } from './balance/settings.ts'
import { type ApiError, apiError, type CommandQueue, type ControllerOperation, NO_ERROR } from './command-queue.ts'
import type { ControllerEvent } from './controller-reporter.ts'
import { checkProtection, protectionError } from './deletion-protection.ts'
import { checkKeepJobs } from './keep-jobs.ts'
import type { MinInSyncPolicy } from './min-in-sync-policy.ts'
import type { ImageListener, MetadataStore } from './quorum/metadata-store.ts'
import {
  deletionRecords,
  retentionSettingError,
  staleDeletionError,
  type UndeletionRequest,
  undeletionRecords
} from './topic-deletion.ts'
import {
  type CommandPlan,
  type EarlierTopics,
  type NewPartitions,
  type NewTopic,
  PARTITIONS_MAX,
  TopicPlanner,
  type TopicPlannerOptions
} from './topic-planner.ts'

export type { ApiError } from './command-queue.ts'
export { type EarlierTopics, type NewTopic, PARTITIONS_MAX, PARTITIONS_PER_REQUEST_MAX } from './topic-planner.ts'

const PRODUCER_ID_BLOCK = 1_000
/** Keeps each batch of directory assignments small. */
const ASSIGNMENTS_PER_BATCH = 1_000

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

export interface ControllerOptions extends TopicPlannerOptions {
  readonly queue: CommandQueue
  readonly store: MetadataStore
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly minInSync: Pick<MinInSyncPolicy, 'storedDefault' | 'effectsOf' | 'corrections'>
  /** The retention of a topic that is deleted now. Null, the default, erases it at once. */
  readonly retention?: () => Retention | null
  /** Applies an alteration to a resource's current overrides. */
  readonly configChanges: (alteration: ConfigAlteration, current: ReadonlyMap<string, string>) => ConfigChanges
}

/** The controller's interface for the rest of the broker, whichever broker is the active controller. */
export type Commands = Omit<Controller, 'alignMinInSync' | 'replicasFor'>

/** Defines the commands, which CommandQueue executes one at a time. */
export class Controller {
  readonly #options: ControllerOptions
  readonly #state: MetadataState
  readonly #autoCreation: AutoCreation
  readonly #queue: CommandQueue
  readonly #planner: TopicPlanner

  constructor(options: ControllerOptions) {
    this.#options = options
    this.#queue = options.queue
    this.#state = options.store.image
    this.#planner = new TopicPlanner(this.#state, options)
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
        const plans = this.#planner.planTopics(topics, { validateOnly, before })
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
      return (
        this.#planner.nameError(name) ?? (collision === null ? records : apiError('INVALID_TOPIC_EXCEPTION', collision))
      )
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

  /** The records that add partitions, for `execute`, or the error that prevents it. */
  planPartitions(request: Omit<NewPartitions, 'validateOnly'>): CommandPlan {
    return this.#planner.planPartitions(request)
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

  /** See `TopicPlanner.replicasFor`. */
  replicasFor(requestedFactor: number): number {
    return this.#planner.replicasFor(requestedFactor)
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

  #directoryRecords(nodeId: number, { topicId, index, directoryId }: DirectoryAssignment): readonly MetadataRecord[] {
    const partition = this.#state.topicById(topicId)?.partitions[index]
    if (partition === undefined) return []
    const { replicas, directories } = partition
    const newDirectories = replicas.map((replica, i) => (replica === nodeId ? directoryId : (directories?.[i] ?? '')))
    return [{ type: 'partition', topicId, ...partition, directories: newDirectories }]
  }
}

/** The topic that the records of one plan create. */
function createdTopicOf(records: readonly MetadataRecord[]): CreatedTopic {
  const state = new MetadataState()
  state.applyAll(records)
  const [topic] = [...state.topics()] as [TopicImage]
  return { errorCode: 0, topic }
}
