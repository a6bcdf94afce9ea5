// Delays commit markers while a backup reads end offsets, so that no transaction is committed in only some partitions.
import type { Clock, Timer } from '@streambus/base'

/** The longest time for which a backup can delay commit markers, even if the backup crashes. */
export const HOLD_MS_MAX = 10_000
/** The wait for in-flight markers is limited, so that an offline partition does not block other transactions. */
export const DRAIN_MS_MAX = 2_000

/** A hold is a period in which new commit markers are delayed. At most one hold of each kind exists at a time. */
export interface HoldKind {
  readonly holdMsMax: number
  readonly drainMsMax: number
  /**
   * Whether the hold succeeds after `drainMsMax` if earlier commits have at least started their markers, which the
   * backup completes in its copy. Their producers cannot begin another transaction until the hold ends.
   */
  readonly allowsPendingMarkers?: boolean
}

const OPERATOR_BACKUP: HoldKind = { holdMsMax: HOLD_MS_MAX, drainMsMax: DRAIN_MS_MAX }

interface Hold {
  readonly id: string
  readonly kind: HoldKind
  readonly expiry: Timer
  /** The sequence number of the first commit that was decided during the hold. */
  readonly firstDelayed: number
  /** How many commits from before this hold have not written all their markers, including delayed commits. */
  undrainedCount: number
  readonly drained: (isDrained: boolean) => void
  /** Set if the hold succeeded with markers still pending. Resolves when the hold ends. */
  ended?: PromiseWithResolvers<void>
}

interface DelayedCommit {
  readonly number: number
  readonly start: () => void
  readonly released: PromiseWithResolvers<boolean>
  readonly transactionalId: string
}

export class CommitHold {
  readonly #clock: Pick<Clock, 'after'>
  /** The active holds (periods in which a backup delays commit markers), oldest first. */
  #holds: readonly Hold[] = []
  #delayedCommits: DelayedCommit[] = []
  #nextCommitNumber = 0
  #unfinishedCount = 0

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** Calls `write` to write all markers of one commit, either immediately or when the active holds have ended. */
  run(transactionalId: string, write: () => Promise<void>): Promise<void> {
    const number = this.#nextCommitNumber++
    this.#unfinishedCount++
    if (this.#holds.length === 0) return this.#write(number, write)
    return new Promise(resolve => {
      const start = (): void => resolve(this.#write(number, write))
      this.#delayedCommits.push({ number, start, released: Promise.withResolvers(), transactionalId })
    })
  }

  /** Resolves with true when the transaction's markers are released, or false on `close`. Null if none are delayed. */
  whenReleased(transactionalId: string): Promise<boolean> | null {
    return this.#delayedCommits.findLast(each => each.transactionalId === transactionalId)?.released.promise ?? null
  }

  /**
   * Starts delaying commit markers. Resolves with `held` once all markers of earlier commits are written (but see
   * `allowsPendingMarkers`). Later commits write no marker until the hold ends.
   */
  async begin(id: string, kind = OPERATOR_BACKUP): Promise<'held' | 'busy' | 'not-drained'> {
    if (this.#holds.some(hold => hold.kind === kind)) return 'busy'
    const { promise, resolve: drained } = Promise.withResolvers<boolean>()
    const expiry = this.#clock.after(kind.holdMsMax, () => this.release(id))
    const undrainedCount = this.#unfinishedCount
    const firstDelayed = this.#nextCommitNumber
    const hold: Hold = { id, kind, expiry, firstDelayed, undrainedCount, drained }
    this.#holds = [...this.#holds, hold]
    if (undrainedCount === 0) return 'held'
    const timeout = this.#clock.after(kind.drainMsMax, () => {
      const haveAllBegun = this.#delayedCommits.every(({ number }) => number >= firstDelayed)
      if (kind.allowsPendingMarkers !== true || !haveAllBegun) return void this.release(id)
      hold.ended = Promise.withResolvers()
      drained(true)
    })
    const isDrained = await promise
    timeout.cancel()
    return isDrained ? 'held' : 'not-drained'
  }

  /** Ends a hold and releases the markers that it delayed. Returns false if the hold has expired or never existed. */
  release(id: string): boolean {
    const hold = this.#holds.find(each => each.id === id)
    if (hold === undefined) return false
    this.#end(hold)
    const firstDelayed = this.#holds[0]?.firstDelayed ?? this.#nextCommitNumber
    const releasedCommits = this.#delayedCommits.filter(({ number }) => number < firstDelayed)
    this.#delayedCommits = this.#delayedCommits.slice(releasedCommits.length)
    for (const { start, released } of releasedCommits) {
      start()
      released.resolve(true)
    }
    return true
  }

  /** Drops the delayed markers, which the next coordinator writes. */
  close(): void {
    for (const hold of this.#holds) this.#end(hold)
    for (const { released } of this.#delayedCommits) released.resolve(false)
    this.#delayedCommits = []
  }

  #end(hold: Hold): void {
    this.#holds = this.#holds.filter(each => each !== hold)
    hold.expiry.cancel()
    hold.drained(false)
    hold.ended?.resolve()
  }

  async #write(number: number, write: () => Promise<void>): Promise<void> {
    try {
      await write()
    } finally {
      this.#unfinishedCount--
      for (const hold of this.#holds) if (number < hold.firstDelayed && --hold.undrainedCount === 0) hold.drained(true)
    }
    for (const { ended } of this.#holds) if (ended !== undefined) await ended.promise
  }
}
