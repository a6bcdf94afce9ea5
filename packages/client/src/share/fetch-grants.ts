// Divides the number of records that a share consumer can still acquire among the partition leaders, so that no leader
// is starved.

export interface FetchSource {
  /** Whether the session can send a fetch now. */
  readonly canFetch: boolean
  /** Whether the session's last fetch returned records. A new session counts as busy. */
  readonly isBusy: boolean
  /** Whether the fetch would carry acknowledgements. It must not long-poll then, which would delay their results. */
  readonly hasOutcomes: boolean
  /** When the session's last fetch was sent. */
  readonly fetchedMs: number
  /** The total MaxRecords of the session's fetches in flight. */
  readonly reservedRecords: number
}

export interface FetchLimits {
  readonly maxRecords: number
  readonly maxWaitMs: number
}

/** MaxWaitMs when the consumer has room for at least one record per leader, and so can long-poll all leaders. */
const IDLE_WAIT_MS = 500
/**
 * MaxWaitMs when the consumer has room for fewer records than there are leaders, and so polls them in turn. Also the
 * poll interval of an idle leader while another leader has records.
 */
const ROTATION_MS = 100

/**
 * Chooses the sessions that fetch now, with their MaxRecords and MaxWaitMs. The least recently fetched comes first. A
 * fetch in flight reserves its MaxRecords, so no fetch long-polls while any leader is busy and needs that capacity.
 * `freeCapacity` is the capacity minus the records that the caller holds.
 */
export function grantFetches<S extends FetchSource>(
  sources: readonly S[],
  freeCapacity: number,
  nowMs: number
): Map<S, FetchLimits> {
  const grants = new Map<S, FetchLimits>()
  let unreservedCapacity = sources.reduce((capacity, { reservedRecords }) => capacity - reservedRecords, freeCapacity)
  const isAnyBusy = sources.some(({ isBusy }) => isBusy)
  const candidates = sources
    .filter(({ canFetch, isBusy, fetchedMs }) => canFetch && (!isAnyBusy || isBusy || nowMs - fetchedMs >= ROTATION_MS))
    .sort((a, b) => a.fetchedMs - b.fetchedMs)
  const longPollRecordsMax = Math.max(1, Math.floor(freeCapacity / sources.length))
  const longPollMs = freeCapacity >= sources.length ? IDLE_WAIT_MS : ROTATION_MS
  for (const [index, source] of candidates.entries()) {
    if (unreservedCapacity <= 0) break
    const fairShare = Math.ceil(unreservedCapacity / (candidates.length - index))
    const maxRecords = isAnyBusy ? fairShare : Math.min(fairShare, longPollRecordsMax)
    grants.set(source, { maxRecords, maxWaitMs: isAnyBusy || source.hasOutcomes ? 0 : longPollMs })
    unreservedCapacity -= maxRecords
  }
  return grants
}
