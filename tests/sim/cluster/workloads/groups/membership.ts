// What the members of both group protocols share: the coordinator connection, and the partitions that they own.
import { coordinatorOf } from '@streambus/client'
import type { ApiSchema, ErrorName, Input } from '@streambus/protocol'
import { type Connection, type SendOptions, sleep, WireError } from '@streambus/wire-client'
import type { TopicRef } from '../../../../faults/safety/session.ts'
import { holds, Violation } from '../../../kit/violation.ts'
import type { Context } from '../../safety/context.ts'
import type { TopicModel } from '../../safety/model.ts'
import type { ClientProcess } from '../../sim-cluster.ts'
import type { GroupHistory, Tenure } from './group-history.ts'
import { REBALANCE_MS, SESSION_MS } from './timing.ts'

const BACKOFF_MS = 100
export const COORDINATOR_ERRORS: readonly ErrorName[] = [
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR'
]

export interface MembershipOptions {
  readonly context: Context
  readonly process: ClientProcess
  readonly history: GroupHistory
  readonly instanceId: string | null
}

export type PartitionId = Pick<Tenure, 'topicId' | 'index'>

export abstract class Membership {
  protected readonly context: Context
  protected readonly process: ClientProcess
  protected readonly history: GroupHistory
  readonly instanceId: string | null
  memberId = ''
  /** The generation or member epoch of the last assignment. */
  epoch = -1
  tenures: readonly Tenure[] = []
  /** Whether the member owns its whole assignment, and nothing else. */
  isSettled = false
  /** The member leaves out the topics whose names end in this digit. */
  skippedDigit: number | null = null
  #isLeaving = false
  #coordinator: Connection | null = null
  /** The last heartbeat that succeeded and demanded nothing of the member. */
  #heartbeat: { readonly sentMs: number; readonly connection: Connection | null } | null = null
  /** The coordinator cannot have evicted the member before this time. */
  #safeUntilMs = 0

  constructor({ context, process, history, instanceId }: MembershipOptions) {
    this.context = context
    this.process = process
    this.history = history
    this.instanceId = instanceId
  }

  /** Resolves after a fatal error, when another process has the member's instance id. */
  abstract run(): Promise<void>
  protected abstract sendLeave(): Promise<unknown>

  /** Afterwards, the member sends no further request. */
  async leave(): Promise<void> {
    this.#isLeaving = true
    await this.sendLeave()
  }

  get topics(): TopicModel[] {
    return [...this.context.model.topics.values()].filter(({ ref }) => this.subscribesTo(ref))
  }

  subscribesTo({ name }: TopicRef): boolean {
    return name.at(-1) !== String(this.skippedDigit)
  }

  /** One attempt. Resolves with null if there is no response, and never if the member leaves. */
  async send<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, options: SendOptions): Promise<Res | null> {
    const response = this.#isLeaving ? null : await this.request(api, body, options)
    return this.#isLeaving ? new Promise(() => {}) : response
  }

  protected async request<Req, Res>(api: ApiSchema<Req, Res>, body: Input<Req>, options: SendOptions) {
    const { client } = this.process
    try {
      this.#coordinator ??= await coordinatorOf(client, this.history.groupId)
      return await this.#coordinator.send(api, body, options)
    } catch (error) {
      if (error instanceof TypeError) throw error
      if (error instanceof WireError) client.avoid(error.address)
      return null
    }
  }

  /** Handles a missing response and a coordinator error. Any other error is a violation. */
  async backOff(error: ErrorName | null): Promise<void> {
    if (error !== null && !COORDINATOR_ERRORS.includes(error))
      throw new Violation('REJECTED', `${this.process.name} of ${this.history.groupId} gets ${error}`)
    if (error !== 'COORDINATOR_LOAD_IN_PROGRESS') {
      this.#coordinator = null
      this.process.client.forget()
    }
    await sleep(this.process.clock, BACKOFF_MS)
  }

  /** A commit proves that the broker was still the coordinator after the last heartbeat. Call it before sending. */
  beginCommit(): () => void {
    const heartbeat = this.#heartbeat
    const isSameBroker = heartbeat !== null && heartbeat.connection === this.#coordinator
    return () => {
      if (isSameBroker && heartbeat === this.#heartbeat) this.#safeUntilMs = heartbeat.sentMs + SESSION_MS
    }
  }

  /** Null means that a rebalance is in progress, whose timeout the member does not know. */
  protected heartbeatSucceeded(sentMs: number | null): void {
    this.#heartbeat = sentMs === null ? null : { sentMs, connection: this.#coordinator }
  }

  protected identify(memberId: string): void {
    this.history.identified(this.process.name, memberId)
    this.memberId = memberId
  }

  /** Replaces the member's partitions. Those that it already owns continue their tenure. */
  protected own(partitions: readonly PartitionId[], sentMs: number, receivedMs = this.context.cluster.nowMs): void {
    const { memberId, instanceId, epoch } = this
    this.tenures = partitions.map(partition => {
      const known = this.tenures.find(each => isSamePartition(each, partition))
      const tenure = known ?? { ...partition, memberId, instanceId, epoch, sentMs, receivedMs }
      if (known === undefined) this.history.assigned(tenure)
      return tenure
    })
    this.trace(`owns [${partitions.map(({ topicId, index }) => `${topicId.slice(0, 4)}-${index}`).join()}]`)
  }

  /** The application sometimes takes long to give up partitions, and keeps committing meanwhile. */
  protected revocation(): Promise<void> {
    const { clock, random } = this.process
    return sleep(clock, random.pick([0, 0, 0, 50, 400, 400, random.between(0, 2 * REBALANCE_MS)]))
  }

  /** A member keeps its place for a session timeout, also when its coordinator changes. */
  protected evicted(error: ErrorName): void {
    const isEarly = this.context.cluster.nowMs < this.#safeUntilMs && this.instanceId === null
    const what = `${this.memberId} of ${this.history.groupId} gets ${error} before its session has expired`
    holds(!isEarly || error !== 'UNKNOWN_MEMBER_ID', 'EVICTED', () => what)
    this.context.count('evicted members')
    this.trace(`loses its partitions: ${error}`)
    this.tenures = []
    this.isSettled = false
    this.#heartbeat = null
    this.#safeUntilMs = 0
  }

  trace(what: string): void {
    const { name, cluster } = this.process
    cluster.trace.add(`${name} (${this.history.groupId}, epoch ${this.epoch}) ${what}`)
  }
}

export function isSamePartition(one: PartitionId, other: PartitionId): boolean {
  return one.topicId === other.topicId && one.index === other.index
}
