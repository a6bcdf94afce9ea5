// The rules for a leader's view of its followers: it must follow from the metadata and from their accepted fetches.
import type { IsrResponse, IsrTracker, Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import { intercept, SLACK_MS, type WatchedBroker } from './watched-broker.ts'

type Roles = Parameters<Leadership['update']>[0]
type Contact = Parameters<Leadership['onFollowerFetch']>[0]

export class MembershipRules {
  readonly #broker: WatchedBroker
  readonly #leadership: Leadership
  /** By follower, the broker epoch of the latest process whose fetch the leader has accepted. */
  readonly #fetchedEpochs = new Map<number, number>()
  /** The replicas that have been unverified at any time in this leader epoch. */
  readonly #onceUnverified = new Set<number>()
  #roles: Roles | null = null
  /** The highest partition epoch in an AlterPartition response, which can arrive before the metadata. */
  #acceptedEpoch = -1

  constructor(broker: WatchedBroker, leadership: Leadership) {
    this.#broker = broker
    this.#leadership = leadership
    intercept(leadership, 'onFollowerFetch', (fetched, contact, offset, logStartOffset = 0) => {
      const { brokerId, brokerEpoch } = contact
      const isAtLogEnd = offset === leadership.replica.log.logEndOffset
      if (!fetched(contact, offset, logStartOffset)) return false
      if (brokerEpoch < (this.#fetchedEpochs.get(brokerId) ?? -1)) return true
      this.#fetchedEpochs.set(brokerId, brokerEpoch)
      if (isAtLogEnd && logStartOffset >= 0) broker.check(() => this.#checkCaughtUp(contact, logStartOffset))
      return true
    })
  }

  /** Called before the leader applies `roles`. */
  updating(roles: Roles): void {
    const { inSync } = this.#leadership
    for (const id of this.#fetchedEpochs.keys())
      if (!inSync?.followerIds.includes(id) && !inSync?.isAdding(id)) this.#fetchedEpochs.delete(id)
    for (const id of roles.unverified ?? []) this.#onceUnverified.add(id)
    if (roles.partitionEpoch >= (this.#roles?.partitionEpoch ?? -1)) this.#roles = roles
  }

  responded(response: IsrResponse): void {
    if (response.kind === 'accepted') this.#acceptedEpoch = Math.max(this.#acceptedEpoch, response.partitionEpoch)
  }

  check(inSync: IsrTracker): void {
    const roles = this.#roles
    this.#rule(!inSync.electableFollowers.includes(this.#broker.machine.id), 'counts itself as a follower')
    if (roles === null || roles.partitionEpoch < this.#acceptedEpoch) return
    for (const id of inSync.followerIds) this.#checkPrefixProof(inSync, roles, id)
  }

  /**
   * Two things prove that a follower's log is a prefix of the leader's: an accepted fetch of the same process, and
   * verified membership in the ISR or ELR, unless the follower has lost committed records.
   */
  #checkPrefixProof(
    inSync: IsrTracker,
    { isr, eligible = [], unverified = [], partitionEpoch }: Roles,
    id: number
  ): void {
    const name = nameOf(id)
    const fetchedEpoch = this.#fetchedEpochs.get(id)
    if (fetchedEpoch !== undefined)
      this.#rule(!inSync.isUnconfirmed(id, fetchedEpoch, true), `distrusts ${name} after accepting its fetch`)
    const restartedEpoch = (fetchedEpoch ?? 0) + 1
    this.#rule(inSync.isUnconfirmed(id, restartedEpoch, true), `would trust ${name} after a restart that lost records`)
    // An AlterPartition response does not list the unverified replicas.
    if (partitionEpoch === this.#acceptedEpoch && this.#onceUnverified.has(id)) return
    const isMember = [...isr, ...eligible].includes(id) && !unverified.includes(id)
    this.#rule(
      inSync.isUnconfirmed(id, restartedEpoch) !== isMember,
      `${isMember ? 'does not treat' : 'treats'} ${name} as a verified member of the ISR or ELR`
    )
  }

  /** A live follower at the log end is in the ISR or about to join it, so DeleteRecords must wait for it. */
  #checkCaughtUp(contact: Contact, logStartOffset: number): void {
    const { inSync } = this.#leadership
    if (inSync === null || inSync.lowWatermark <= logStartOffset || !inSync.isRegistered(contact)) return
    const silentMs = this.#broker.replication.clock.monotonicMs() - contact.lastContactMs
    this.#rule(silentMs > SLACK_MS, `does not wait for ${nameOf(contact.brokerId)}, which has caught up`)
  }

  #rule(condition: boolean, what: string): void {
    const { topic, index } = this.#leadership.replica
    holds(
      condition,
      'MEMBERSHIP',
      () => `as the leader of ${topic}-${index}, ${nameOf(this.#broker.machine.id)} ${what}`
    )
  }
}
