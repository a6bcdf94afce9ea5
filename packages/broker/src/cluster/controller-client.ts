// Sends commands to the active controller, which may be this broker, and turns failures into Kafka errors.

import { backoffMs, Sleeper, sleep, waitAtMost } from '@streambus/base/scheduling'
import { type ErrorName, errorByCode } from '@streambus/protocol'
import type { BrokerLiveness, MemberContext } from '../controller/broker-liveness.ts'
import type { IsrChange } from '../controller/cluster-commands.ts'
import { type ApiError, apiError, type ControllerOperation } from '../controller/command-queue.ts'
import type { Commands } from '../controller/controller.ts'
import {
  CLUSTER_COMMANDS,
  CONTROLLER_COMMANDS,
  type ForwardedCommands,
  MEMBER_COMMANDS,
  type MemberCommands
} from '../controller/controller-apis.ts'
import type { ControllerEvent } from '../controller/controller-reporter.ts'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import type { QuorumAdmin } from '../controller/quorum/quorum-admin.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { sendRpc } from '../rpc/rpc.ts'
import { CommandRoute } from './command-route.ts'
import type { RoutedCluster, RoutedCommands } from './peers.ts'

const COMMAND_TIMEOUT_MS = 30_000
/** The timeout of read-only requests, which do not wait for a controller election. */
const READ_TIMEOUT_MS = 1_500
/** A short timeout, because a pending AlterPartition request blocks further ISR changes, and can be retried. */
const ALTER_PARTITION_TIMEOUT_MS = 2_000
const RETRY_BACKOFF_MS = 250
/**
 * The retries of `execute` after a conflict. Most follow at once, because a caller that always waited could miss
 * every gap in steady metadata traffic.
 */
const CONFLICT_RETRY = { attemptsPerBackoff: 8, backoffMsMax: 50 }

export interface ControllerClientOptions {
  readonly liveness: BrokerLiveness
  readonly quorumAdmin: QuorumAdmin
  readonly apis: MemberCommands
  /** Called before each retry of a command that has no time limit. Ends the retries by throwing. */
  readonly beforeRetry: () => void
}

export class ControllerClient {
  /** The commands of `cluster` and `member` reject with ProposalRefused if no controller responds in time. */
  readonly cluster: RoutedCluster
  readonly member: ForwardedCommands
  /** For request handlers: failures are returned as errors in the response, as by a local controller. */
  readonly routed: RoutedCommands
  readonly #context: MemberContext
  readonly #options: ControllerClientOptions
  readonly #readCommands: Pick<MemberCommands, 'catchUp'>
  readonly #routes: readonly CommandRoute[]
  readonly #sleeper: Sleeper

  constructor(context: MemberContext, options: ControllerClientOptions) {
    const { clock, network, store, queue } = context
    const { liveness, quorumAdmin, apis } = options
    this.#context = context
    this.#options = options
    const routeFor = (timeoutMs: number): CommandRoute =>
      new CommandRoute({
        clock,
        isLocalController: () => queue.isActive,
        leader: () => liveness.remoteLeader(),
        call: (to, name, args, leftMs) => sendRpc(network.calls, to, { name, args }, leftMs),
        reached: index => store.reached(index),
        timeoutMs: () => timeoutMs
      })
    const commandRoute = routeFor(COMMAND_TIMEOUT_MS)
    const readRoute = routeFor(READ_TIMEOUT_MS)
    const isrRoute = routeFor(ALTER_PARTITION_TIMEOUT_MS)
    this.#routes = [commandRoute, readRoute, isrRoute]
    this.#sleeper = new Sleeper(clock)
    this.#readCommands = readRoute.wrap(apis, ['catchUp'])
    this.cluster = {
      ...commandRoute.wrap(context.cluster, CLUSTER_COMMANDS),
      ...isrRoute.wrap(context.cluster, ['alterPartition'])
    }
    const { describeQuorum } = readRoute.wrap(quorumAdmin, ['describeQuorum'])
    this.member = { ...commandRoute.wrap(apis, MEMBER_COMMANDS), describeQuorum }
    const { changeVoter } = commandRoute.wrap(quorumAdmin, ['changeVoter'])
    this.routed = {
      controller: this.#controllerCommands(commandRoute),
      cluster: {
        ...this.cluster,
        register: registration => this.#retry(() => this.cluster.register(registration)),
        electLeaders: (partitions, isUnclean) =>
          this.cluster
            .electLeaders(partitions, isUnclean)
            .catch(onRejected(rejection => errorsFor(partitions, rejection))),
        reassign: reassignments =>
          this.cluster.reassign(reassignments).catch(onRejected(rejection => errorsFor(reassignments, rejection))),
        unregister: nodeId => this.cluster.unregister(nodeId).catch(onRejected(rejection => rejection)),
        raiseVersion: request => this.cluster.raiseVersion(request).catch(onRejected(rejection => rejection))
      },
      quorumAdmin: {
        // Without a controller, this broker describes what it knows itself.
        describeQuorum: () => describeQuorum().catch(onRejected(() => quorumAdmin.describeQuorum())),
        changeVoter: change => changeVoter(change).catch(onRejected(rejection => rejection))
      }
    }
  }

  /** Ends all retries. */
  stop(): void {
    this.#sleeper.stop()
    for (const route of this.#routes) route.stop()
  }

  /** Resolves with true once this broker has caught up with the active controller. See Peers.isUpToDate. */
  async isUpToDate(): Promise<boolean> {
    const { store } = this.#context
    // Wait for `index` too: CommandRoute waits only for the entries that the controller has already applied.
    const confirmation = this.#readCommands.catchUp().then(
      index => store.reached(index).then(() => true),
      onRejected(() => false)
    )
    // Add a timeout, because a local controller would wait for its quorum indefinitely.
    return waitAtMost(this.#context.clock, READ_TIMEOUT_MS, confirmation, () => false)
  }

  /** Retries `isUpToDate` until it succeeds. */
  async catchUp(): Promise<void> {
    while (!(await this.isUpToDate())) {
      this.#options.beforeRetry()
      await sleep(this.#context.clock, RETRY_BACKOFF_MS)
    }
  }

  #controllerCommands(route: CommandRoute): Commands {
    const { controller } = this.#context
    const routedCommands = route.wrap(controller, CONTROLLER_COMMANDS)
    const commands: Commands = {
      ...routedCommands,
      // Never rejects. If shutdown interrupts the report, the broker reports its log directory assignments on restart.
      assignDirectories: (...args) => {
        const assign = async (): Promise<boolean> => {
          // oxlint-disable-next-line no-unnecessary-boolean-literal-compare -- older brokers send undefined
          if ((await routedCommands.assignDirectories(...args)) !== false) return true
          throw new ProposalRefused('NOT_CONTROLLER', 'another broker is the active controller now')
        }
        return this.#retry(assign).catch(onRejected(() => false))
      },
      image: controller.image,
      get appliedIndex(): number {
        return controller.appliedIndex
      },
      createTopics: (topics, options) =>
        routedCommands.createTopics(topics, options).catch(onRejected(rejection => topics.map(() => rejection))),
      ensureTopics: names =>
        routedCommands
          .ensureTopics(names)
          .catch(onRejected(({ errorCode }) => new Map(names.map(name => [name, errorCode])))),
      deleteTopic: (...args) => routedCommands.deleteTopic(...args).catch(onRejected(rejection => rejection)),
      createPartitions: request => routedCommands.createPartitions(request).catch(onRejected(rejection => rejection)),
      alterAllConfigs: alterations =>
        routedCommands.alterAllConfigs(alterations).catch(onRejected(rejection => alterations.map(() => rejection))),
      alterConfigs: async alteration => (await commands.alterAllConfigs([alteration]))[0] as ApiError,
      onImage: (listener, known) => controller.onImage(listener, known),
      execute: (event, decide, errorResponse) =>
        this.#execute(event, decide, errorResponse).catch(onRejected(errorResponse)),
      planUndeletion: (retained, request) => controller.planUndeletion(retained, request),
      planPartitions: request => controller.planPartitions(request),
      applied: () => controller.applied(),
      settled: () => controller.settled()
    }
    return commands
  }

  /**
   * Like CommandQueue.run, on any broker. Runs `decide` on the local metadata image, and retries for COMMAND_TIMEOUT_MS
   * while other commits make its result stale. See "Two write paths" in controller/README.md.
   */
  async #execute<T>(
    event: ControllerEvent,
    decide: ControllerOperation<T>,
    onTimeout: (error: ApiError) => T
  ): Promise<T> {
    const { clock, queue, store } = this.#context
    const { attemptsPerBackoff, backoffMsMax } = CONFLICT_RETRY
    const deadlineMs = clock.monotonicMs() + COMMAND_TIMEOUT_MS
    for (let attempt = 1; ; attempt++) {
      if (queue.isActive) return queue.run(event, decide)
      const index = await this.member.catchUp()
      await store.reached(index)
      const { records, respond } = decide()
      if (records.length === 0 || (await this.member.commitIfUnchanged(event, index, records))) return respond()
      if (attempt % attemptsPerBackoff !== 0) continue
      // Checked only here, so that a command that has waited for an election still gets several attempts.
      if (clock.monotonicMs() >= deadlineMs)
        return onTimeout(apiError('REQUEST_TIMED_OUT', 'the metadata kept changing, and nothing was committed: retry'))
      await this.#sleeper.sleep(backoffMs(attempt / attemptsPerBackoff - 1, backoffMsMax))
      if (this.#sleeper.isStopped) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is stopping')
    }
  }

  /** Retries an idempotent command while there is no controller or its response is lost. */
  async #retry<T>(command: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await command()
      } catch (error) {
        if (!(error instanceof ProposalRefused)) throw error
        this.#options.beforeRetry()
        await this.#sleeper.sleep(RETRY_BACKOFF_MS)
        if (this.#sleeper.isStopped) throw error
      }
    }
  }
}

function errorsFor(partitions: readonly unknown[], { errorCode }: ApiError): ErrorName[] {
  return partitions.map(() => errorByCode(errorCode).name)
}

/** A rejection handler that maps ProposalRefused to a result and rethrows other errors. */
export function onRejected<T>(result: (rejection: ApiError) => T): (error: unknown) => T {
  return error => {
    if (!(error instanceof ProposalRefused)) throw error
    return result(apiError(error.errorName, error.message))
  }
}

/**
 * Bumps the partition epoch that each ISR proposal is based on, unless it has changed already, so that the controller
 * rejects a proposal that arrives late. This broker builds the metadata records itself, so that this also works with a
 * controller of an earlier release.
 */
export function fenceProposals(controller: Commands, proposals: readonly IsrChange[]): Promise<readonly ErrorName[]> {
  return controller.execute<readonly ErrorName[]>(
    'alter_in_sync',
    () => {
      const records = new Map<string, MetadataRecord>()
      for (const { topicId, index, partitionEpoch } of proposals) {
        const partition = controller.image.topicById(topicId)?.partitions[index]
        if (partition?.partitionEpoch !== partitionEpoch) continue
        const bumpedPartition = { ...partition, partitionEpoch: partitionEpoch + 1 }
        records.set(`${topicId}/${index}`, { type: 'partition', topicId, ...bumpedPartition })
      }
      return { records: [...records.values()], respond: () => proposals.map(() => 'NONE') }
    },
    ({ errorCode }) => proposals.map(() => errorByCode(errorCode).name)
  )
}
