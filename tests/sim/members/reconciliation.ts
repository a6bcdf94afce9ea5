// Moves a simulated member from its current partitions to the ones that the broker assigned.
import type { BehaviorChances } from './actor.ts'
import type { Committer } from './committer.ts'
import { type LocalAssignment, NO_ASSIGNMENT } from './heartbeat-fields.ts'
import type { Process } from './process.ts'

export interface ReconciliationOptions {
  readonly process: Process
  readonly committer: Committer
  readonly rebalanceTimeoutMs: number
  readonly habits: () => BehaviorChances
  /** Whether the member's state allows the reconciliation to continue. */
  readonly isWanted: () => boolean
  /** Called when the member owns its target assignment, and must acknowledge it. */
  readonly done: () => void
}

/** Reconciles in three steps: commits offsets, revokes the old partitions, and starts on the new ones. */
export class Reconciliation {
  readonly #options: ReconciliationOptions
  #target = NO_ASSIGNMENT
  #current = NO_ASSIGNMENT
  #activePartitions: ReadonlySet<string> = new Set()
  /** The assignment being reconciled. The next reconciliation waits until this one has finished. */
  #pending: LocalAssignment | null = null
  #isHung = false
  /** Whether the application is polling. Partitions are revoked and assigned only then. */
  isPolling = true

  constructor(options: ReconciliationOptions) {
    this.#options = options
  }

  /** The assignment that the member reports in its heartbeats. */
  get current(): LocalAssignment {
    return this.#current
  }

  /** The partitions that the application is consuming. */
  get used(): ReadonlySet<string> {
    return this.#activePartitions
  }

  get isDone(): boolean {
    return this.#target.localEpoch === this.#current.localEpoch
  }

  /** Whether the application hangs in its revocation callback. */
  get isHung(): boolean {
    return this.#isHung
  }

  /** Sets the target assignment that the broker has sent. */
  aim(partitions: ReadonlySet<string>): void {
    const { localEpoch } = this.#target
    if (localEpoch !== -1 && isSame(partitions, this.#target.partitions)) return
    this.#target = { localEpoch: localEpoch + 1, partitions }
  }

  /** Starts reconciling. Each step first checks that the reconciliation is still wanted. */
  run(): void {
    if (this.isDone || this.#pending !== null || !this.isPolling || !this.#options.isWanted()) return
    const goal = this.#target
    this.#pending = goal
    const revoked = [...this.#activePartitions].filter(partition => !goal.partitions.has(partition))
    if (revoked.length === 0) return this.#assign(goal)
    const { process, committer, rebalanceTimeoutMs, habits } = this.#options
    const { random } = process
    const { slowRevoke, hungRevoke } = habits()
    const isSlow = random.chance(slowRevoke)
    const isHung = random.chance(hungRevoke)
    const slowMs = random.between(2_000, 1.5 * rebalanceTimeoutMs)
    const quickMs = random.between(0, 600)
    committer.commitAll(process.nowMs + rebalanceTimeoutMs, () => {
      if (this.#abandons(goal)) return
      committer.pause(revoked)
      if (isHung) return this.#hang()
      process.later(isSlow ? slowMs : quickMs, () => {
        if (!this.#abandons(goal)) this.#assign(goal)
      })
    })
  }

  /** Cancels the reconciliation in progress. The application keeps its partitions until `dropAll`. */
  abandon(): void {
    this.#pending = null
  }

  dropAll(): void {
    this.#options.committer.drop(this.#activePartitions)
    this.#activePartitions = new Set()
    this.#current = NO_ASSIGNMENT
    this.#target = NO_ASSIGNMENT
    this.#pending = null
  }

  #abandons(goal: LocalAssignment): boolean {
    if (this.#pending !== goal) return true
    if (this.#options.isWanted()) return false
    this.#pending = null
    return true
  }

  #hang(): void {
    this.#isHung = true
    this.#options.process.say('hangs while it gives back what it has')
  }

  #assign(goal: LocalAssignment): void {
    const { committer, done } = this.#options
    const before = this.#activePartitions
    committer.drop([...before].filter(partition => !goal.partitions.has(partition)))
    this.#activePartitions = goal.partitions
    this.#current = goal
    this.#pending = null
    done()
    committer.take([...goal.partitions].filter(partition => !before.has(partition)))
  }
}

function isSame(a: ReadonlySet<string>, b: ReadonlySet<string>): boolean {
  return a.size === b.size && [...a].every(each => b.has(each))
}
