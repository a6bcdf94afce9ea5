// Checks the followers of the partitions that this broker leads, except where nothing can have changed.
import { mark } from '@streambus/base'
import type { Worklist } from '../active-replicas.ts'
import { type FollowerContact, type IsrHost, isOverdue } from '../isr-tracker.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaManager } from '../replica-manager.ts'
import type { StuckLeaders } from './stuck-leaders.ts'

export interface LeaderChecksOptions extends Pick<IsrHost, 'clock' | 'lagMsMax' | 'sessionTimeoutMs'> {
  readonly partitions: Pick<ReplicaManager, 'worklist' | 'leaderById' | 'hasStalledDirectory'>
  readonly stuckLeaders: Pick<StuckLeaders, 'check'>
}

/**
 * A partition is *quiet* if each follower is either in sync and at the log end, or outside the ISR and absent. It is
 * checked again when it changes, when a follower's broker stops or resumes fetching, or when a disk stalls.
 */
export class LeaderChecks {
  readonly #options: LeaderChecksOptions
  readonly #worklist: Worklist<Replica>
  /** The fetch sessions of the quiet partitions' followers, and whether each was overdue. */
  readonly #quietContacts = new Map<FollowerContact, boolean>()

  constructor(options: LeaderChecksOptions) {
    this.#options = options
    this.#worklist = options.partitions.worklist()
  }

  /** Called a few times a second. */
  tick(): void {
    const { partitions, stuckLeaders } = this.#options
    const hasChanged = [...this.#quietContacts].some(([contact, was]) => isOverdue(contact, this.#options) !== was)
    if (hasChanged || partitions.hasStalledDirectory) {
      mark('a leader checks its quiet partitions again')
      this.#quietContacts.clear()
      this.#worklist.addAll()
    }
    for (const replica of this.#worklist) {
      const leadership = partitions.leaderById(replica.topicId, replica.index)
      if (typeof leadership !== 'string') {
        leadership.checkFollowers()
        stuckLeaders.check(leadership)
        const contacts = leadership.tryQuiesce()
        if (contacts === null) continue
        for (const contact of contacts)
          if (!this.#quietContacts.has(contact)) this.#quietContacts.set(contact, isOverdue(contact, this.#options))
      }
      this.#worklist.settle(replica)
    }
  }
}
