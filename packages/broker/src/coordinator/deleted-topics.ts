// Lists, undeletes and purges deleted topics, with the help of all brokers, and purges them when they expire.
import type { Clock } from '@streambus/base'
import { type PeriodicTask, type PeriodicTasks, sleep, waitAtMost } from '@streambus/base/scheduling'
import { ZERO_UUID } from '@streambus/protocol'
import { isAvailable } from '../controller/cluster-commands.ts'
import { type ApiError, apiError, NO_ERROR } from '../controller/command-queue.ts'
import type { Commands } from '../controller/controller.ts'
import { completeReplicas } from '../controller/election.ts'
import { type HasFiles, incompletePartitions, type UndeletionRequest } from '../controller/topic-deletion.ts'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { RetainedTopic } from '../metadata/retained-topics.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../rpc/other-brokers.ts'
import type { RpcHandlers, RpcResponse } from '../rpc/table.ts'
import type { Coordinators } from './coordinators.ts'
import { respond } from './runtime/shard.ts'
import { HOLD_MS_MAX } from './transaction/commit-hold.ts'

const EXPIRY_CHECK_MS = 1_000
/** Far below DELETED_TOPICS_MAX, because a broker erases files only while the metadata still has the purged id. */
const PURGES_PER_CHECK = 1_000
/** Longer than a cut takes. A cut reads the offsets before the metadata, and needs the owner of unmoved offsets. */
const OFFSET_OWNER_DELAY_MS = 2 * HOLD_MS_MAX
const BROKER_TIMEOUT_MS = 2_000
/** How long an undeletion waits for the coordinators, and how often it polls them. */
const SETTLE = { timeoutMs: 3_000, pollMs: 100 }

type Report = NonNullable<RpcResponse<'describeRetained'>>

export interface DeletedTopicsOptions {
  readonly nodeId: number
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly controller: Commands
  readonly metadata: { readonly knownIndex: number; reached(index: number): Promise<void> }
  readonly isActiveController: () => boolean
  readonly partitions: Pick<ReplicaManager, 'retained'>
  readonly coordinators: Coordinators
  readonly peers: Pick<OtherBrokers, 'call'>
  /** The time of RetentionClock, so that a jump of the wall clock purges nothing. */
  readonly retentionNowMs: () => number
}

export interface DeletedTopicList {
  readonly topics: readonly (RetainedTopic & {
    readonly sizeBytes: number
    readonly incompletePartitions: number[]
    /** Whether a leaving broker may have the last complete replica of a partition. */
    readonly isAtRisk: boolean
  })[]
  readonly missingBrokers: number[]
}

export interface UndeleteOptions extends Omit<UndeletionRequest, 'hasFiles'> {
  /** Undelete even if a partition has no complete replica, or a coordinator is unavailable. */
  readonly allowIncomplete: boolean
  readonly validateOnly: boolean
}

export const NOT_RETAINED = apiError('RESOURCE_NOT_FOUND', 'there is no such deleted topic: it was purged or undeleted')

export class DeletedTopics implements RpcHandlers<'describeRetained'> {
  readonly #options: DeletedTopicsOptions
  #task: PeriodicTask | null = null
  /** By topic name, the monotonic time since which no group coordinator has needed its offset owner. */
  readonly #settledMs = new Map<string, number>()
  #isRunning = false

  constructor(options: DeletedTopicsOptions) {
    this.#options = options
  }

  start(): void {
    this.#isRunning = true
    this.#scheduleExpiry()
    this.#options.controller.onImage(() => {
      this.#scheduleExpiry()
      return null
    })
  }

  stop(): void {
    this.#isRunning = false
    this.#task?.stop()
  }

  async list(leavingIds: readonly number[] = []): Promise<DeletedTopicList> {
    const { image } = this.#options.controller
    const retainedTopics = [...image.retained.all()]
    if (retainedTopics.length === 0) return { topics: [], missingBrokers: [] }
    const reports = await this.#survey(null)
    const topics = retainedTopics.map(retained => {
      const { topic } = retained
      const sizeBytes = [...reports.values()].reduce(
        (sum, each) => sum + (each.topics.get(topic.id)?.sizeBytes ?? 0),
        0
      )
      const hasFiles = filesIn(reports, topic)
      const incomplete = incompletePartitions(topic, hasFiles)
      const isAtRisk = incompletePartitions(topic, (id, index) => !leavingIds.includes(id) && hasFiles(id, index)).some(
        partition =>
          completeReplicas(partition).some(id => leavingIds.includes(id) && hasFiles(id, partition.index) !== false)
      )
      return { ...retained, sizeBytes, isAtRisk, incompletePartitions: incomplete.map(({ index }) => index) }
    })
    return { topics, missingBrokers: [...image.brokers.keys()].filter(nodeId => !reports.has(nodeId)) }
  }

  async undelete({ topic, deletedMs }: RetainedTopic, options: UndeleteOptions): Promise<ApiError> {
    const { controller } = this.#options
    const { allowIncomplete, validateOnly } = options
    const plan = (hasFiles: HasFiles): MetadataRecord[] | ApiError => {
      const retained = controller.image.retained.byId(topic.id)
      // The reports are outdated if the topic was undeleted and deleted again meanwhile.
      if (retained?.deletedMs !== deletedMs) return apiError('REQUEST_TIMED_OUT', 'another request changed the topic')
      return controller.planUndeletion(retained, { ...options, hasFiles })
    }
    // Validate first, because preparing the brokers aborts transactions.
    const validation = plan(() => true)
    if ('errorCode' in validation) return validation
    const reports = await (validateOnly ? this.#survey(null) : this.#prepare(topic.id))
    const hasFiles = filesIn(reports, topic)
    const problem =
      filesError(controller.image, topic, hasFiles) ?? (validateOnly ? null : this.#coordinatorError(reports))
    if (validateOnly) return (allowIncomplete ? null : problem) ?? NO_ERROR
    return this.#commit('create_topics', () => {
      const records = plan(hasFiles)
      return 'errorCode' in records || allowIncomplete ? records : (problem ?? records)
    })
  }

  purge(topicId: string): Promise<ApiError> {
    const { image } = this.#options.controller
    return this.#commit('delete_topic', () => {
      if (image.wasDeleted(topicId)) return []
      return image.retained.byId(topicId) === undefined ? NOT_RETAINED : [{ type: 'topic-purged', topicId }]
    })
  }

  /**
   * Reports this broker's retained replicas once it has applied the metadata up to `index`; null if it cannot. With
   * `undeletedId`, reports only that topic, and the coordinator shards that are ready for its undeletion. With
   * ZERO_UUID, reports the group shards that have no offsets left to move or delete.
   */
  async describeRetained(index: number, undeletedId: string | null): Promise<Report | null> {
    const { metadata, partitions, controller, coordinators } = this.#options
    const { image } = controller
    await metadata.reached(index)
    if (!this.#isRunning || !partitions.retained.isCurrent(image)) return null
    const ids = undeletedId === null ? Array.from(image.retained.all(), ({ topic }) => topic.id) : [undeletedId]
    const entries = ids.map(id => {
      const replicas = partitions.retained.of(id)
      const sizeBytes = replicas.reduce((sum, each) => sum + each.sizeBytes, 0)
      return [id, { partitions: replicas.map(each => each.index), sizeBytes }] as const
    })
    const topics = new Map(entries)
    if (undeletedId === ZERO_UUID) {
      const { runtime } = coordinators.groups
      const groupShards = await runtime.partitionsWhere(shard => respond(shard.retainedOffsets.isSettled))
      return { topics, groupShards, transactionShards: [] }
    }
    const retained = image.retained.byId(undeletedId ?? '')
    if (retained === undefined) return { topics, groupShards: [], transactionShards: [] }
    partitions.retained.hold(retained.topic.id)
    const [groupShards, transactionShards] = await Promise.all([
      coordinators.groups.runtime.partitionsWhere(shard => respond(shard.retainedOffsets.hasHidden(retained.topic.id))),
      coordinators.transactions.endInterrupted(retained)
    ])
    return { topics, groupShards, transactionShards }
  }

  async #prepare(topicId: string): Promise<ReadonlyMap<number, Report>> {
    const { clock } = this.#options
    const deadlineMs = clock.monotonicMs() + SETTLE.timeoutMs
    for (;;) {
      const reports = await this.#survey(topicId)
      const isLast = clock.monotonicMs() >= deadlineMs || !this.#isRunning
      if (isLast || this.#coordinatorError(reports) === null) return reports
      await sleep(clock, SETTLE.pollMs)
    }
  }

  /** The reports of the live brokers that respond in time, by broker id. */
  async #survey(undeletedId: string | null): Promise<ReadonlyMap<number, Report>> {
    const { clock, controller, metadata, peers } = this.#options
    const { image } = controller
    const args = [metadata.knownIndex, undeletedId] as const
    const reports = new Map<number, Report>()
    const query = async (nodeId: number): Promise<void> => {
      const isLocal = nodeId === this.#options.nodeId
      const response = isLocal ? this.describeRetained(...args) : peers.call(nodeId, 'describeRetained', args)
      const report = await waitAtMost(clock, BROKER_TIMEOUT_MS, response).catch((error: unknown) => {
        if (!(error instanceof CoordinatorError)) throw error
      })
      if (report != null) reports.set(nodeId, report)
    }
    await Promise.all([...image.brokers.keys()].filter(nodeId => isAvailable(image, nodeId)).map(query))
    return reports
  }

  #coordinatorError(reports: ReadonlyMap<number, Report>): ApiError | null {
    const { groups, transactions } = this.#options.coordinators
    const areGroupsReady = shardCount(reports, 'groupShards') >= groups.topic.partitionCount
    if (areGroupsReady && shardCount(reports, 'transactionShards') >= transactions.topic.partitionCount) return null
    const cause = 'is unavailable, or waits for the end of a transaction of this topic'
    return apiError('COORDINATOR_NOT_AVAILABLE', `a ${areGroupsReady ? 'transaction' : 'group'} coordinator ${cause}`)
  }

  #commit(event: 'create_topics' | 'delete_topic', plan: () => MetadataRecord[] | ApiError): Promise<ApiError> {
    return this.#options.controller.execute<ApiError>(
      event,
      () => {
        const result = plan()
        return 'errorCode' in result
          ? { records: [], respond: () => result }
          : { records: result, respond: () => NO_ERROR }
      },
      rejection => rejection
    )
  }

  #scheduleExpiry(): void {
    const { tasks, controller } = this.#options
    if (!this.#isRunning || this.#task !== null || controller.image.retained.offsetOwners.size === 0) return
    this.#task = tasks.repeat({ name: 'deleted_topics', isCritical: true, intervalMs: EXPIRY_CHECK_MS }, () =>
      this.#purgeExpired()
    )
  }

  async #purgeExpired(): Promise<void> {
    const { controller, isActiveController, retentionNowMs } = this.#options
    const nowMs = retentionNowMs()
    const purges = (): MetadataRecord[] =>
      [...controller.image.retained.all()]
        .filter(({ expiresMs }) => expiresMs <= nowMs)
        .slice(0, PURGES_PER_CHECK)
        .map(({ topic }) => ({ type: 'topic-purged', topicId: topic.id }))
    if (isActiveController() && purges().length > 0) await this.#commit('delete_topic', purges)
    if (this.#isRunning && isActiveController()) await this.#removeOffsetOwners()
    else this.#settledMs.clear()
    if (controller.image.retained.offsetOwners.size > 0) return
    this.#task?.stop()
    this.#task = null
  }

  /** Removes the offset owners of names without a retained topic, once no group coordinator needs them. */
  async #removeOffsetOwners(): Promise<void> {
    const { controller, coordinators, clock } = this.#options
    const { retained } = controller.image
    const { version } = retained
    const names = new Set([...retained.offsetOwners.keys()].filter(name => retained.named(name).length === 0))
    const removals: MetadataRecord[] = []
    for (const [name, settledMs] of this.#settledMs) {
      if (!names.delete(name)) this.#settledMs.delete(name)
      else if (clock.monotonicMs() - settledMs >= OFFSET_OWNER_DELAY_MS) {
        removals.push({ type: 'offset-owner', name, ownerId: null })
      }
    }
    if (names.size + removals.length === 0) return
    const settledCount = shardCount(await this.#survey(ZERO_UUID), 'groupShards')
    if (!this.#isRunning || settledCount < coordinators.groups.topic.partitionCount) return
    for (const name of names) this.#settledMs.set(name, clock.monotonicMs())
    if (removals.length > 0) await this.#commit('delete_topic', () => (retained.version === version ? removals : []))
    if (retained.offsetOwners.size === 0) this.#settledMs.clear()
  }
}

function shardCount(reports: ReadonlyMap<number, Report>, kind: 'groupShards' | 'transactionShards'): number {
  return new Set([...reports.values()].flatMap(report => report[kind])).size
}

function filesIn(reports: ReadonlyMap<number, Report>, { id }: TopicImage): HasFiles {
  return (nodeId, index) => reports.get(nodeId)?.topics.get(id)?.partitions.includes(index)
}

function filesError({ brokers }: MetadataImage, topic: TopicImage, hasFiles: HasFiles): ApiError | null {
  const [first, ...others] = incompletePartitions(topic, hasFiles)
  if (first === undefined) return null
  const replicas = completeReplicas(first)
  const isDown = (nodeId: number): boolean => brokers.has(nodeId) && hasFiles(nodeId, first.index) !== false
  const causes = replicas.map(nodeId => {
    if (isDown(nodeId)) return `broker ${nodeId} is unavailable`
    return `broker ${nodeId} ${brokers.has(nodeId) ? 'no longer has its files' : 'has left the cluster'}`
  })
  const problem = `no complete replica of partition ${first.index} is available (${causes.join(', ')})`
  const more = others.length > 0 ? `, nor of ${others.length} more` : ''
  const restart = replicas.some(isDown) ? 'start the brokers, ' : ''
  const remedy = 'restore the topic from a backup, or accept the loss with --allow-incomplete'
  return apiError('INVALID_REPLICA_ASSIGNMENT', `${problem}${more}: ${restart}${remedy}`)
}
