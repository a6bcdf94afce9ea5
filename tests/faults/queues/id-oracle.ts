// The guarantees of deduplication, checked against the log and the result of each `add` with a job id.
import { holds } from '../../sim/kit/violation.ts'
import type { AddCall } from './events.ts'
import type { LoggedJob } from './groups.ts'
import { describeJob } from './history.ts'

/** An id is known until its record's timestamp plus `windowMs`. Throws the first Violation, and returns counts. */
export function checkIds(
  calls: readonly AddCall[],
  log: readonly LoggedJob[],
  windowMs: number
): Record<string, number> {
  const recordsById = Map.groupBy(log, ({ id }) => id)
  const counts = { duplicates: 0, racing: 0, reused: 0 }
  for (const [id, callsOfId] of Map.groupBy(calls, call => call.id)) {
    const records = recordsById.get(id) ?? []
    const report = (what: string) => (): string =>
      [`job id ${id} ${what}`, ...[...records, ...callsOfId].map(each => JSON.stringify(each))].join('\n')
    const confirmedMs = ({ value }: LoggedJob): number => callsOfId.find(call => call.value === value)?.receivedMs ?? 0
    for (const [index, record] of records.entries()) {
      // The leader sets the timestamp to the time of the append, or to a later due time.
      const latestAppendMs = Math.min(record.timestamp, confirmedMs(record))
      const isExpired = records.slice(0, index).every(({ timestamp }) => timestamp + windowMs <= latestAppendMs)
      holds(isExpired, 'ID_TWICE', report('is in the log twice within its window'))
      if (index > 0) counts.reused++
    }
    for (const { value, sentMs, result } of callsOfId) {
      if (result === null) continue
      const record = records.find(each => describeJob(each) === describeJob(result))
      holds(record !== undefined, 'ID_RESPONSE', report(`is not at ${describeJob(result)}, which a response names`))
      const isDuplicate = record.value !== value
      holds(result.isDuplicate === isDuplicate, 'ID_RESPONSE', report(`has the wrong isDuplicate for ${value}`))
      if (!isDuplicate) continue
      holds(sentMs <= record.timestamp + windowMs, 'ID_EXPIRED', report(`dropped ${value} after its window`))
      counts.duplicates++
      if (sentMs < confirmedMs(record)) counts.racing++
    }
  }
  return {
    'adds with an id': calls.length,
    'duplicates dropped': counts.duplicates,
    'duplicates of an unconfirmed add': counts.racing,
    'ids reused after their window': counts.reused
  }
}
