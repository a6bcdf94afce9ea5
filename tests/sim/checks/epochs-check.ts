// Checks in a simulation that member epochs never go back, and that outdated requests have no effect.
import { consumerGroupHeartbeatApi, joinGroupApi, offsetCommitApi, syncGroupApi } from '@streambus/protocol'
import { type Arrival, type Check, errorNameOf, requestOf, responseOf } from '../facts.ts'
import { holds } from '../kit/violation.ts'
import { partitionName } from '../topics.ts'
import type { HoldingsCheck } from './holdings-check.ts'
import { claimsOf } from './words.ts'
import type { World } from './world.ts'

interface GroupEpochs {
  /** The latest epoch sent to each member. */
  readonly told: Map<string, number>
  /** The highest epoch sent to any member. It must be in the log. */
  toldMax: number
  /** The group has been empty since that epoch, so it may have been deleted. */
  mayBeGone: boolean
  /** The last request before the group was seen empty. Responses up to this one belong to the old group. */
  goneAfter: number
}

/** Why a request must be rejected. For a commit, the reasons by partition. */
type Rejection = string | ReadonlyMap<string, string>

/**
 * Checks two invariants for groups of any protocol. 'R17 epoch': a member's epoch never decreases until it rejoins, and
 * the group epoch is never below one sent to a member, even across restarts. 'R17 zombie': a member cannot act on a
 * partition that it has lost. Its commit is rejected if another member owns the partition, or has owned it since the
 * commit's epoch. A heartbeat with a stale epoch, as after a lost response, is accepted only if it lists the member's
 * partitions and no other member owns any of them.
 */
export class EpochsCheck implements Check {
  readonly #world: World
  readonly #holdings: HoldingsCheck
  readonly #groups = new Map<string, GroupEpochs>()
  readonly #expectedRejections = new Map<Arrival, Rejection>()
  #lastArrival = 0

  /** `holdings` must receive each event after this check does. */
  constructor(world: World, holdings: HoldingsCheck) {
    this.#world = world
    this.#holdings = holdings
  }

  arrived(arrival: Arrival): void {
    this.#lastArrival = arrival.number
    const join = requestOf(arrival, consumerGroupHeartbeatApi) ?? requestOf(arrival, joinGroupApi)
    if (join !== null) this.#epochsOf(join.groupId)
    const rejection = this.#commitRejection(arrival) ?? this.#heartbeatRejection(arrival)
    if (rejection !== null) this.#expectedRejections.set(arrival, rejection)
  }

  answered(arrival: Arrival, response: unknown): void {
    this.#checkRejected(arrival, response)
    this.#expectedRejections.delete(arrival)
    const beat = responseOf(arrival, response, consumerGroupHeartbeatApi)
    const request = requestOf(arrival, consumerGroupHeartbeatApi)
    if (beat !== null && request !== null && errorNameOf(beat.errorCode) === 'NONE') {
      const { groupId, memberEpoch } = request
      const memberId = beat.memberId ?? request.memberId
      if (memberEpoch < 0) this.#epochsOf(groupId).told.delete(memberId)
      else this.#onEpochSent(arrival, { groupId, memberId, epoch: beat.memberEpoch, isJoin: memberEpoch === 0 })
    }
    const synced = responseOf(arrival, response, syncGroupApi)
    const sync = requestOf(arrival, syncGroupApi)
    if (synced === null || sync === null || errorNameOf(synced.errorCode) !== 'NONE') return
    const { groupId, memberId, generationId: epoch } = sync
    this.#onEpochSent(arrival, { groupId, memberId, epoch, isJoin: false })
  }

  lost(arrival: Arrival): void {
    this.#expectedRejections.delete(arrival)
  }

  /** A deleted group restarts its epochs. A group must not disappear while its members are in the log. */
  look(): void {
    for (const [groupId, epochs] of this.#groups) {
      if (this.#world.broker.shardOf(groupId) === null) continue
      const group = this.#world.group(groupId)
      if (group !== null && !group.isEmpty) {
        const epoch = group.type === 'classic' ? group.generation : group.epoch
        const what = (): string => `${groupId} is in epoch ${epoch} after ${epochs.toldMax}`
        holds(epoch >= epochs.toldMax || epochs.mayBeGone, 'R17 epoch', what)
        continue
      }
      if (group === null) {
        const what = (): string => `${groupId} has vanished with epoch ${epochs.toldMax}`
        holds(epochs.mayBeGone || epochs.toldMax === 0, 'R17 epoch', what)
      }
      epochs.told.clear()
      epochs.mayBeGone = true
      epochs.goneAfter = this.#lastArrival
    }
  }

  #onEpochSent(
    arrival: Arrival,
    of: { readonly groupId: string; readonly memberId: string; readonly epoch: number; readonly isJoin: boolean }
  ): void {
    const { groupId, memberId, epoch, isJoin } = of
    const epochs = this.#epochsOf(groupId)
    const before = epochs.told.get(memberId) ?? 0
    const what = (): string => `#${arrival.number} told ${memberId} of ${groupId} epoch ${epoch} after ${before}`
    holds(epoch >= before || isJoin, 'R17 epoch', what)
    if (arrival.number <= epochs.goneAfter) return
    epochs.told.set(memberId, epoch)
    epochs.toldMax = epochs.mayBeGone ? epoch : Math.max(epochs.toldMax, epoch)
    epochs.mayBeGone = false
  }

  #commitRejection(arrival: Arrival): Rejection | null {
    const commit = requestOf(arrival, offsetCommitApi)
    const { groupId = '', memberId = '', generationIdOrMemberEpoch: epoch = -1, topics = [] } = commit ?? {}
    if (epoch < 0) return null
    const reasons = new Map<string, string>()
    for (const { name = '', partitions } of topics) {
      for (const { partitionIndex } of partitions) {
        const partition = partitionName(name, partitionIndex)
        const owner = this.#holdings.otherOwner(groupId, memberId, partition)
        const since = this.#holdings.heldSince(groupId, memberId, partition) ?? epoch
        if (owner !== null) reasons.set(partition, `${owner} has it`)
        else if (since > epoch) reasons.set(partition, `it has had it since epoch ${since} only`)
      }
    }
    return reasons.size === 0 ? null : reasons
  }

  #heartbeatRejection(arrival: Arrival): Rejection | null {
    const beat = requestOf(arrival, consumerGroupHeartbeatApi)
    if (beat === null || beat.memberEpoch <= 0) return null
    const { groupId, memberId, memberEpoch } = beat
    const sentEpoch = this.#groups.get(groupId)?.told.get(memberId) ?? 0
    if (memberEpoch >= sentEpoch) return null
    const [claim] = claimsOf(arrival, this.#world.broker.topics)
    if (claim === undefined) return `it was told epoch ${sentEpoch} and does not say what it owns`
    const foreign = [...claim.owned].filter(each => this.#holdings.otherOwner(groupId, memberId, each) !== null)
    return foreign.length === 0 ? null : `it was told epoch ${sentEpoch} and others have ${foreign.join()}`
  }

  #checkRejected(arrival: Arrival, response: unknown): void {
    const rejection = this.#expectedRejections.get(arrival)
    if (rejection === undefined) return
    const what = (why: string): string =>
      `#${arrival.number} ${arrival.api.name} of ${arrival.from} counted, but ${why}`
    if (typeof rejection === 'string') {
      const { errorCode = -1 } = response as { errorCode?: number }
      holds(errorNameOf(errorCode) !== 'NONE', 'R17 zombie', () => what(rejection))
      return
    }
    for (const { name = '', partitions } of responseOf(arrival, response, offsetCommitApi)?.topics ?? []) {
      for (const { partitionIndex, errorCode } of partitions) {
        const partition = partitionName(name, partitionIndex)
        const why = rejection.get(partition)
        holds(why === undefined || errorNameOf(errorCode) !== 'NONE', 'R17 zombie', () => what(`${partition}: ${why}`))
      }
    }
  }

  #epochsOf(groupId: string): GroupEpochs {
    let epochs = this.#groups.get(groupId)
    if (epochs === undefined) {
      epochs = { told: new Map(), toldMax: 0, mayBeGone: true, goneAfter: 0 }
      this.#groups.set(groupId, epochs)
    }
    return epochs
  }
}
