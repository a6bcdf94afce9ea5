// The controller's commands for brokers, leaders and replicas.

import { isDeepStrictEqual } from 'node:util'
import { type ErrorName, Errors } from '@streambus/protocol'
import type { BalanceState } from '../metadata/balance-state.ts'
import { hiddenTopics } from '../metadata/hidden-topics.ts'
import type { BrokerState, MetadataImage, PartitionImage, RegisteredBroker, TopicImage } from '../metadata/image.ts'
import { versionUpgradeProblem } from '../metadata/protocol-version.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { LogReport } from '../rpc/log-report.ts'
import { LOG_COMPARISON_VERSION, TOPIC_RECOVERY_VERSION } from '../rpc/table.ts'
import { alterPartition, type IsrChangeRequest } from './alter-partition.ts'
import { joinRecords, pinned } from './balance/commands.ts'
import {
  applyBrokerRegistrationChange,
  type BrokerChange,
  type ElectionRule,
  type ElectionRules,
  partitionRecord,
  type Registration,
  registerBroker
} from './broker-changes.ts'
import { type ApiError, apiError, type CommandQueue, type ControllerOperation, NO_ERROR } from './command-queue.ts'
import type { ControllerEvent } from './controller-reporter.ts'
import { type ElectionContext, elect, preferLeader } from './election.ts'
import type { ElectionReporter } from './election-watch.ts'
import { electByLogs } from './log-election.ts'
import {
  cancelReassignment,
  fenceRemovedReplicas,
  finishReassignment,
  isReassigning,
  reassign
} from './reassignment.ts'

export interface PartitionName {
  readonly topicId: string
  readonly index: number
}

export interface IsrChange extends PartitionName, Omit<IsrChangeRequest, 'isr'> {
  /** The proposed ISR. Broker epochs identify the processes that caught up (KIP-903); −1 matches any process. */
  readonly isr: readonly { readonly brokerId: number; readonly brokerEpoch: number }[]
}

export interface Reassignment extends PartitionName {
  /** The target replicas, or null to cancel the reassignment. */
  readonly replicas: readonly number[] | null
  /** True if a user has chosen the replicas, which pins the partition; see `PartitionImage.isMovable`. */
  readonly isExplicit?: boolean | undefined
}

/** The reassignments that the replica balancer starts or cancels, and its state after that. */
export interface BalanceStep {
  readonly reassignments: readonly Reassignment[]
  readonly state: BalanceState
}

/** Returns each replica's report on its log of a partition (see LogReport), by broker id. Omits outdated reports. */
export type LogReports = (topicId: string, partition: PartitionImage) => ReadonlyMap<number, LogReport>

/** The information about other brokers that an election needs to compare the replicas' logs. */
export interface LogReportSource {
  /** Collects the replicas' log reports. Never rejects: a broker that does not respond has no reports. */
  surveyLogs(partitions: readonly PartitionName[]): Promise<LogReports>
  /** Whether the broker was decommissioned, or removed with `cluster.voters.lost`. */
  isRemoved(nodeId: number): boolean
}

export interface ClusterCommandsOptions {
  readonly queue: CommandQueue
  readonly image: MetadataImage
  readonly rules: ElectionRules
  /** Reports leader elections to metrics and the log. Default: they are not reported. */
  readonly elections?: Pick<ElectionReporter, 'decided'>
  /** Provides the other brokers' log reports. Undefined if this broker has no inter-broker listener. */
  readonly replicas?: LogReportSource
}

/** Returns the partition's new state, or the error that prevents the change. */
type PartitionChange = (
  partition: PartitionImage,
  context: ElectionContext & ElectionRule
) => PartitionImage | ErrorName

/** Commands for several partitions return one error name per partition, in order; NONE means success. */
export class ClusterCommands {
  readonly #options: ClusterCommandsOptions
  /** The leaders that stepped down, each with the leaderless epoch whose election prefers any other replica. */
  readonly #resignedLeaders = new Map<string, PartitionName & { nodeId: number; leaderEpoch: number }>()

  constructor(options: ClusterCommandsOptions) {
    this.#options = options
  }

  /** Registers a broker at its startup, and creates the cluster if it is the first one. */
  register(registration: Registration & { readonly clusterId: string }): Promise<void> {
    const { image, rules: electionRules } = this.#options
    const { clusterId, ...broker } = registration
    return this.#run('register', () => {
      const records = [...registerBroker(image, broker, electionRules), ...joinRecords(image, broker.nodeId)]
      if (image.clusterId === '') {
        // A new cluster starts at the highest inter-broker protocol version that its first broker supports.
        const { maxVersion: version = 0 } = broker
        const origin = version >= TOPIC_RECOVERY_VERSION && { initialVersion: version }
        if (version > 0) records.unshift({ type: 'protocol-version', version, ...origin })
        records.unshift({ type: 'cluster', clusterId })
      }
      return { records, respond: () => undefined }
    })
  }

  /**
   * Raises the inter-broker protocol version. After this, no broker can be rolled back to a release without `version`.
   */
  raiseVersion({ version, validateOnly }: { version: number; validateOnly: boolean }): Promise<ApiError> {
    const { image } = this.#options
    return this.#run(
      'raise_version',
      () => {
        const problem = versionUpgradeProblem(image, version)
        if (problem !== null) return { records: [], respond: () => apiError('INVALID_UPDATE_VERSION', problem) }
        const isChanged = !validateOnly && version > image.protocolVersion
        return { records: isChanged ? [{ type: 'protocol-version', version }] : [], respond: () => NO_ERROR }
      },
      rejection => rejection
    )
  }

  /**
   * Does nothing if the broker is unknown or already in this state. If `brokerEpoch` is given, it must match the
   * current registration, so that a delayed request from an earlier process is ignored.
   */
  changeBrokerState(
    change: BrokerState & Pick<BrokerChange, 'nodeId' | 'isOnlyFailure'> & { readonly brokerEpoch?: number }
  ): Promise<void> {
    const { image, rules } = this.#options
    return this.#run('change_broker', () => {
      const broker = image.brokers.get(change.nodeId)
      const isUnchanged = broker?.isFenced === change.isFenced && broker.isStopping === change.isStopping
      const isStale = (change.brokerEpoch ?? broker?.epoch) !== broker?.epoch
      const records =
        broker === undefined || isUnchanged || isStale ? [] : applyBrokerRegistrationChange(image, change, rules)
      return { records, respond: () => undefined }
    })
  }

  /** Records whether a broker's disk is full. Its leaderships then move to other ISR members. */
  reportDiskFull({ nodeId, isFull }: { readonly nodeId: number; readonly isFull: boolean }): Promise<void> {
    const { image, rules } = this.#options
    return this.#run('change_broker', () => {
      const broker = image.brokers.get(nodeId)
      const isUnchanged = broker === undefined || (broker.isFull ?? false) === isFull
      return {
        records: isUnchanged ? [] : applyBrokerRegistrationChange(image, { ...broker, isFull }, rules),
        respond: () => undefined
      }
    })
  }

  /**
   * Unregisters a broker permanently. A live broker must have no replicas, and exits when it applies the record. A
   * fenced broker may keep replicas, which a new broker with the same id inherits.
   */
  unregister(nodeId: number): Promise<ApiError> {
    const { image, rules } = this.#options
    return this.#run(
      'change_broker',
      () => {
        const rejectWith = (rejection: ApiError) => ({ records: [], respond: () => rejection })
        const broker = image.brokers.get(nodeId)
        if (broker === undefined) {
          return rejectWith(apiError('BROKER_ID_NOT_REGISTERED', `broker ${nodeId} does not belong to the cluster`))
        }
        const { isFenced } = broker
        const isOtherAvailableBroker = (other: RegisteredBroker): boolean =>
          other !== broker && !other.isFenced && !other.isStopping
        if (!isFenced && ![...image.brokers.values()].some(isOtherAvailableBroker)) {
          return rejectWith(apiError('INVALID_REQUEST', `no other live broker could take over from broker ${nodeId}`))
        }
        const hostedCount = isFenced ? 0 : replicaCount(image, nodeId)
        if (hostedCount > 0) {
          const remedy = remedyForReplicas(image, nodeId)
          return rejectWith(
            apiError('INVALID_REQUEST', `broker ${nodeId} is live and has ${hostedCount} replicas: ${remedy}`)
          )
        }
        const fencingRecords = isFenced
          ? []
          : applyBrokerRegistrationChange(image, { nodeId, isFenced: true, isStopping: false }, rules)
        const removalRecord: MetadataRecord = { type: 'broker-removed', nodeId, epoch: image.lastBrokerEpoch }
        return { records: [...fencingRecords, removalRecord], respond: () => NO_ERROR }
      },
      rejection => rejection
    )
  }

  /** AlterPartition: leaders expand or shrink their ISR when a follower has caught up or lags. */
  alterPartition(proposals: readonly IsrChange[]): Promise<readonly ErrorName[]> {
    const { image } = this.#options
    return this.#change('alter_in_sync', proposals, (partition, context, { isr, ...proposal }) => {
      const epochs = new Map(isr.map(({ brokerId, brokerEpoch }) => [brokerId, brokerEpoch]))
      const isCurrent = (nodeId: number): boolean => {
        const epoch = epochs.get(nodeId) ?? -1
        return context.isAvailable(nodeId) && (epoch === -1 || image.brokers.get(nodeId)?.epoch === epoch)
      }
      const next = alterPartition(
        partition,
        { ...proposal, isr: [...epochs.keys()] },
        { ...context, isAvailable: isCurrent }
      )
      if (typeof next !== 'string' && next.leader === -1)
        this.#resignedLeaders.set(keyOf(proposal), { ...proposal, leaderEpoch: next.leaderEpoch })
      return next
    })
  }

  /** Runs preferred leader elections or, with `isUnclean`, unclean elections for leaderless partitions. */
  electLeaders(partitions: readonly PartitionName[], isUnclean: boolean): Promise<readonly ErrorName[]> {
    if (isUnclean) return this.#electLeaderless(partitions, true)
    return this.#change('elect_leaders', partitions, (partition, context) => {
      if (partition.leader === partition.replicas[0]) return 'ELECTION_NOT_NEEDED'
      const next = preferLeader(partition, context)
      return next === partition ? 'PREFERRED_LEADER_NOT_AVAILABLE' : finishReassignment(next, context)
    })
  }

  /** Runs safe elections for the leaderless partitions that have an available replica. False if there are none. */
  async recoverLeaders(): Promise<boolean> {
    const { image } = this.#options
    const leaderlessPartitions: PartitionName[] = []
    for (const { id: topicId, partitions } of image.topics()) {
      for (const { index, leader, replicas } of partitions) {
        if (leader === -1 && replicas.some(nodeId => isAvailable(image, nodeId)))
          leaderlessPartitions.push({ topicId, index })
      }
    }
    // A partition that has a leader may be about to lose it, because its resignation is not committed yet.
    for (const [key, { topicId, index, leaderEpoch }] of this.#resignedLeaders) {
      const partition = image.topicById(topicId)?.partitions[index]
      if (partition === undefined || partition.leaderEpoch > leaderEpoch) this.#resignedLeaders.delete(key)
    }
    if (leaderlessPartitions.length > 0) await this.#electLeaderless(leaderlessPartitions, false)
    return leaderlessPartitions.length > 0
  }

  reassign(reassignments: readonly Reassignment[]): Promise<readonly ErrorName[]> {
    return this.#change('reassign', reassignments, (...args) => this.#reassigned(...args))
  }

  /**
   * Commits a step of the replica balancer as one batch. Resolves with `image.balance` after it, or with null if
   * `decide` returns null or the commit fails. A cancellation that is unsafe at the moment is left out.
   */
  rebalance(decide: () => BalanceStep | null): Promise<BalanceState | null> {
    const { image } = this.#options
    const operation: ControllerOperation<BalanceState | null> = () => {
      const step = decide()
      if (step === null) return { records: [], respond: () => null }
      const records = step.reassignments
        .map(each => this.#next(each, (partition, context) => this.#reassigned(partition, context, each)))
        .filter(result => result !== null && typeof result !== 'string')
      if (!isDeepStrictEqual(step.state, image.balance)) records.push({ type: 'balance', ...step.state })
      return { records, respond: () => image.balance }
    }
    return this.#run('reassign', operation, () => null)
  }

  #reassigned(partition: PartitionImage, context: ElectionContext, request: Reassignment): PartitionImage | ErrorName {
    const { image } = this.#options
    const { replicas, isExplicit = false } = request
    if (replicas === null) return cancelReassignment(partition, context)
    const isValidAssignment = replicas.length > 0 && new Set(replicas).size === replicas.length
    if (!isValidAssignment || !replicas.every(id => image.brokers.has(id))) return 'INVALID_REPLICA_ASSIGNMENT'
    if (!isExplicit) return reassign(partition, replicas, context)
    const addsLeaving = replicas.some(id => image.balance.leavingIds.includes(id) && !partition.replicas.includes(id))
    return addsLeaving ? 'INVALID_REPLICA_ASSIGNMENT' : pinned(reassign(partition, replicas, context))
  }

  /** Completes reassignments that became ready without an ISR expansion, such as by a lower min.insync.replicas. */
  async finishReassignments(): Promise<void> {
    const readyPartitions: PartitionName[] = []
    for (const topic of this.#options.image.topics()) {
      for (const partition of topic.partitions.filter(isReassigning)) {
        const isReady = finishReassignment(partition, this.#electionContextOf(topic)) !== partition
        if (isReady) readyPartitions.push({ topicId: topic.id, index: partition.index })
      }
    }
    if (readyPartitions.length > 0) await this.#change('reassign', readyPartitions, finishReassignment)
  }

  /** Elects leaders for leaderless partitions. `isForced` allows an unclean election regardless of topic settings. */
  async #electLeaderless(partitions: readonly PartitionName[], isForced: boolean): Promise<readonly ErrorName[]> {
    const { image, replicas } = this.#options
    const comparesLogs = image.protocolVersion >= LOG_COMPARISON_VERSION
    const reportsOf = comparesLogs ? await replicas?.surveyLogs(partitions) : undefined
    const isRemoved = (nodeId: number): boolean => replicas?.isRemoved(nodeId) === true
    return this.#change(
      isForced && !comparesLogs ? 'elect_leaders' : 'recover_leaders',
      partitions,
      (partition, context, { topicId }) => {
        if (partition.leader !== -1) return 'ELECTION_NOT_NEEDED'
        const rule = { ...context, isUncleanAllowed: isForced || context.isUncleanAllowed === true }
        const resigned = this.#resignedLeaders.get(keyOf({ topicId, index: partition.index }))
        const avoided = resigned?.leaderEpoch === partition.leaderEpoch ? resigned.nodeId : undefined
        const next =
          reportsOf === undefined || partition.replicas.length === 1
            ? elect(partition, rule)
            : electByLogs(partition, { ...rule, isRemoved, avoided, reports: reportsOf(topicId, partition) })
        // The election may complete a reassignment, if the new leader is a replica that the reassignment was adding.
        return next === partition ? 'ELIGIBLE_LEADERS_NOT_AVAILABLE' : finishReassignment(next, context)
      }
    )
  }

  /** Calls CommandQueue.run, and reports the leader elections in the committed records. */
  #run<T>(event: ControllerEvent, decide: ControllerOperation<T>, onRejected?: (rejection: ApiError) => T): Promise<T> {
    const { queue, elections } = this.#options
    const decideAndReport: ControllerOperation<T> = () => {
      const { records, respond } = decide()
      const reportElections = elections?.decided(records)
      return {
        records,
        respond() {
          reportElections?.()
          return respond()
        }
      }
    }
    return queue.run(event, decideAndReport, onRejected)
  }

  #change<T extends PartitionName>(
    event: ControllerEvent,
    items: readonly T[],
    decide: (partition: PartitionImage, context: ElectionContext & ElectionRule, item: T) => PartitionImage | ErrorName
  ): Promise<readonly ErrorName[]> {
    return this.#run(
      event,
      () => {
        const records = new Map<string, MetadataRecord>()
        const results = items.map((item): ErrorName => {
          const key = keyOf(item)
          if (records.has(key)) return 'INVALID_REQUEST'
          const next = this.#next(item, (partition, context) => decide(partition, context, item))
          if (typeof next === 'string') return next
          if (next !== null) records.set(key, next)
          return 'NONE'
        })
        return { records: [...records.values()], respond: () => results }
      },
      ({ errorCode }) => {
        if (errorCode === Errors.NOT_CONTROLLER.code) return items.map(() => 'NOT_CONTROLLER')
        // A leader retries AlterPartition only after the errors that it expects, and POLICY_VIOLATION is not among
        // them.
        const isViolation = errorCode === Errors.POLICY_VIOLATION.code && event !== 'alter_in_sync'
        return items.map(() => (isViolation ? 'POLICY_VIOLATION' : 'KAFKA_STORAGE_ERROR'))
      }
    )
  }

  /** The record for one partition's change, an error, or null if the partition does not change. */
  #next({ topicId, index }: PartitionName, change: PartitionChange): MetadataRecord | ErrorName | null {
    const topic = this.#options.image.topicById(topicId)
    const partition = topic?.partitions[index]
    if (topic === undefined) return 'UNKNOWN_TOPIC_ID'
    if (partition === undefined) return 'UNKNOWN_TOPIC_OR_PARTITION'
    const next = change(partition, this.#electionContextOf(topic))
    if (typeof next === 'string') return next
    return next === partition ? null : partitionRecord(topic, fenceRemovedReplicas(partition, next))
  }

  #electionContextOf(topic: TopicImage): ElectionContext & ElectionRule {
    const { image, rules } = this.#options
    const hasSpace = (nodeId: number): boolean => image.brokers.get(nodeId)?.isFull !== true
    return {
      ...rules(topic),
      isAvailable: nodeId => isAvailable(image, nodeId),
      hasSpace,
      comparesLogs: image.protocolVersion >= LOG_COMPARISON_VERSION
    }
  }
}

/** Whether a broker is registered, not fenced, and not shutting down. */
export function isAvailable(image: MetadataImage, nodeId: number): boolean {
  const broker = image.brokers.get(nodeId)
  return broker !== undefined && !broker.isFenced && !broker.isStopping
}

function keyOf({ topicId, index }: PartitionName): string {
  return `${topicId}/${index}`
}

function remedyForReplicas(image: MetadataImage, nodeId: number): string {
  const leave = `\`streambus cluster leave ${nodeId}\``
  const hidden = hiddenTopics(image).find(({ partitions }) => partitions.some(each => each.replicas.includes(nodeId)))
  if (hidden === undefined) return `${leave} reassigns them first`
  return `complete or cancel the restore of ${hidden.name} (see \`streambus topic restores\`), then run ${leave}`
}

function replicaCount(image: MetadataImage, nodeId: number): number {
  let count = 0
  for (const { partitions } of image.topics()) count += partitions.filter(each => each.replicas.includes(nodeId)).length
  return count
}
