// Protects a topic from deletion, and checks that DeleteRecords and DeleteTopics fail once that is acknowledged.
import { DELETION_PROTECTION, type ErrorName, hasDeletionProtection } from '@streambus/protocol'
import type { Admin } from '../../../faults/safety/admin.ts'
import type { TopicRef } from '../../../faults/safety/session.ts'
import { holds } from '../../kit/violation.ts'
import type { Context } from './context.ts'
import type { TopicModel } from './model.ts'

/** A topic stays protected until the operator deletes it, because a delayed request could otherwise succeed. */
export class Protection {
  readonly #context: Context
  readonly #admin: Admin
  readonly #protectedIds = new Set<string>()
  /** These names are not protected again, because a delayed request could remove the new protection. */
  readonly #liftedNames = new Set<string>()

  constructor(context: Context, admin: Admin) {
    this.#context = context
    this.#admin = admin
  }

  /** Sets the protection only once, so that later calls check that it has survived faults and AlterConfigs. */
  async protectAndCheck({ ref, partitions }: TopicModel): Promise<void> {
    const { plan, count } = this.#context
    if (this.#liftedNames.has(ref.name)) return
    if (!this.#protectedIds.has(ref.id)) {
      const result = await this.#admin.setConfig(ref, DELETION_PROTECTION, 'true')
      if (result === 'INVALID_CONFIG' && plan.version !== null) return
      holds(result === 'NONE', 'REJECTED', () => `the protection of ${ref.name} is rejected with ${result}`)
      this.#protectedIds.add(ref.id)
    }
    // The oracle is not told of these requests, so it also detects a deletion that is not acknowledged.
    // After an upgrade, an isolated leader that has missed the new metadata.version accepts DeleteRecords.
    for (const ledger of plan.version === null ? partitions : [])
      holds(!(await this.#admin.deleteRecords(ledger, -1)), 'LOST', () => `protected topic ${ref.name} is emptied`)
    const error = await this.#admin.deleteTopic(ref)
    holds(error === 'POLICY_VIOLATION', 'LOST', () => `the deletion of protected topic ${ref.name} gets ${error}`)
    count('rejected deletion')
  }

  /** Deletes a topic, and removes its protection if necessary. */
  async deleteTopic(ref: TopicRef): Promise<ErrorName> {
    for (;;) {
      const error = await this.#admin.deleteTopic(ref)
      if (error !== 'POLICY_VIOLATION' || !this.#context.has('protection')) return error
      this.#liftedNames.add(ref.name)
      await this.#admin.setConfig(ref, DELETION_PROTECTION, 'false')
    }
  }
}

export function isProtected({ cluster }: Context, { id }: TopicRef): boolean {
  return hasDeletionProtection(cluster.image.topicById(id)?.configs)
}
