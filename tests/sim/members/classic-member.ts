// A simulated consumer that uses the classic group protocol.
import {
  type ApiSchema,
  heartbeatApi,
  type Input,
  type JoinGroupResponse,
  joinGroupApi,
  leaveGroupApi,
  offsetCommitApi,
  offsetFetchApi,
  type SyncGroupResponse,
  syncGroupApi
} from '@streambus/protocol'
import { encodeAssignment, encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { errorNameOf } from '../facts.ts'
import { Violation } from '../kit/violation.ts'
import { partitionName } from '../topics.ts'
import type { MemberActor, MemberEnvironment, MemberOptions, MemberView } from './actor.ts'
import { assignCooperatively, assignedPartitions, assignRoundRobin } from './assignment.ts'

const REQUEST_TIMEOUT_MS = 5_000
const BACKOFF_MS = 100
/** JoinGroup versions. Static membership needs version 5 or later. */
const VERSIONS = { old: [2, 3, 4], static: [5, 6, 7, 8, 9] } as const

/** Assigns partitions to the members of a generation. Tests substitute faulty assignors. */
export type Assignor = typeof assignRoundRobin

/** Joins the group, assigns partitions if it is the group leader, consumes, and commits offsets. */
export class ClassicMemberActor implements MemberActor {
  readonly name: string
  readonly groupId: string
  readonly instanceId: string | null
  readonly #options: MemberOptions
  readonly #env: MemberEnvironment
  readonly #assign: Assignor
  readonly #joinVersion: number
  readonly #heartbeatMs: number
  readonly #positions = new Map<number, number>()
  #memberId = ''
  #generation = -1
  #isSettled = false
  #partitions: readonly number[] = []
  #isAlive = true
  #stalledUntilMs = 0
  #commitCount = 0
  /** Incremented on each rejoin. Responses and timers of an earlier attempt are ignored. */
  #joinAttempt = 0

  constructor(options: MemberOptions, surroundings: MemberEnvironment, assign?: Assignor) {
    const { random } = surroundings
    this.#options = options
    this.#env = surroundings
    this.#assign = assign ?? (options.isCooperative ? assignCooperatively : assignRoundRobin)
    this.name = options.name
    this.groupId = options.groupId
    this.instanceId = options.instanceId
    const isModern = options.instanceId !== null || random.chance(0.8)
    this.#joinVersion = random.pick(isModern ? VERSIONS.static : VERSIONS.old)
    this.#heartbeatMs = Math.floor(options.sessionTimeoutMs / random.between(3, 5))
  }

  get isAlive(): boolean {
    return this.#isAlive
  }

  get belief(): MemberView {
    return {
      epoch: this.#generation,
      memberId: this.#memberId,
      isSettled: this.#isSettled,
      partitions: this.#ownedPartitions.map(index => partitionName(this.#options.topic, index)),
      topics: [this.#options.topic]
    }
  }

  /** With eager rebalancing, a member owns no partitions while it joins. */
  get #ownedPartitions(): readonly number[] {
    return this.#isSettled || this.#options.isCooperative ? this.#partitions : []
  }

  start(): void {
    this.#env.trace.add(`${this.name} starts${this.instanceId === null ? '' : ` as ${this.instanceId}`}`)
    this.#join()
  }

  crash(): void {
    this.#exit('crashes')
  }

  leave(): void {
    const { groupId, instanceId } = this
    const memberId = this.#memberId
    this.#exit('leaves')
    if (memberId === '') return
    const members = [{ memberId, groupInstanceId: instanceId }]
    this.#env.network.send({
      from: this.name,
      api: leaveGroupApi,
      version: this.#joinVersion >= 5 ? 4 : 1,
      body: this.#joinVersion >= 5 ? { groupId, members } : { groupId, memberId },
      timeoutMs: REQUEST_TIMEOUT_MS,
      done: () => {}
    })
  }

  stall(forMs: number): void {
    this.#env.trace.add(`${this.name} stands still for ${forMs} ms`)
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, this.#env.timeline.nowMs + forMs)
  }

  #exit(how: string): void {
    if (!this.#isAlive) return
    this.#isAlive = false
    this.#joinAttempt++
    this.#isSettled = false
    this.#env.trace.add(`${this.name} ${how}`)
  }

  /** Runs `run` after the delay and any process pause, unless the member has exited or rejoined meanwhile. */
  #schedule(delayMs: number, run: () => void): void {
    const attempt = this.#joinAttempt
    this.#env.timeline.after(delayMs, () => this.#runWhenResumed(attempt, run))
  }

  #runWhenResumed(attempt: number, run: () => void): void {
    if (!this.#isAlive || attempt !== this.#joinAttempt) return
    const leftMs = this.#stalledUntilMs - this.#env.timeline.nowMs
    if (leftMs > 0) this.#env.timeline.after(leftMs, () => this.#runWhenResumed(attempt, run))
    else run()
  }

  #send<Req, Res>(
    api: ApiSchema<Req, Res>,
    version: number,
    { body, timeoutMs = REQUEST_TIMEOUT_MS }: { readonly body: Input<Req>; readonly timeoutMs?: number },
    done: (answer: Res | null) => void
  ): void {
    const attempt = this.#joinAttempt
    const { network } = this.#env
    network.send({
      from: this.name,
      api,
      version,
      body,
      timeoutMs,
      done: response => this.#runWhenResumed(attempt, () => done(response))
    })
  }

  /** Sends JoinGroup. Responses to earlier requests are ignored from now on. */
  #join(): void {
    this.#joinAttempt++
    this.#isSettled = false
    const { sessionTimeoutMs, rebalanceTimeoutMs } = this.#options
    const body = {
      groupId: this.groupId,
      sessionTimeoutMs,
      rebalanceTimeoutMs,
      memberId: this.#memberId,
      ...(this.#joinVersion >= 5 ? { groupInstanceId: this.instanceId } : {}),
      protocolType: 'consumer',
      protocols: [this.#protocol()]
    }
    const timeoutMs = rebalanceTimeoutMs + REQUEST_TIMEOUT_MS
    this.#send(joinGroupApi, this.#joinVersion, { body, timeoutMs }, response => this.#onJoinResponse(response))
  }

  #protocol(): { name: string; metadata: Buffer } {
    const { topic, isCooperative } = this.#options
    if (!isCooperative) return { name: 'turns', metadata: encodeSubscription({ version: 0, topics: [topic] }) }
    const ownedPartitions =
      this.#ownedPartitions.length === 0 ? [] : [{ topic, partitions: [...this.#ownedPartitions] }]
    const subscription = { version: 2, topics: [topic], ownedPartitions, generationId: this.#generation }
    return { name: 'cooperative turns', metadata: encodeSubscription(subscription) }
  }

  #joinLater(): void {
    this.#joinAttempt++
    this.#isSettled = false
    this.#schedule(BACKOFF_MS, () => this.#join())
  }

  #onJoinResponse(response: JoinGroupResponse | null): void {
    if (response === null) return this.#joinLater()
    const error = errorNameOf(response.errorCode)
    if (error === 'MEMBER_ID_REQUIRED') {
      this.#memberId = response.memberId
      return this.#join()
    }
    if (error !== 'NONE') return this.#onError(error)
    this.#memberId = response.memberId
    this.#generation = response.generationId
    const { partitionCount } = this.#options.topics.get(this.#options.topic)
    const isAssigning = response.leader === response.memberId && !response.skipAssignment
    const shares = isAssigning ? this.#assign(response.members, partitionCount) : new Map<string, number[]>()
    const { topic } = this.#options
    const assignments = [...shares].map(([memberId, partitions]) => {
      const share = partitions.length === 0 ? [] : [{ topic, partitions }]
      return { memberId, assignment: encodeAssignment({ version: 0, partitions: share }) }
    })
    this.#sync(assignments)
  }

  #sync(assignments: { memberId: string; assignment: Buffer }[]): void {
    const body = {
      groupId: this.groupId,
      generationId: this.#generation,
      memberId: this.#memberId,
      ...(this.#joinVersion >= 5 ? { groupInstanceId: this.instanceId } : {}),
      assignments
    }
    const timeoutMs = this.#options.rebalanceTimeoutMs + REQUEST_TIMEOUT_MS
    this.#send(syncGroupApi, this.#joinVersion >= 5 ? 3 : 2, { body, timeoutMs }, response =>
      this.#onSyncResponse(response)
    )
  }

  #onSyncResponse(response: SyncGroupResponse | null): void {
    if (response === null) return this.#joinLater()
    const error = errorNameOf(response.errorCode)
    if (error !== 'NONE') return this.#onError(error)
    const partitions = assignedPartitions(response.assignment)
    const isRevoked = this.#ownedPartitions.some(partition => !partitions.includes(partition))
    if (isRevoked) return this.#revokeAndRejoin(partitions)
    this.#partitions = partitions
    this.#isSettled = true
    this.#positions.clear()
    this.#schedule(this.#heartbeatMs, () => this.#heartbeat())
    this.#fetchOffsets()
  }

  /** A cooperative member keeps only `partitions`, and rejoins so that the rest can be assigned to other members. */
  #revokeAndRejoin(partitions: readonly number[]): void {
    this.#schedule(this.#env.random.between(0, 1_000), () => {
      this.#partitions = partitions
      this.#join()
    })
  }

  #heartbeat(): void {
    const body = {
      groupId: this.groupId,
      generationId: this.#generation,
      memberId: this.#memberId,
      ...(this.#joinVersion >= 5 ? { groupInstanceId: this.instanceId } : {})
    }
    this.#send(heartbeatApi, this.#joinVersion >= 5 ? 4 : 2, { body }, response => {
      const error = response === null ? 'NONE' : errorNameOf(response.errorCode)
      // Coordinator errors are transient, so the member keeps sending heartbeats.
      if (error !== 'NONE' && !isRetriable(error)) return this.#onError(error)
      this.#schedule(this.#heartbeatMs, () => this.#heartbeat())
    })
  }

  #fetchOffsets(): void {
    const partitionIndexes = [...this.#partitions]
    if (partitionIndexes.length === 0) return
    const topics = [{ name: this.#options.topic, partitionIndexes }]
    const isBatched = this.#joinVersion >= 6
    const body = isBatched ? { groups: [{ groupId: this.groupId, topics }] } : { groupId: this.groupId, topics }
    this.#send(offsetFetchApi, isBatched ? 8 : 5, { body }, response => {
      const group = isBatched ? response?.groups[0] : response
      const isSuccess = group != null && errorNameOf(group.errorCode) === 'NONE'
      if (!isSuccess) return this.#schedule(BACKOFF_MS, () => this.#fetchOffsets())
      for (const { partitionIndex, committedOffset } of group.topics[0]?.partitions ?? []) {
        this.#positions.set(partitionIndex, Math.max(0, committedOffset))
      }
      this.#schedule(this.#env.random.between(100, 2_000), () => this.#consume())
    })
  }

  /** Advances the positions of some partitions, and commits them. */
  #consume(): void {
    const { random } = this.#env
    const partitions = this.#partitions.filter(() => random.chance(0.7))
    for (const partition of partitions) {
      this.#positions.set(partition, (this.#positions.get(partition) ?? 0) + random.between(1, 50))
    }
    const next = (): void => this.#schedule(random.between(200, 3_000), () => this.#consume())
    if (partitions.length === 0) return next()
    const metadata = `${this.name}/${++this.#commitCount}`
    const body = {
      groupId: this.groupId,
      generationIdOrMemberEpoch: this.#generation,
      memberId: this.#memberId,
      ...(this.#joinVersion >= 5 ? { groupInstanceId: this.instanceId } : {}),
      topics: [
        {
          name: this.#options.topic,
          partitions: partitions.map(partitionIndex => {
            const committedOffset = this.#positions.get(partitionIndex) ?? 0
            return { partitionIndex, committedOffset, committedMetadata: metadata }
          })
        }
      ]
    }
    this.#send(offsetCommitApi, this.#joinVersion >= 5 ? random.pick([7, 8, 9]) : 5, { body }, response => {
      const error = response === null ? 'NONE' : errorNameOf(response.topics[0]?.partitions[0]?.errorCode ?? 0)
      if (error !== 'NONE' && !isRetriable(error)) return this.#onError(error)
      next()
    })
  }

  #onError(error: string): void {
    switch (error) {
      case 'UNKNOWN_MEMBER_ID':
      // The group was deleted or has expired.
      case 'GROUP_ID_NOT_FOUND':
        this.#memberId = ''
        this.#partitions = []
        return this.#joinLater()
      case 'ILLEGAL_GENERATION':
        this.#partitions = []
        return this.#join()
      case 'REBALANCE_IN_PROGRESS':
        return this.#join()
      case 'FENCED_INSTANCE_ID':
        return this.#exit('is fenced')
      default:
        if (isRetriable(error)) return this.#joinLater()
        throw new Violation('answer', `${this.name} was told ${error}, which nothing here should lead to`)
    }
  }
}

function isRetriable(error: string): boolean {
  return ['COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'].includes(error)
}
