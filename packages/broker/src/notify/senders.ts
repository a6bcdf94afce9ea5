// Chooses the broker that plans, and the one that sends to each destination. All brokers choose from the same reports.

/** One broker's state of a destination. Times are those of the cluster's wall clock. */
export interface DestinationReport {
  readonly id: string
  readonly name: string
  readonly type: string
  /** Whether a request is in flight, or the broker waits after a failure. */
  readonly isBusy: boolean
  /** The number of failures since the last success of any broker. */
  readonly failureCount: number
  /** The time of the broker's last success; 0 if it has had none. */
  readonly sentMs: number
  /** The same for a test. A broker of an earlier release omits this. */
  readonly testedMs?: number | undefined
  readonly pendingCount: number
  readonly problem: string | null
}

export interface NotifierReport {
  readonly brokerId: number
  /** The time since which the broker has had a diagnosis with a quorum; null if it has none. */
  readonly stableSinceMs: number | null
  readonly destinations: readonly DestinationReport[]
}

/** The sender's report, but with the last success and a problem of any broker. */
export interface DestinationStatus extends DestinationReport {
  readonly senderId: number
  readonly brokerIds: readonly number[]
}

/** The planner is the broker that has been stable for longest, so that a returning broker never takes over. */
export function plannerOf(reports: readonly NotifierReport[]): number | undefined {
  return byStability(reports).find(({ destinations }) => destinations.some(({ type }) => type !== 'heartbeat'))
    ?.brokerId
}

/**
 * Chooses the sender of each destination. A busy broker stays the sender, so that the receiver's Retry-After holds for
 * the whole cluster. After that, the broker with the fewest failures sends, because a failure may be in the sender's
 * own network. Among equals, the broker with the latest success sends.
 */
export function withSenders(reports: readonly NotifierReport[]): DestinationStatus[] {
  const candidates = byStability(reports).flatMap(({ brokerId, stableSinceMs, destinations }) =>
    destinations.map(report => ({ report, brokerId, isStable: stableSinceMs !== null }))
  )
  return Array.from(Map.groupBy(candidates, ({ report }) => report.id).values(), all => {
    const { report, brokerId } = all.toSorted(
      (a, b) =>
        Number(b.report.isBusy) - Number(a.report.isBusy) ||
        Number(b.isStable) - Number(a.isStable) ||
        a.report.failureCount - b.report.failureCount ||
        b.report.sentMs - a.report.sentMs
    )[0] as (typeof all)[number]
    return {
      ...report,
      sentMs: Math.max(...all.map(each => each.report.sentMs)),
      testedMs: Math.max(...all.map(each => each.report.testedMs ?? 0)),
      problem: report.problem ?? all.find(each => each.report.problem !== null)?.report.problem ?? null,
      senderId: brokerId,
      brokerIds: all.map(each => each.brokerId).sort((a, b) => a - b)
    }
  })
}

function byStability(reports: readonly NotifierReport[]): NotifierReport[] {
  const sinceMsOf = ({ stableSinceMs }: NotifierReport): number => stableSinceMs ?? Number.MAX_SAFE_INTEGER
  return reports.toSorted((a, b) => sinceMsOf(a) - sinceMsOf(b) || a.brokerId - b.brokerId)
}
