// What an application has sent and what its client has reported, and what a consumer may therefore read.

/** `unknown`: the client has reported an error, or nothing, and the records may or may not be stored. */
export type Outcome = 'confirmed' | 'aborted' | 'unknown'

export interface SentRecord {
  readonly partition: number
  readonly value: string
}

/** A transaction, or one record of an idempotent producer. */
export interface Unit {
  readonly records: SentRecord[]
  outcome: Outcome
  /** The group offset that a transaction commits. */
  offset?: number
}

/** `units` are in the order of sending. `read` is what a read_committed consumer gets, `groupOffset` −1 if none. */
export function problemsOf(units: readonly Unit[], read: readonly SentRecord[], groupOffset: number): string[] {
  const problems: string[] = []
  const values = read.map(({ value }) => value)
  const repeated = values.filter((value, i) => values.indexOf(value) !== i)
  if (repeated.length > 0) problems.push(`repeated: ${repeated.join(' ')}`)
  let expectedOffset = -1
  for (const { records, outcome, offset } of units) {
    const stored = records.map(({ value }) => value).filter(value => values.includes(value))
    const missing = records.map(({ value }) => value).filter(value => !values.includes(value))
    if (outcome === 'aborted' && stored.length > 0) problems.push(`aborted, but readable: ${stored.join(' ')}`)
    const isCommitted = outcome === 'confirmed' || (outcome === 'unknown' && stored.length > 0)
    if (isCommitted && missing.length > 0) problems.push(`lost: ${missing.join(' ')}`)
    if (isCommitted) expectedOffset = offset ?? expectedOffset
  }
  if (groupOffset !== expectedOffset) problems.push(`the group's offset is ${groupOffset}, not ${expectedOffset}`)
  // A record that the client has given up may still arrive after later ones.
  const confirmed = units.flatMap(({ records, outcome }) => (outcome === 'confirmed' ? records : []))
  for (const [partition, records] of Map.groupBy(confirmed, record => record.partition)) {
    const positions = records.map(({ value }) => values.indexOf(value)).filter(position => position >= 0)
    if (positions.some((position, i) => position < (positions[i - 1] ?? -1)))
      problems.push(
        `reordered in partition ${partition}: ${positions
          .toSorted((a, b) => a - b)
          .map(at => values[at])
          .join(' ')}`
      )
  }
  return problems
}
