// The offsets that one client has received from one replica, and what they prove about a group. A client is a client id
// and a host, so several consumers can share one. A *run* is the contiguous fetches of one connection in one epoch.
import type { FetchEvidence, Span } from './evidence.ts'

const RUNS_MAX = 16
const CLAIMS_MAX = 32
/** How long a query shows that its group uses the client. */
export const CLAIM_MS = 25_000

interface Run {
  readonly connectionId: number
  readonly leaderEpoch: number
  readonly fromOffset: number
  toOffset: number
  /** The offset whose fetch had failed with OFFSET_OUT_OF_RANGE just before; otherwise `fromOffset`. */
  readonly missedOffset: number
  readonly firstMs: number
  lastMs: number
}

/** A group's use of the client, and the offset that the group has reached. */
interface Claim {
  readonly group: string
  offset: number
  atMs: number
}

/** A Fetch request's connection, and the monotonic time of its arrival. */
interface Request {
  readonly connectionId: number
  readonly atMs: number
}

export interface RunQuery {
  readonly group: string
  readonly fromOffset: number
  readonly toOffset: number
  /** The monotonic time since which the group's consumer exists. */
  readonly sinceMs: number
  readonly nowMs: number
}

/** Returns the offset at which a leader epoch ends in the log. A run's later offsets may have other records now. */
export type EpochEnd = (leaderEpoch: number) => number

export class FetchRuns {
  /** Oldest first. */
  #runs: Run[] = []
  #claims: Claim[] = []
  #outOfRange: (Request & { readonly offset: number }) | null = null
  /** The end of the runs that were dropped. */
  #droppedOffset = 0
  #hasDroppedClaims = false

  /** The offset after the last record that the client may have received. */
  get endOffset(): number {
    return this.#runs.reduce((end, { toOffset }) => Math.max(end, toOffset), this.#droppedOffset)
  }

  /** The only group that has used the client; null if none or several have. */
  get soleGroup(): string | null {
    return this.#claims.length === 1 ? (this.#claims[0] as Claim).group : null
  }

  /** The end of the connection's latest run; −1 if it has none. */
  endOffsetOf(connectionId: number): number {
    return this.#runs.findLast(each => each.connectionId === connectionId)?.toOffset ?? -1
  }

  /** Records a successful fetch at `fromOffset`, whose response ends before `toOffset`. */
  add({ connectionId, atMs }: Request, leaderEpoch: number, fromOffset: number, toOffset: number): void {
    const runs = this.#runs
    let index = runs.length - 1
    while (index >= 0 && (runs[index] as Run).connectionId !== connectionId) index--
    const run = index < 0 ? undefined : runs[index]
    const missed = this.#outOfRange?.connectionId === connectionId ? this.#outOfRange.offset : fromOffset
    if (missed !== fromOffset) this.#outOfRange = null
    if (run?.leaderEpoch === leaderEpoch && run.fromOffset <= fromOffset && fromOffset <= run.toOffset) {
      if (toOffset > run.toOffset) run.toOffset = toOffset
      run.lastMs = atMs
      return
    }
    const times = { firstMs: atMs, lastMs: atMs }
    this.#runs = [...runs, { connectionId, leaderEpoch, fromOffset, toOffset, missedOffset: missed, ...times }]
    if (this.#runs.length <= RUNS_MAX) return
    const idlest = runs.reduce((a, b) => (b.lastMs < a.lastMs ? b : a))
    this.#droppedOffset = Math.max(this.#droppedOffset, idlest.toOffset)
    this.#runs = this.#runs.filter(each => each !== idlest)
  }

  /** Records a fetch below the log start. */
  addOutOfRange({ connectionId, atMs }: Request, offset: number): void {
    this.#outOfRange = { connectionId, atMs, offset }
  }

  claim(group: string, offset: number, atMs: number): void {
    const claim = this.#claims.find(each => each.group === group)
    if (claim !== undefined) return void Object.assign(claim, { offset, atMs })
    this.#hasDroppedClaims ||= this.#claims.length === CLAIMS_MAX
    this.#claims = [...this.#claims.slice(1 - CLAIMS_MAX), { group, offset, atMs }]
  }

  /** The offsets that the group may have received through this client: none if only other groups have used it. */
  doubtful(group: string): Span[] {
    const claims = this.#claims
    if (claims.length > 0 && !this.#hasDroppedClaims && claims.every(each => each.group !== group)) return []
    return [[0, this.#droppedOffset], ...this.#runs.map(({ fromOffset, toOffset }): Span => [fromOffset, toOffset])]
  }

  /** What the runs prove, given that the group's consumer uses this client. */
  evidence(query: RunQuery, epochEnd: EpochEnd): Omit<FetchEvidence, 'doubtful'> {
    const { group, sinceMs, nowMs } = query
    const rivals = this.#claims.filter(each => each.group !== group && nowMs - each.atMs < CLAIM_MS)
    const runs = this.#runs.filter(({ lastMs }) => lastMs >= sinceMs)
    const latest = runs.at(-1)
    const failed = this.#outOfRange
    const outOfRangeOffset = failed !== null && failed.atMs >= sinceMs ? failed.offset : -1
    if (latest === undefined) return { received: [], missed: [], outOfRangeOffset, firstOffset: -1, latest: null }
    const isAlone = rivals.length === 0 && !runs.some(each => overlap(each, latest))
    const { fromOffset } = runs[0] as Run
    const isStartKnown = runs.every(each => each.fromOffset === fromOffset || !runs.some(other => overlap(each, other)))
    const missed = rivals.length > 0 ? [] : runs.filter(each => each.missedOffset < each.fromOffset)
    return {
      received: this.#received(runs, rivals, query).map(([from, run]) => {
        return [from, Math.min(run.toOffset, epochEnd(run.leaderEpoch))]
      }),
      missed: missed.map(each => [each.missedOffset, each.fromOffset]),
      outOfRangeOffset,
      firstOffset: isStartKnown && this.#hasConnectionForEach(rivals, 0) ? fromOffset : -1,
      latest: { fromOffset: latest.fromOffset, toOffset: latest.toOffset, ageMs: nowMs - latest.firstMs, isAlone }
    }
  }

  /**
   * The runs, each with the offset from which it counts. A connection that jumps into the queried offsets may be the
   * group's consumer, so what other connections have received before its start proves nothing.
   */
  #received(runs: readonly Run[], rivals: readonly Claim[], query: RunQuery): [number, Run][] {
    const { fromOffset, toOffset, sinceMs } = query
    // Runs that are older than the consumer may all be those of the other groups.
    const hasOwnRun = runs.some(({ firstMs }) => firstMs >= sinceMs) || connectionCount(runs) > rivals.length
    if (!hasOwnRun) return []
    const rivalsAhead = rivals.filter(({ offset }) => offset >= toOffset)
    if (!this.#hasConnectionForEach(rivals, 0) || !this.#hasConnectionForEach(rivalsAhead, toOffset)) return []
    const continues = (run: Run, earlier: Run): boolean =>
      earlier !== run &&
      earlier.fromOffset <= run.fromOffset &&
      run.fromOffset <= earlier.toOffset &&
      earlier.lastMs <= run.firstMs &&
      (earlier.connectionId === run.connectionId || rivals.length === 0)
    const starts = runs.filter(each => fromOffset < each.fromOffset && each.fromOffset <= toOffset)
    const jumps = starts.filter(run => !runs.some(earlier => continues(run, earlier)))
    return runs.map(run => {
      const others = jumps.filter(({ connectionId }) => connectionId !== run.connectionId)
      return [Math.max(run.fromOffset, ...others.map(each => each.fromOffset)), run]
    })
  }

  /** Whether the querying group and each of these groups can have had a connection of its own up to `offset`. */
  #hasConnectionForEach(groups: readonly Claim[], offset: number): boolean {
    if (groups.length === 0) return true
    return connectionCount(this.#runs.filter(({ toOffset }) => toOffset >= offset)) > groups.length
  }
}

function connectionCount(runs: readonly Run[]): number {
  return new Set(runs.map(({ connectionId }) => connectionId)).size
}

/** Whether two connections were in use at the same time. */
function overlap(a: Run, b: Run): boolean {
  return a.connectionId !== b.connectionId && a.firstMs < b.lastMs && b.firstMs < a.lastMs
}
