// Minimal models of a coordinator and a member of the consumer protocol, to compare with the real coordinator.
import { uniformAssignor } from '../../../../src/coordinator/group/assignor/uniform.ts'
import type { MemberProgress } from '../../../../src/coordinator/group/consumer/reconcile.ts'
import { reconcile } from '../../../../src/coordinator/group/consumer/reconcile.ts'
import { computeTarget } from '../../../../src/coordinator/group/consumer/target-assignment.ts'
import {
  includesAll,
  isSame,
  type TopicPartitions
} from '../../../../src/coordinator/group/consumer/topic-partitions.ts'

const NONE: TopicPartitions = new Map()
const NEW: MemberProgress = {
  memberEpoch: 0,
  previousEpoch: -1,
  state: 'stable',
  assigned: NONE,
  pendingRevocation: NONE
}

export interface Request {
  readonly epoch: number
  readonly owned: TopicPartitions | null
  readonly topics: readonly string[]
  readonly isFull: boolean
}

export interface HeartbeatResponse {
  readonly epoch: number
  readonly assignment: TopicPartitions | null
}

interface ModelMember {
  progress: MemberProgress
  topics: readonly string[]
}

/** A minimal coordinator, which returns one assignment per heartbeat. */
export class GroupModel {
  readonly seats = new Map<string, ModelMember>()
  readonly counts: Map<string, number>
  target: ReadonlyMap<string, TopicPartitions> = new Map()
  epoch = 0

  constructor(counts: Iterable<readonly [string, number]>) {
    this.counts = new Map(counts)
  }

  /** Returns null for an unknown or fenced member. `late` postpones the target assignment, as in a busy group. */
  heartbeat(id: string, { epoch, owned, topics, isFull }: Request, late: boolean): HeartbeatResponse | null {
    const seat = this.seats.get(id) ?? (epoch === 0 ? { progress: NEW, topics: [] } : undefined)
    if (seat === undefined || !isValidEpoch(seat.progress, epoch, owned)) return null
    if (!this.seats.has(id)) this.#isDue = true
    this.seats.set(id, seat)
    const subscriptionChanged = seat.topics.join() !== topics.join()
    seat.topics = topics
    if (subscriptionChanged) this.#isDue = true
    if (!late || seat.progress.memberEpoch === 0) this.retarget()
    const before = seat.progress
    seat.progress = reconcile(before, {
      targetEpoch: this.epoch,
      target: this.target.get(id) ?? NONE,
      subscribedTopicIds: new Set(topics),
      subscriptionChanged,
      owned,
      ownerEpoch: (topicId, partition) => this.#ownerEpoch(topicId, partition)
    })
    const { memberEpoch, assigned } = seat.progress
    return { epoch: memberEpoch, assignment: isFull || !isSame(before.assigned, assigned) ? assigned : null }
  }

  remove(id: string): void {
    if (this.seats.delete(id)) this.#isDue = true
  }

  grow(topic: string): void {
    this.counts.set(topic, (this.counts.get(topic) ?? 0) + 1)
    this.#isDue = true
  }

  retarget(): void {
    if (!this.#isDue) return
    this.#isDue = false
    this.epoch++
    const members = new Map(
      [...this.seats].map(([id, { topics }]) => [
        id,
        { instanceId: null, rackId: null, subscribedTopicIds: new Set(topics) }
      ])
    )
    const { counts: partitionCounts, target } = this
    const input = { assignor: uniformAssignor, members, target, replaced: new Map(), partitionCounts }
    this.target = computeTarget(input).target
  }

  /** The member's assigned and pending-revocation partitions, as "topic-partition". */
  held(id: string): string[] {
    const progress = this.seats.get(id)?.progress
    return progress === undefined ? [] : [...names(progress.assigned), ...names(progress.pendingRevocation)]
  }

  #isDue = true

  #ownerEpoch(topicId: string, partition: number): number {
    for (const [id, { progress }] of this.seats) {
      if (this.held(id).includes(`${topicId}-${partition}`)) return progress.memberEpoch
    }
    return -1
  }
}

function isValidEpoch(
  { memberEpoch, previousEpoch, assigned }: MemberProgress,
  epoch: number,
  owned: TopicPartitions | null
) {
  // A join whose response was lost.
  if (epoch === 0) return true
  return epoch === memberEpoch || (epoch === previousEpoch && owned !== null && includesAll(assigned, owned))
}

export function names(partitions: TopicPartitions): string[] {
  return [...partitions].flatMap(([topic, numbers]) => numbers.map(number => `${topic}-${number}`))
}

/** A correct consumer: one request in flight, owned partitions sent on change, and a full heartbeat after a fault. */
export class ClientModel {
  readonly id: string
  topics: readonly string[]
  epoch = 0
  /** The partitions that the client consumes. */
  owned: TopicPartitions = NONE
  request: Request | null = null
  response: HeartbeatResponse | null | undefined
  /** The assignment that the client has received but not yet applied. */
  #pendingAssignment: TopicPartitions | null = null
  #isReportInFlight = false
  /** Whether the next request must send all fields, or at least the owned partitions. */
  #mustReport: 'all' | 'owned' | null = 'all'

  constructor(id: string, topics: readonly string[]) {
    this.id = id
    this.topics = topics
  }

  send(): void {
    if (this.request !== null || this.response !== undefined) return
    const owned = this.#mustReport === null ? null : this.owned
    this.request = { epoch: this.epoch, owned, topics: this.topics, isFull: this.#mustReport === 'all' }
    this.#isReportInFlight ||= owned !== null
    this.#mustReport = null
  }

  receive(): void {
    const { response } = this
    if (response === undefined) return
    this.response = undefined
    this.#isReportInFlight = false
    if (response === null) return this.restart()
    this.epoch = response.epoch
    if (response.assignment !== null) this.#pendingAssignment = response.assignment
  }

  /** The request or its response did not arrive. */
  fail(): void {
    this.request = null
    this.response = undefined
    this.#mustReport = 'all'
    // The coordinator may have processed the request, so the next response must repeat the assignment.
    this.#pendingAssignment = null
  }

  /** The client revokes first, and takes new partitions in a later step. */
  settle(): void {
    if (this.#pendingAssignment === null) return
    const goal = new Set(names(this.#pendingAssignment))
    const rest = new Map<string, number[]>()
    for (const [topic, numbers] of this.owned) {
      const kept = numbers.filter(number => goal.has(`${topic}-${number}`))
      if (kept.length > 0) rest.set(topic, kept)
    }
    if (!isSame(rest, this.owned)) {
      this.owned = rest
      return
    }
    // The owned partitions must not change while a request that reports them is in flight.
    if (this.#isReportInFlight) return
    this.owned = this.#pendingAssignment
    this.#pendingAssignment = null
    // The client acknowledges the assignment even if its owned partitions are unchanged.
    this.#mustReport ??= 'owned'
  }

  /** Resets the client after it was fenced. */
  restart(): void {
    this.fail()
    this.owned = NONE
    this.epoch = 0
  }
}
