// Divides a share consumer's free capacity among its leaders, so that it neither exceeds it nor starves a leader.

export interface Source {
  /** Whether the session can send a fetch now. */
  readonly canFetch: boolean
  /** Whether its last fetch returned records. A new session counts as busy. */
  readonly isBusy: boolean
  /** Whether the fetch would carry acknowledgements, whose confirmation must not wait for records. */
  readonly hasOutcomes: boolean
  /** When its last fetch was sent. */
  readonly fetchedMs: number
  /** MaxRecords of its fetches in flight. */
  readonly reserved: number
}

export interface Grant {
  readonly maxRecords: number
  readonly maxWaitMs: number
}

/** The wait of a fetch while every leader can have one parked. */
const IDLE_WAIT_MS = 500
/** With less capacity than leaders, each has a turn this long. It is also the poll interval of an idle leader. */
const TURN_MS = 100

/**
 * Every fetch reserves its MaxRecords, and the leader with the oldest fetch comes first. While any leader is busy,
 * no fetch is parked, because it would withhold capacity from that leader. `unheld` is the capacity minus the records
 * that the caller holds.
 */
export function grantFetches<S extends Source>(sources: readonly S[], unheld: number, nowMs: number): Map<S, Grant> {
  const grants = new Map<S, Grant>()
  let free = sources.reduce((left, { reserved }) => left - reserved, unheld)
  const isAnyBusy = sources.some(({ isBusy }) => isBusy)
  const candidates = sources
    .filter(({ canFetch, isBusy, fetchedMs }) => canFetch && (!isAnyBusy || isBusy || nowMs - fetchedMs >= TURN_MS))
    .sort((a, b) => a.fetchedMs - b.fetchedMs)
  const parkedMax = Math.max(1, Math.floor(unheld / sources.length))
  const parkedMs = unheld >= sources.length ? IDLE_WAIT_MS : TURN_MS
  for (const [index, source] of candidates.entries()) {
    if (free <= 0) break
    const share = Math.ceil(free / (candidates.length - index))
    const maxRecords = isAnyBusy ? share : Math.min(share, parkedMax)
    grants.set(source, { maxRecords, maxWaitMs: isAnyBusy || source.hasOutcomes ? 0 : parkedMs })
    free -= maxRecords
  }
  return grants
}
