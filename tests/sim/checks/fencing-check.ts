// Checks in a simulation that only one process at a time is served under a static member's instance id.
import {
  consumerGroupHeartbeatApi,
  heartbeatApi,
  joinGroupApi,
  offsetCommitApi,
  syncGroupApi
} from '@streambus/protocol'
import { type Arrival, type Check, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import type { World } from './world.ts'

/** The current holder of an instance id: the member whose join succeeded last. */
interface Holder {
  readonly memberId: string
  /** The broker incarnation that responded to the join. */
  readonly boot: number
  /** Whether the member has received an assignment, so that its id is in the log. */
  isStored: boolean
}

interface Claim {
  readonly instance: string
  readonly memberId: string
  /** The other member that held the instance id when the request arrived, if any. */
  readonly fencedBy: string | null
}

interface Body {
  readonly groupId: string
  readonly memberId: string
  readonly groupInstanceId?: string | null
  /** ConsumerGroupHeartbeat's name for `groupInstanceId`. */
  readonly instanceId?: string | null
}

const GIVES_ID: ReadonlySet<string> = new Set(['NONE', 'MEMBER_ID_REQUIRED'])
const APIS: readonly unknown[] = [joinGroupApi, syncGroupApi, heartbeatApi, offsetCommitApi, consumerGroupHeartbeatApi]

/**
 * Invariant R17: each member id belongs to one process. If two classic members share an instance id, only the newer one
 * is served once its join has succeeded. Across a broker restart, this holds only if its member id is in the log: as in
 * Kafka, JoinGroup alone writes nothing. In the consumer protocol, the older member keeps the instance id until it
 * leaves or its session expires (KIP-848). Members of different protocols replace each other.
 */
export class FencingCheck implements Check {
  readonly #world: World
  readonly #holders = new Map<string, Holder>()
  /** The arrival number of each member id's successful join. */
  readonly #joinOrder = new Map<string, number>()
  readonly #claims = new Map<Arrival, Claim>()
  /** The instance ids of consumer-protocol joins in flight, which may or may not have taken effect. */
  readonly #openJoins = new Map<Arrival, string>()
  /** The process that received each member id. */
  readonly #processOf = new Map<string, string>()

  constructor(world: World) {
    this.#world = world
  }

  arrived(arrival: Arrival): void {
    if (!APIS.includes(arrival.api)) return
    const { groupId, memberId, groupInstanceId, instanceId = groupInstanceId } = arrival.body as Body
    if (instanceId == null) return
    const instance = `${groupId}/${instanceId}`
    if (isJoin(arrival)) this.#openJoins.set(arrival, instance)
    const isUnknown = [...this.#openJoins.values()].includes(instance)
    const fencedBy = isJoin(arrival)
      ? this.#conflictingOwner(arrival, instanceId)
      : isUnknown
        ? null
        : this.#successorOf(instance, { memberId, boot: arrival.boot })
    this.#claims.set(arrival, { instance, memberId, fencedBy })
  }

  answered(arrival: Arrival, response: unknown): void {
    const joinResponse = responseOf(arrival, response, joinGroupApi)
    if (joinResponse !== null && GIVES_ID.has(errorNameOf(joinResponse.errorCode)))
      this.#onMemberIdAssigned(arrival, joinResponse.memberId)
    const beat = responseOf(arrival, response, consumerGroupHeartbeatApi)
    if (beat !== null && errorNameOf(beat.errorCode) === 'NONE') this.#onMemberIdAssigned(arrival, beat.memberId ?? '')
    this.#openJoins.delete(arrival)
    const claim = this.#claims.get(arrival)
    if (claim === undefined || !isServed(arrival, response)) return
    const { instance, memberId, fencedBy } = claim
    const what = (): string => `#${arrival.number} ${arrival.api.name} of ${memberId} was served, ${fencedBy} is newer`
    holds(fencedBy === null, 'R17 fencing', what)
    const joined = isJoin(arrival) ? beat : joinResponse
    const holder = this.#holders.get(instance)
    if (joined?.memberId != null && holder?.memberId !== joined.memberId) {
      this.#joinOrder.set(joined.memberId, arrival.number)
      this.#holders.set(instance, { memberId: joined.memberId, boot: arrival.boot, isStored: joined === beat })
    }
    if (responseOf(arrival, response, syncGroupApi) !== null && holder?.memberId === memberId) holder.isStored = true
    this.#claims.delete(arrival)
  }

  lost(arrival: Arrival): void {
    this.#claims.delete(arrival)
    const instance = this.#openJoins.get(arrival)
    if (instance !== undefined) this.#holders.delete(instance)
    this.#openJoins.delete(arrival)
  }

  look(): void {}

  /** The member that has replaced this member, if known. */
  #successorOf(instance: string, { memberId, boot }: { readonly memberId: string; readonly boot: number }) {
    const holder = this.#holders.get(instance)
    const rank = this.#joinOrder.get(memberId)
    const isOlder = holder !== undefined && rank !== undefined && rank < (this.#joinOrder.get(holder.memberId) ?? 0)
    return isOlder && (holder.isStored || holder.boot === boot) ? holder.memberId : null
  }

  /** The consumer-protocol member that already holds the instance id of this join. */
  #conflictingOwner(arrival: Arrival, instanceId: string): string | null {
    if (!isJoin(arrival)) return null
    const { groupId, memberId } = arrival.body as Body
    const group = this.#world.group(groupId)
    if (group?.type !== 'consumer') return null
    for (const owner of group.members.values()) {
      if (owner.instanceId !== instanceId || owner.memberId === memberId) continue
      if (owner.classic === null && owner.memberEpoch >= 0) return owner.memberId
    }
    return null
  }

  #onMemberIdAssigned(arrival: Arrival, memberId: string): void {
    const process = this.#processOf.get(memberId) ?? arrival.from
    const what = (): string => `#${arrival.number} of ${arrival.from} was given ${memberId}, which ${process} has`
    holds(process === arrival.from, 'R17 identity', what)
    this.#processOf.set(memberId, process)
  }
}

function isJoin(arrival: Arrival): boolean {
  return requestOf(arrival, consumerGroupHeartbeatApi)?.memberEpoch === 0
}

function isServed(arrival: Arrival, response: unknown): boolean {
  const [committed] = responseOf(arrival, response, offsetCommitApi)?.topics[0]?.partitions ?? []
  const errorCode = committed?.errorCode ?? (response as { errorCode?: number }).errorCode ?? -1
  return errorNameOf(errorCode) === 'NONE'
}
