// Commits changes of this broker's remote logs to the metadata in batches, and retries if the outcome is unknown.

import type { Sleeper } from '@streambus/base/scheduling'
import type { ErrorName } from '@streambus/protocol'
import type { Commands } from '../controller/controller.ts'
import { changeRemoteLogs, type RemoteChange } from '../controller/remote-commands.ts'
import type { Leadership } from '../replica/leadership.ts'

const CHANGES_PER_BATCH = 500
const RETRY_MS = 1_000

type DistributiveOmit<T, Key extends PropertyKey> = T extends unknown ? Omit<T, Key> : never

/** A remote log change without its partition and leader epoch, which are taken from the Leadership. */
export type LeaderChange = DistributiveOmit<RemoteChange, 'topicId' | 'index' | 'leaderEpoch'>

interface PendingChange {
  readonly leadership: Leadership
  readonly decide: () => LeaderChange | null
  readonly resolve: (result: ErrorName) => void
}

export class RemoteCommits {
  readonly #controller: Pick<Commands, 'image' | 'execute' | 'applied'>
  readonly #sleeper: Sleeper
  #pendingChanges: PendingChange[] = []
  #isSending = false

  constructor(controller: Pick<Commands, 'image' | 'execute' | 'applied'>, sleeper: Sleeper) {
    this.#controller = controller
    this.#sleeper = sleeper
  }

  /**
   * Resolves once the outcome is applied to the local replica. `decide` is called for each attempt, and returns null if
   * nothing is left to change. After an error, an earlier attempt may still have been committed.
   */
  commit(leadership: Leadership, decide: () => LeaderChange | null): Promise<ErrorName> {
    const { promise, resolve } = Promise.withResolvers<ErrorName>()
    this.#pendingChanges.push({ leadership, decide, resolve })
    if (!this.#isSending) void this.#sendAll()
    return promise
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true
    // Wait, to batch all changes of the current event loop turn.
    await this.#sleeper.sleep(0)
    while (this.#pendingChanges.length > 0) {
      const { batch, changes } = this.#takeBatch()
      if (batch.length === 0) continue
      const results = await this.#send(changes)
      if (results === null) {
        this.#pendingChanges = [...batch, ...this.#pendingChanges]
        await this.#sleeper.sleep(RETRY_MS)
      } else for (const [index, { resolve }] of batch.entries()) resolve(results[index] as ErrorName)
    }
    this.#isSending = false
  }

  /** Resolves with the result of each change, or with null if the outcome is unknown. */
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

  /** Dequeues the next batch, with at most one change per partition. */
  #takeBatch(): { readonly batch: readonly PendingChange[]; readonly changes: readonly RemoteChange[] } {
    const batchByLeadership = new Map<Leadership, PendingChange>()
    const changes: RemoteChange[] = []
    for (const pendingChange of this.#pendingChanges.splice(0)) {
      const { leadership, decide, resolve } = pendingChange
      if (leadership.endedBy !== null || this.#sleeper.isStopped) resolve('NOT_LEADER_OR_FOLLOWER')
      else if (batchByLeadership.has(leadership) || batchByLeadership.size >= CHANGES_PER_BATCH)
        this.#pendingChanges.push(pendingChange)
      else {
        const change = decide()
        const { topicId, index } = leadership.replica
        if (change === null) resolve('NONE')
        else {
          batchByLeadership.set(leadership, pendingChange)
          changes.push({ topicId, index, leaderEpoch: leadership.epoch, ...change })
        }
      }
    }
    return { batch: [...batchByLeadership.values()], changes }
  }
}
