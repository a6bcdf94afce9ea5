// Finds lost, duplicated, reordered and unknown records by comparing what was sent with what was read.
export interface History {
  /** Values in the order in which one producer sent them; each value is unique. */
  readonly sent: readonly string[]
  /** The values that the broker has acknowledged. */
  readonly acknowledged: Iterable<string>
  /** The values that one consumer read from the partition, in offset order. */
  readonly read: readonly string[]
}

export interface HistoryFaults {
  /** Records that were acknowledged but never consumed. */
  readonly lost: readonly string[]
  /** Records that were consumed more than once. */
  readonly duplicated: readonly string[]
  /** Records that were consumed after a record that was produced later. */
  readonly reordered: readonly string[]
  /** Records that were consumed but never produced. */
  readonly unknown: readonly string[]
}

/**
 * Compares one producer's records with what was read. An unacknowledged value may be absent, or present once and in
 * order.
 */
export function historyFaults({ sent, acknowledged, read }: History): HistoryFaults {
  const positions = new Map(sent.map((value, index) => [value, index]))
  if (positions.size !== sent.length) throw new Error('history: sent values must be unique')
  const seenValues = new Set<string>()
  const duplicated: string[] = []
  const reordered: string[] = []
  const unknown: string[] = []
  let latestPosition = -1
  for (const value of read) {
    const position = positions.get(value)
    if (position === undefined) unknown.push(value)
    else if (seenValues.has(value)) duplicated.push(value)
    else if (position < latestPosition) reordered.push(value)
    else latestPosition = position
    seenValues.add(value)
  }
  return { lost: [...acknowledged].filter(value => !seenValues.has(value)), duplicated, reordered, unknown }
}

/** The result for a correct history, for `expect(...).toEqual(NO_FAULTS)`. */
export const NO_FAULTS: HistoryFaults = { lost: [], duplicated: [], reordered: [], unknown: [] }
