// Applies the rules of Burrow, LinkedIn's lag monitor, to tell whether a group keeps up, lags or has stopped.
/** Burrow's statuses, from best to worst. */
const STATUSES = ['OK', 'WARN', 'STOP', 'STALL', 'REWIND'] as const

export type LagStatus = (typeof STATUSES)[number]

/** One commit of a group for one partition. */
export interface CommitSample {
  readonly offset: number
  readonly timeMs: number
  /** The lag right after the commit. Null if the commit was replayed from __consumer_offsets. */
  readonly lag: number | null
}

export interface StatusInput {
  /** The window of recent commits, oldest first. */
  readonly commits: readonly CommitSample[]
  /** High watermarks of the last minutes. */
  readonly recentEndOffsets: readonly number[]
  /** High watermark − committed offset. */
  readonly currentLag: number
  readonly nowMs: number
  /** Lag up to this value counts as zero. Default: 0, as in Burrow. */
  readonly allowedLag?: number
}

/**
 * Burrow's evaluation of a group in one partition (core/internal/evaluator of linkedin/Burrow, and "Consumer Lag
 * Evaluation Rules" of its wiki), in its order:
 *
 * 1. no lag now: OK;
 * 2. no commit for longer than the window is wide: STOP, unless a recent end offset had been reached;
 * 3. an offset went back and the one before it has not been reached again: REWIND;
 * 4. no lag at any commit: OK;
 * 5. all commits have the same offset: STALL;
 * 6. the lag never fell from one commit to the next: WARN; otherwise OK.
 *
 * No commits: OK. Pure.
 */
export function statusOf(input: StatusInput): LagStatus {
  const { commits, currentLag, allowedLag = 0 } = input
  const lastCommit = commits.at(-1)
  if (lastCommit === undefined || currentLag <= allowedLag) return 'OK'
  if (hasStopped(input) && !input.recentEndOffsets.some(end => end <= lastCommit.offset)) return 'STOP'
  if (hasRewound(commits)) return 'REWIND'
  if (commits.some(({ lag }) => lag !== null && lag <= allowedLag)) return 'OK'
  if (commits.every(({ offset }) => offset === lastCommit.offset)) return 'STALL'
  return lagNeverFalls(commits) ? 'WARN' : 'OK'
}

/** The worst of the statuses; OK if there are none. */
export function worstOf(statuses: Iterable<LagStatus>): LagStatus {
  let worstIndex = 0
  for (const status of statuses) worstIndex = Math.max(worstIndex, STATUSES.indexOf(status))
  return STATUSES[worstIndex] as LagStatus
}

function hasStopped({ commits, nowMs }: StatusInput): boolean {
  const firstMs = commits[0]?.timeMs ?? nowMs
  const lastMs = commits.at(-1)?.timeMs ?? nowMs
  return nowMs - lastMs > lastMs - firstMs
}

/** Only the first backward commit in the window is considered. */
function hasRewound(commits: readonly CommitSample[]): boolean {
  const rewindIndex = commits.findIndex(
    ({ offset }, i) => offset < (commits[i - 1]?.offset ?? Number.NEGATIVE_INFINITY)
  )
  if (rewindIndex < 0) return false
  const offsetBeforeRewind = commits[rewindIndex - 1]?.offset ?? Number.NEGATIVE_INFINITY
  return !commits.slice(rewindIndex).some(({ offset }) => offset >= offsetBeforeRewind)
}

function lagNeverFalls(commits: readonly CommitSample[]): boolean {
  let previousLag = Number.NEGATIVE_INFINITY
  for (const { lag } of commits) {
    if (lag === null) continue
    if (lag < previousLag) return false
    previousLag = lag
  }
  return true
}
