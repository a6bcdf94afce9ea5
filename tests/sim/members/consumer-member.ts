// A simulated consumer that uses the consumer group protocol (KIP-848), modelled on the Java client.
import type { ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, Input } from '@streambus/protocol'
import { errorNameOf } from '../facts.ts'
import { Violation } from '../kit/violation.ts'
import type { MemberActor, MemberEnvironment, MemberOptions, MemberView } from './actor.ts'
import { Committer, isRetriable } from './committer.ts'
import { HeartbeatFields } from './heartbeat-fields.ts'
import { Heartbeats } from './heartbeats.ts'
import { Process } from './process.ts'
import { Reconciliation } from './reconciliation.ts'
import { drawSubscription, type Subscription, topicsOf } from './subscription.ts'

const BACKOFF_MS = 100
/** `max.poll.interval.ms` */
const POLL_MS_MAX = 5_000

/**
 * The states of the Java client's AbstractMembershipManager. A fenced or stale member has yet to drop its partitions. A
 * leaving member revokes its partitions, and then sends a leave heartbeat.
 */
type State = 'out' | 'joining' | 'reconciling' | 'acknowledging' | 'stable' | 'fenced' | 'stale' | 'leaving'

const NO_HEARTBEAT: ReadonlySet<State> = new Set(['out', 'fenced', 'stale'])

export class ConsumerMemberActor implements MemberActor {
  readonly groupId: string
  readonly instanceId: string | null
  readonly #options: MemberOptions
  readonly #process: Process
  readonly #version: number
  readonly #serverAssignor: string | null
  readonly #fields: HeartbeatFields
  readonly #heartbeats: Heartbeats
  readonly #committer: Committer
  readonly #reconciliation: Reconciliation
  #subscription: Subscription
  #state: State = 'out'
  #memberId: string
  #epoch = 0

  constructor(of: MemberOptions, surroundings: MemberEnvironment) {
    const { random } = surroundings
    const { topics, name, habits, groupId, instanceId, rebalanceTimeoutMs } = of
    const process = new Process(name, surroundings)
    this.#options = of
    this.#process = process
    this.groupId = groupId
    this.instanceId = instanceId
    this.#version = random.chance(habits().oldVersion) ? 0 : 1
    this.#memberId = this.#version === 0 ? '' : `${name}-${random.u32().toString(16)}`
    const timeoutMs = random.pick([2_000, 5_000])
    this.#serverAssignor = random.pick([null, 'uniform', 'range'])
    this.#subscription = this.#drawSubscription()
    this.#fields = new HeartbeatFields(topics, this.#version)
    this.#committer = new Committer({
      process,
      groupId,
      instanceId,
      membership: () => ({ memberId: this.#memberId, epoch: this.#epoch }),
      onOut: error => this.#onError(error)
    })
    this.#reconciliation = new Reconciliation({
      process,
      rebalanceTimeoutMs,
      habits,
      committer: this.#committer,
      isWanted: () => this.#state === 'reconciling',
      done: () => {
        this.#transitionTo('acknowledging')
        this.#heartbeats.send()
      }
    })
    this.#heartbeats = new Heartbeats({
      process,
      timeoutMs,
      version: this.#version,
      pace: () => (NO_HEARTBEAT.has(this.#state) ? 'silent' : this.#state === 'acknowledging' ? 'urgent' : 'regular'),
      next: () => this.#nextBody(),
      answered: response => this.#onResponse(response)
    })
  }

  get name(): string {
    return this.#process.name
  }

  get isAlive(): boolean {
    return this.#process.isAlive
  }

  get belief(): MemberView {
    return {
      epoch: this.#epoch,
      memberId: this.#memberId,
      isSettled: this.#state === 'stable',
      partitions: [...this.#reconciliation.used],
      topics: topicsOf(this.#subscription, this.#options.topics)
    }
  }

  start(): void {
    this.#process.say(`starts${this.instanceId === null ? '' : ` as ${this.instanceId}`}`)
    this.#committer.begin()
    this.#join()
  }

  crash(): void {
    this.#process.end('crashes')
  }

  /** Leaves the group, usually after committing offsets, but sometimes at once. */
  leave(): void {
    const { random } = this.#process
    const isAbrupt = random.chance(0.3)
    if (this.#state === 'leaving') return
    this.#process.say('closes')
    if (NO_HEARTBEAT.has(this.#state)) return this.#process.end('leaves')
    this.#transitionTo('leaving')
    if (isAbrupt) return this.#leaveNow()
    this.#committer.commitAll(this.#process.nowMs + 1_000, () => {
      this.#process.later(random.between(0, 300), () => this.#leaveNow())
    })
  }

  stall(forMs: number): void {
    this.#process.standStill(forMs)
  }

  pausePolling(forMs: number): void {
    if (!this.#reconciliation.isPolling) return
    this.#process.say(`does not poll for ${forMs} ms`)
    this.#reconciliation.isPolling = false
    this.#committer.isReading = false
    if (forMs > POLL_MS_MAX) this.#process.later(POLL_MS_MAX, () => this.#onPollTimeout())
    this.#process.later(forMs, () => this.#pollAgain())
  }

  resubscribe(): void {
    this.#subscription = this.#drawSubscription()
    this.#process.say(`subscribes to ${JSON.stringify(this.#subscription)}`)
  }

  #drawSubscription(): Subscription {
    const { habits, topics } = this.#options
    return drawSubscription(this.#process.random, topics, this.#version === 0 ? 0 : habits().regex)
  }

  #transitionTo(state: State): void {
    this.#state = state
    this.#process.say(`is ${state} in epoch ${this.#epoch}, owns [${[...this.#reconciliation.used].join()}]`)
  }

  #join(): void {
    this.#epoch = 0
    this.#reconciliation.dropAll()
    this.#transitionTo('joining')
    this.#heartbeats.send()
  }

  #nextBody(): Input<ConsumerGroupHeartbeatRequest> {
    const { groupId, instanceId, rebalanceTimeoutMs } = this.#options
    const body = this.#fields.next({
      groupId,
      instanceId,
      rebalanceTimeoutMs,
      memberId: this.#memberId,
      epoch: this.#epoch,
      subscription: this.#subscription,
      serverAssignor: this.#serverAssignor,
      current: this.#reconciliation.current,
      isJoining: this.#state === 'joining'
    })
    // This heartbeat reports the owned partitions, which acknowledges the assignment.
    if (this.#state === 'acknowledging') this.#reconcile()
    return body
  }

  #onResponse(response: ConsumerGroupHeartbeatResponse | null): void {
    const error = response === null ? 'none' : errorNameOf(response.errorCode)
    if (response !== null && error === 'NONE') return this.#onSuccess(response)
    this.#fields.reset()
    if (error !== 'none' && !isRetriable(error)) this.#onError(error)
  }

  /** Handles a non-retriable error as the Java client does. */
  #onError(error: string): void {
    switch (error) {
      case 'FENCED_MEMBER_EPOCH':
      case 'UNKNOWN_MEMBER_ID':
        return this.#onFenced()
      case 'UNRELEASED_INSTANCE_ID':
      case 'FENCED_INSTANCE_ID':
      // The group was downgraded to the classic protocol, or deleted.
      case 'GROUP_ID_NOT_FOUND':
        return this.#process.end(`is told ${error}`)
      default:
        throw new Violation('answer', `${this.name} was told ${error}, which nothing here should lead to`)
    }
  }

  #onSuccess({ memberId, memberEpoch, assignment }: ConsumerGroupHeartbeatResponse): void {
    if (NO_HEARTBEAT.has(this.#state)) return
    this.#memberId = memberId ?? this.#memberId
    this.#epoch = memberEpoch
    if (assignment === null || this.#state === 'leaving') return
    this.#reconciliation.aim(new Set(this.#options.topics.fromWire(assignment.topicPartitions)))
    if (!this.#reconciliation.isDone || this.#state === 'reconciling' || this.#state === 'joining') this.#reconcile()
  }

  #reconcile(): void {
    const state = this.#reconciliation.isDone ? 'stable' : 'reconciling'
    if (state !== this.#state) this.#transitionTo(state)
    this.#reconciliation.run()
  }

  /** A fenced member loses all its partitions and rejoins. */
  #onFenced(): void {
    if (NO_HEARTBEAT.has(this.#state)) return
    if (this.#state === 'leaving') return this.#process.end('leaves, fenced already')
    // An application that hangs in its revocation callback would never rejoin, so it is killed.
    if (this.#reconciliation.isHung) return this.#process.end('is fenced and killed')
    this.#epoch = 0
    this.#reconciliation.abandon()
    this.#transitionTo('fenced')
    const afterMs = this.#reconciliation.used.size === 0 ? BACKOFF_MS : this.#process.random.between(0, 300)
    this.#process.later(afterMs, () => {
      if (this.#state === 'fenced') this.#join()
    })
  }

  #leaveNow(): void {
    this.#reconciliation.dropAll()
    this.#sendLeave()
    this.#process.end('leaves')
  }

  #sendLeave(): void {
    this.#epoch = this.instanceId === null ? -1 : -2
    const { groupId, instanceId } = this
    this.#heartbeats.sayGoodbye({ groupId, instanceId, memberId: this.#memberId, memberEpoch: this.#epoch })
  }

  /** The client leaves the group when the application stops polling. The application still uses its partitions. */
  #onPollTimeout(): void {
    if (this.#reconciliation.isPolling || NO_HEARTBEAT.has(this.#state) || this.#state === 'leaving') return
    this.#sendLeave()
    this.#heartbeats.forget()
    this.#reconciliation.abandon()
    this.#transitionTo('stale')
  }

  #pollAgain(): void {
    this.#reconciliation.isPolling = true
    this.#committer.isReading = true
    if (this.#state !== 'stale') return this.#reconciliation.run()
    if (this.#process.random.chance(0.3)) this.#committer.commitAsStranger()
    this.#join()
  }
}
