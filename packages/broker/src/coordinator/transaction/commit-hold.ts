// Delays commit markers while a backup reads end offsets, so that the backup has no transaction that is committed in
// only some of its partitions. Such a period of delay is called a hold.
import type { Clock, Timer } from '@streambus/base'

/** The longest time for which a backup can delay commit markers, even if the backup crashes. */
export const HOLD_MS_MAX = 10_000
/**
 * How long a backup waits for the markers of earlier commits. New commits are delayed meanwhile, so without a limit one
 * offline partition would block all of them.
 */
export const DRAIN_MS_MAX = 2_000

/** A hold is a period in which new commit markers are delayed. At most one hold of each kind exists at a time. */
export interface HoldKind {
  readonly holdMsMax: number
  readonly drainMsMax: number
  /**
   * If true, `begin` succeeds after `drainMsMax` provided that all earlier commits have started writing markers. The
   * backup adds the missing markers to its copy of the logs. The producers of those commits cannot begin another
   * transaction until the hold ends.
   */
  readonly allowsPendingMarkers?: boolean
}

const OPERATOR_BACKUP: HoldKind = { holdMsMax: HOLD_MS_MAX, drainMsMax: DRAIN_MS_MAX }
/** A standby's hold is short, so that a failure of the standby or of the network hardly affects the primary. */
export const STANDBY_HOLD: HoldKind = { holdMsMax: 2_000, drainMsMax: 500 }

interface Hold {
  readonly id: string
  readonly kind: HoldKind
  readonly expiry: Timer
  /** The number of the first commit that this hold delays. Commits are numbered in the order of their `run` calls. */
  readonly firstDelayed: number
  /** How many commits from before this hold have unwritten markers, including commits that an older hold delays. */
  undrainedCount: number
  readonly drained: (isDrained: boolean) => void
  /** Set if `begin` succeeded while earlier commits were still writing markers. Resolves when the hold ends. */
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

  /**
   * Calls `write` to write all markers of one commit: immediately, or once the current backups stop delaying markers.
   */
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
