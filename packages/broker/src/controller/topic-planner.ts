// Validates new topics and partitions, places their replicas, and builds the metadata records that create them.

import type { Prng } from '@streambus/base'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { MetadataState, PartitionImage, Placement, TopicImage } from '../metadata/image.ts'
import { MIN_IN_SYNC } from '../metadata/min-in-sync.ts'
import { isActive, mirrorFieldRecords } from '../metadata/mirror-table.ts'
import { copyMatcher } from '../metadata/mirrored-names.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { collisionKey, NameCollisions, nameProblem } from '../metadata/topic-names.ts'
import { randomUuid } from '../metadata/uuid.ts'
import { initialCut } from '../rpc/mirror/cut-shapes.ts'
import { BALANCING_VERSION } from '../rpc/table.ts'
import { isAvailable } from './cluster-commands.ts'
import { type ApiError, apiError } from './command-queue.ts'
import { checkProtection } from './deletion-protection.ts'
import { checkKeepJobs } from './keep-jobs.ts'
import type { MinInSyncPolicy } from './min-in-sync-policy.ts'
import { placeReplicas } from './placement.ts'
import { undeletionEpochOf } from './topic-deletion.ts'

/** Kafka has a similar limit, because each partition uses files and memory on its replicas. */
export const PARTITIONS_PER_REQUEST_MAX = 10_000
export const PARTITIONS_MAX = 100_000
/** The highest default replication factor: one broker may be down for a rolling upgrade while another one fails. */
const DEFAULT_REPLICATION_FACTOR_MAX = 3

/** The replicas of each partition, by partition index. */
type Assignments = readonly (readonly number[])[]
/** The records of a valid request, or the error that rejects it. */
export type CommandPlan = ApiError | { readonly records: MetadataRecord[] }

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

export interface NewPartitions extends Pick<NewTopic, 'name' | 'partitionCount' | 'assignments'> {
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

export interface TopicPlannerOptions {
  readonly prng: Prng
  readonly defaults: () => {
    readonly partitionCount: number
    /** The default replication factor. −1 means the number of brokers, but at most three. */
    readonly replicationFactor: number
  }
  readonly minInSync: Pick<MinInSyncPolicy, 'storedDefault'>
  /** Chooses log directories for the partitions that one command creates. */
  readonly placement: () => Placement
  /** Why the disk has no space for more partitions; null if it has. */
  readonly spaceProblem: () => string | null
  /** Whether the file system of log.dirs is case-insensitive. Default: false. */
  readonly ignoresCase?: boolean
  /** Why these topic settings are invalid; null if they are valid. */
  readonly configProblem: (configs: ReadonlyMap<string, string>, topic: string) => string | null
}

const NO_PARTITIONS = { partitions: 0, createdPartitions: 0 }

/** Changes nothing itself: Controller commits the records that it plans. */
export class TopicPlanner {
  readonly #state: MetadataState
  readonly #options: TopicPlannerOptions

  constructor(state: MetadataState, options: TopicPlannerOptions) {
    this.#state = state
    this.#options = options
  }

  /** Returns one plan per topic, in order. See `Controller.createTopics`. */
  planTopics(
    topics: readonly NewTopic[],
    { validateOnly, before }: { readonly validateOnly: boolean; readonly before: EarlierTopics | undefined }
  ): CommandPlan[] {
    const partitions = before?.partitions ?? 0
    const plannedTotals: PlannedTotals = {
      keys: new Set(validateOnly ? before?.names.map(collisionKey) : []),
      partitions,
      createdPartitions: validateOnly ? 0 : partitions,
      placement: this.#options.placement()
    }
    const collisions = new NameCollisions(this.#state.topics(), this.#options.ignoresCase === true)
    for (const name of validateOnly ? (before?.names ?? []) : []) collisions.add(name)
    return topics.map(topic => this.#planTopic(topic, plannedTotals, collisions))
  }

  /** The records that add partitions, or the error that prevents it. */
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

  /** Resolves the requested replication factor of a new topic. −1 selects the default. */
  replicasFor(requestedFactor: number): number {
    const { replicationFactor } = this.#options.defaults()
    const defaultFactor =
      replicationFactor === -1 ? Math.min(this.#state.brokers.size, DEFAULT_REPLICATION_FACTOR_MAX) : replicationFactor
    return requestedFactor === -1 ? defaultFactor : requestedFactor
  }

  #planTopic(topic: NewTopic, plannedTotals: PlannedTotals, collisions: NameCollisions): CommandPlan {
    const nameError = this.nameError(topic.name)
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

  /** Why a new topic cannot have this name, or null. */
  nameError(name: string): ApiError | null {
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
