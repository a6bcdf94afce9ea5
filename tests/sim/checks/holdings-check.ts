// Checks in a simulation that each partition has only one owner at a time within a group.
import { consumerGroupHeartbeatApi, leaveGroupApi } from '@streambus/protocol'
import { type Arrival, type Check, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import type { MemberActor } from '../members/actor.ts'
import { claimsOf, type Grant, grantOf } from './words.ts'
import type { World } from './world.ts'

/**
 * How a member lost a partition. `own`: it released the partition. `stale`: it did so in a request that arrived after
 * its newer ones. `removed`: it was no longer in the group when the partition was reassigned, or it is a static member
 * of a classic group that rejoined too late.
 */
type Loss = 'own' | 'stale' | 'removed'

interface Ownership {
  /** The first epoch or generation in which the member received the partition after its previous owner. */
  readonly sinceEpoch: number
  /** Requests that release the partition, and may or may not have taken effect. */
  readonly doubts: Map<Arrival, Loss>
}

interface Holder {
  /** The highest send sequence number among the member's requests that have arrived. */
  newestSending: number
  readonly held: Map<string, Ownership>
  readonly lost: Map<string, Loss>
}

interface PendingClaim {
  readonly holder: Holder
  readonly owned: ReadonlySet<string>
  readonly loss: Loss
}

const NOTHING: ReadonlySet<string> = new Set()

/** A request may have taken effect despite these errors. */
const AMBIGUOUS_ERRORS: ReadonlySet<string> = new Set([
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'REBALANCE_IN_PROGRESS'
])

/**
 * Checks two invariants for groups of any protocol. 'R17 owner': a member owns a partition from the response that
 * assigns it, until the broker accepts a request that omits it or the member leaves the group. No other member receives
 * it meanwhile, even across restarts. 'R17 use': no two processes consume a partition at once, except in three cases
 * that no coordinator can prevent. (1) A member removed by a session or rebalance timeout continues until it learns of
 * that. (2) A client that exceeds max.poll.interval.ms leaves while its application may still be working. (3) Requests
 * apply in arrival order (KIP-848), so a delayed one may report outdated partitions. In all three cases, EpochsCheck
 * verifies that the former owner's commits are rejected.
 */
export class HoldingsCheck implements Check {
  readonly #world: World
  readonly #actors: () => readonly MemberActor[]
  readonly #groups = new Map<string, Map<string, Holder>>()
  /** Keyed by group and partition. */
  readonly #lastOwners = new Map<string, { readonly memberId: string; readonly sinceEpoch: number }>()
  readonly #pendingClaims = new Map<Arrival, PendingClaim[]>()
  readonly #staleHeartbeats = new Set<Arrival>()
  /** The consumer-protocol members for which the broker has accepted an out-of-order heartbeat. */
  readonly #misled = new Set<string>()

  constructor(world: World, actors: () => readonly MemberActor[]) {
    this.#world = world
    this.#actors = actors
  }

  /**
   * Whether the broker has accepted an out-of-order heartbeat of this member since it joined. The member may then miss
   * an update and wait forever, as it would with Kafka's coordinator.
   */
  isMisled(memberId: string): boolean {
    return this.#misled.has(memberId)
  }

  /** The epoch since which the member owns the partition. Null if it does not, or if that is uncertain. */
  heldSince(groupId: string, memberId: string, partition: string): number | null {
    const hold = this.#groups.get(groupId)?.get(memberId)?.held.get(partition)
    return hold === undefined || hold.doubts.size > 0 ? null : hold.sinceEpoch
  }

  /** Another member that holds the partition for certain, and is in the group. */
  otherOwner(groupId: string, memberId: string, partition: string): string | null {
    for (const other of this.#groups.get(groupId)?.keys() ?? []) {
      if (other === memberId || this.heldSince(groupId, other, partition) === null) continue
      if (this.#world.isMember(groupId, other)) return other
    }
    return null
  }

  arrived(arrival: Arrival): void {
    const claims = claimsOf(arrival, this.#world.broker.topics)
    const beat = requestOf(arrival, consumerGroupHeartbeatApi)
    if (beat !== null && beat.memberId !== '') {
      const holder = this.#holder(beat.groupId, beat.memberId)
      if (arrival.sending <= holder.newestSending) this.#staleHeartbeats.add(arrival)
    }
    const open: PendingClaim[] = []
    for (const { groupId, memberId, owned: claimed } of claims) {
      if (memberId === '') continue
      const holder = this.#holder(groupId, memberId)
      // A member that has been removed no longer owns the partitions that it claims (KIP-429).
      const isMember = this.#world.isMember(groupId, memberId)
      const owned = isMember ? claimed : NOTHING
      const own = isMember ? 'own' : 'removed'
      const loss = arrival.sending <= holder.newestSending ? 'stale' : own
      for (const [partition, { doubts }] of holder.held) if (!owned.has(partition)) doubts.set(arrival, loss)
      open.push({ holder, owned, loss })
    }
    if (open.length > 0) this.#pendingClaims.set(arrival, open)
    const senders = beat === null ? claims : [beat]
    for (const { groupId, memberId } of senders) {
      if (memberId === '') continue
      const holder = this.#holder(groupId, memberId)
      holder.newestSending = Math.max(holder.newestSending, arrival.sending)
    }
  }

  answered(arrival: Arrival, response: unknown): void {
    this.#settle(arrival, response)
    this.#trackStaleHeartbeat(arrival, response)
    const grant = grantOf(arrival, response, this.#world.broker.topics)
    if (grant !== null) this.#checkGrant(arrival, grant)
  }

  /** Without a response, the effect of the request stays unknown. */
  lost(arrival: Arrival): void {
    this.#pendingClaims.delete(arrival)
    this.#staleHeartbeats.delete(arrival)
  }

  look(): void {
    const users = new Map<string, MemberActor[]>()
    for (const actor of this.#actors()) {
      if (!actor.isAlive) continue
      for (const partition of actor.belief.partitions) {
        const key = `${actor.groupId}/${partition}`
        const before = users.get(key)
        if (before === undefined) users.set(key, [actor])
        else before.push(actor)
      }
    }
    for (const [key, actors] of users) {
      if (actors.length < 2) continue
      const partition = key.slice(key.indexOf('/') + 1)
      const guilty = actors.filter(actor => !this.#isExcused(actor, partition))
      const what = (): string =>
        `${key} is used by ${guilty.map(({ name, belief }) => `${name} (epoch ${belief.epoch})`).join(' and ')}`
      holds(guilty.length < 2, 'R17 use', what)
    }
  }

  /** True if the member has left, was removed or lost the partition to a stale request, or the broker is down. */
  #isExcused({ groupId, belief: { memberId, epoch } }: MemberActor, partition: string): boolean {
    if (epoch < 0) return true
    if (this.#world.broker.shardOf(groupId) === null || !this.#world.isMember(groupId, memberId)) return true
    const holder = this.#groups.get(groupId)?.get(memberId)
    const hold = holder?.held.get(partition)
    if (hold !== undefined) return [...hold.doubts.values()].includes('stale')
    return holder?.lost.get(partition) === 'stale' || holder?.lost.get(partition) === 'removed'
  }

  #settle(arrival: Arrival, response: unknown): void {
    const error = errorNameOf(errorOf(arrival, response))
    for (const { holder, loss } of this.#pendingClaims.get(arrival) ?? []) {
      for (const [partition, { doubts }] of holder.held) {
        if (!doubts.has(arrival)) continue
        if (error === 'NONE') lose(holder, partition, loss)
        else if (!AMBIGUOUS_ERRORS.has(error)) doubts.delete(arrival)
      }
    }
    this.#pendingClaims.delete(arrival)
  }

  #trackStaleHeartbeat(arrival: Arrival, response: unknown): void {
    const beat = responseOf(arrival, response, consumerGroupHeartbeatApi)
    const request = requestOf(arrival, consumerGroupHeartbeatApi)
    if (beat === null || request === null) return
    const isStale = this.#staleHeartbeats.delete(arrival)
    const memberId = beat.memberId ?? request.memberId
    if (errorNameOf(beat.errorCode) !== 'NONE') return
    if (isStale) this.#misled.add(memberId)
    else if (request.memberEpoch === 0) this.#misled.delete(memberId)
  }

  #checkGrant(arrival: Arrival, { groupId, memberId, epoch, partitions }: Grant): void {
    const holder = this.#holder(groupId, memberId)
    for (const partition of partitions) {
      for (const [otherId, other] of this.#groups.get(groupId) ?? []) {
        const hold = other.held.get(partition)
        if (other === holder || hold === undefined) continue
        if (!this.#mayKeep(groupId, otherId)) lose(other, partition, 'removed')
        else {
          const [loss] = hold.doubts.values()
          const what = (): string =>
            `#${arrival.number} gave ${partition} of ${groupId} to ${memberId} in epoch ${epoch}, ${otherId} has it`
          holds(loss !== undefined, 'R17 owner', what)
          lose(other, partition, [...hold.doubts.values()].includes('stale') ? 'stale' : loss)
        }
      }
      const last = this.#lastOwners.get(`${groupId}/${partition}`)
      const sinceEpoch = last?.memberId === memberId ? Math.min(last.sinceEpoch, epoch) : epoch
      this.#lastOwners.set(`${groupId}/${partition}`, { memberId, sinceEpoch })
      holder.held.set(partition, { sinceEpoch, doubts: this.#doubtsAfter(arrival, holder, partition) })
      holder.lost.delete(partition)
    }
  }

  /** A static member of a classic group that rejoins late keeps its membership, but not its partitions (KIP-345). */
  #mayKeep(groupId: string, memberId: string): boolean {
    const group = this.#world.group(groupId)
    const member = group?.members.get(memberId)
    return member !== undefined && (group?.type === 'consumer' || member.instanceId === null)
  }

  /** Requests that release the partition and arrived after `grant`. They may have taken effect before its response. */
  #doubtsAfter(grant: Arrival, holder: Holder, partition: string): Map<Arrival, Loss> {
    const doubts = new Map<Arrival, Loss>()
    for (const [arrival, claims] of this.#pendingClaims) {
      if (arrival.number <= grant.number) continue
      for (const claim of claims) {
        if (claim.holder === holder && !claim.owned.has(partition)) doubts.set(arrival, claim.loss)
      }
    }
    return doubts
  }

  #holder(groupId: string, memberId: string): Holder {
    let group = this.#groups.get(groupId)
    if (group === undefined) this.#groups.set(groupId, (group = new Map()))
    let holder = group.get(memberId)
    if (holder === undefined) group.set(memberId, (holder = newHolder()))
    return holder
  }
}

function newHolder(): Holder {
  return { newestSending: 0, held: new Map(), lost: new Map() }
}

function lose(holder: Holder, partition: string, loss: Loss): void {
  holder.held.delete(partition)
  holder.lost.set(partition, loss)
}

/** LeaveGroup has an error code per member. In this simulation, each request names one member. */
function errorOf(arrival: Arrival, response: unknown): number {
  const left = responseOf(arrival, response, leaveGroupApi)
  const [member] = left?.members ?? []
  return member?.errorCode || (response as { errorCode?: number }).errorCode || 0
}
