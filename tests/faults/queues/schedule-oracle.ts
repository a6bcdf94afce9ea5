// The guarantees of schedules, checked against the log and the calls that have changed them. No outage of a run is as
// long as the catch-up limit, so each occurrence must be added, even if its schedule is changed or removed afterwards.
// `checkSkipping` has the rules for the occurrences of a schedule with `skipIfUnfinished`.
import { holds } from '../../sim/kit/violation.ts'
import type { Definition, ScheduleCall } from './events.ts'
import type { LoggedJob } from './groups.ts'

export function cronOf({ periodSeconds }: Definition): string {
  return `*/${periodSeconds} * * * * *`
}

/**
 * Each schedule's last call must remove it. The clocks of the coordinator and of a leader differ by at most `skewMs`.
 * Throws the first Violation, and returns counts.
 */
export function checkSchedules(
  allCalls: readonly ScheduleCall[],
  log: readonly LoggedJob[],
  skewMs = 0
): Record<string, number> {
  const counts = { added: 0, required: 0, late: 0 }
  for (const [name, calls] of Map.groupBy(allCalls, call => call.name)) {
    const report = (ms: number, what: string) => (): string =>
      [`the occurrence of ${name} at ${ms} ${what}`, ...calls.map(call => JSON.stringify(call))].join('\n')
    const definitionsIn = possibleDefinitions(calls)
    const added = new Set<number>()
    for (const { id, timestamp, value } of log) {
      if (!id?.startsWith(`${name}@`)) continue
      const ms = Date.parse(id.slice(name.length + 1))
      holds(!added.has(ms), 'OCCURRENCE_TWICE', report(ms, 'was added twice'))
      const isDue = ms <= timestamp + skewMs && definitionsIn(ms, ms).some(each => occursAt(each, ms))
      holds(isDue, 'OCCURRENCE_EXTRA', report(ms, `was added at ${timestamp}, but was not due`))
      // An occurrence that is added late may have the data of a later definition.
      const hasData = definitionsIn(ms, timestamp + skewMs).some(each => JSON.stringify(each?.data) === value)
      holds(hasData, 'OCCURRENCE_DATA', report(ms, `has the data of another definition: ${value}`))
      added.add(ms)
      if (timestamp > ms + 1_000) counts.late++
    }
    const times = calls.map(({ sentMs }) => sentMs)
    for (let ms = 1_000 * Math.ceil(Math.min(...times) / 1_000); ms < Math.max(...times); ms += 1_000) {
      if (!definitionsIn(ms, ms).every(each => occursAt(each, ms) && !each?.skipIfUnfinished)) continue
      holds(added.has(ms), 'OCCURRENCE_MISSED', report(ms, 'is not in the log'))
      counts.required++
    }
    counts.added += added.size
  }
  return {
    'occurrences added': counts.added,
    'occurrences added over 1 s late': counts.late,
    'occurrences required': counts.required,
    'schedule calls': allCalls.filter(({ definition }) => definition !== null).length,
    'unschedule calls': allCalls.filter(({ definition }) => definition === null).length
  }
}

/** A job of the log, and the period in which the schedule's group has finished it. */
export interface Run extends Pick<LoggedJob, 'id' | 'timestamp'> {
  readonly earliestEndMs: number
  /** Infinity if it is unknown. */
  readonly latestEndMs: number
}

/**
 * Checks the schedules that always have `skipIfUnfinished`: their jobs do not overlap, and an occurrence after the end
 * of the last job is added, unless a later one is.
 */
export function checkSkipping(
  allCalls: readonly ScheduleCall[],
  runs: readonly Run[],
  skewMs = 0
): Record<string, number> {
  let skippedCount = 0
  for (const [name, calls] of Map.groupBy(allCalls, call => call.name)) {
    if (calls.some(({ definition }) => definition !== null && !definition.skipIfUnfinished)) continue
    const own = runs
      .flatMap(run => (run.id?.startsWith(`${name}@`) ? { ...run, ms: Date.parse(run.id.slice(name.length + 1)) } : []))
      .sort((a, b) => a.ms - b.ms)
    for (const [index, run] of own.entries()) {
      const isAlone = (own[index - 1]?.earliestEndMs ?? 0) <= run.timestamp + skewMs
      holds(isAlone, 'OCCURRENCE_OVERLAP', () => `${JSON.stringify(run)} overlaps ${JSON.stringify(own[index - 1])}`)
    }
    const definitionsIn = possibleDefinitions(calls)
    const times = calls.map(({ sentMs }) => sentMs)
    const last = own.at(-1) ?? { ms: 0, latestEndMs: 0 }
    for (let ms = 1_000 * Math.ceil(Math.min(...times) / 1_000); ms < Math.max(...times); ms += 1_000) {
      if (!definitionsIn(ms, ms).every(each => occursAt(each, ms)) || own.some(run => run.ms === ms)) continue
      const isExplained = ms < last.ms || ms <= last.latestEndMs + skewMs
      holds(isExplained, 'OCCURRENCE_MISSED', () => `${name} has added nothing from ${ms} on: ${JSON.stringify(last)}`)
      skippedCount++
    }
  }
  return { 'occurrences skipped': skippedCount }
}

function occursAt(definition: Definition | null, ms: number): boolean {
  return definition !== null && ms % (1_000 * definition.periodSeconds) === 0
}

/**
 * Returns a function that lists the definitions that may be in effect during a period, with null for no schedule. A
 * call's definition may be in effect from its start, until a call that started after its end has been confirmed.
 */
function possibleDefinitions(
  calls: readonly ScheduleCall[]
): (fromMs: number, untilMs: number) => (Definition | null)[] {
  const initial = { definition: null, sentMs: -Infinity, receivedMs: -Infinity }
  const periods = [initial, ...calls].map(({ definition, sentMs, receivedMs }) => {
    const laterCalls = calls.filter(call => call.sentMs > receivedMs)
    return { definition, sentMs, replacedMs: Math.min(...laterCalls.map(call => call.receivedMs)) }
  })
  return (fromMs, untilMs) =>
    periods.filter(({ sentMs, replacedMs }) => sentMs <= untilMs && fromMs <= replacedMs).map(each => each.definition)
}
