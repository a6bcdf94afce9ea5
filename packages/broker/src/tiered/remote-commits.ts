// Commits the changes of this broker's remote logs in batches, and repeats a commit whose outcome is unknown.

import type { Sleeper } from '@streambus/base/scheduling'
import type { ErrorName } from '@streambus/protocol'
import type { Commands } from '../controller/controller.ts'
import { changeRemoteLogs, type RemoteChange } from '../controller/remote-commands.ts'
import type { Leadership } from '../replica/leadership.ts'

const CHANGES_PER_BATCH = 500
const RETRY_MS = 1_000

type Without<T, Key extends PropertyKey> = T extends unknown ? Omit<T, Key> : never

/** A change without the partition and epoch, which the leadership provides. */
export type LeaderChange = Without<RemoteChange, 'topicId' | 'index' | 'leaderEpoch'>

interface Pending {
  readonly leadership: Leadership
  readonly decide: () => LeaderChange | null
  readonly resolve: (result: ErrorName) => void
}

export class RemoteCommits {
  readonly #controller: Pick<Commands, 'image' | 'execute' | 'applied'>
  readonly #sleeper: Sleeper
  #pending: Pending[] = []
  #isSending = false

  constructor(controller: Pick<Commands, 'image' | 'execute' | 'applied'>, sleeper: Sleeper) {
    this.#controller = controller
    this.#sleeper = sleeper
  }

  /**
   * Resolves when the replica shows the outcome. `decide` is called for each attempt; null: nothing is left to change.
   * After an error, an earlier attempt may still have been committed.
   */
  commit(leadership: Leadership, decide: () => LeaderChange | null): Promise<ErrorName> {
    const { promise, resolve } = Promise.withResolvers<ErrorName>()
    this.#pending.push({ leadership, decide, resolve })
    if (!this.#isSending) void this.#sendAll()
    return promise
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true
    // Collects the changes of the current turn.
    await this.#sleeper.sleep(0)
    while (this.#pending.length > 0) {
      const { batch, changes } = this.#takeBatch()
      if (batch.length === 0) continue
      const results = await this.#send(changes)
      if (results === null) {
        this.#pending = [...batch, ...this.#pending]
        await this.#sleeper.sleep(RETRY_MS)
      } else for (const [at, { resolve }] of batch.entries()) resolve(results[at] as ErrorName)
    }
    this.#isSending = false
  }

  /** Null: the outcome is unknown. */
  async #send(changes: readonly RemoteChange[]): Promise<readonly ErrorName[] | null> {
    try {
      const results = await changeRemoteLogs(this.#controller, changes)
      await this.#controller.applied()
      return 'errorCode' in results ? null : results
    } catch (error) {
      if (this.#sleeper.isStopped) return null
      throw error
    }
  }

  /** At most one change per partition. */
  #takeBatch(): { readonly batch: readonly Pending[]; readonly changes: readonly RemoteChange[] } {
    const taken = new Map<Leadership, Pending>()
    const changes: RemoteChange[] = []
    for (const pending of this.#pending.splice(0)) {
      const { leadership, decide, resolve } = pending
      if (leadership.endedBy !== null || this.#sleeper.isStopped) resolve('NOT_LEADER_OR_FOLLOWER')
      else if (taken.has(leadership) || taken.size >= CHANGES_PER_BATCH) this.#pending.push(pending)
      else {
        const change = decide()
        const { topicId, index } = leadership.replica
        if (change === null) resolve('NONE')
        else {
          taken.set(leadership, pending)
          changes.push({ topicId, index, leaderEpoch: leadership.epoch, ...change })
        }
      }
    }
    return { batch: [...taken.values()], changes }
  }
}
