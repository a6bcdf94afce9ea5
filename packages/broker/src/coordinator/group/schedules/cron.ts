// Evaluates a cron expression in a time zone. The result depends only on the arguments, never on a clock.
import type { ScheduleDefinition } from '@streambus/protocol'
import { Cron } from 'croner'
import { type OffsetChange, offsetChangeNear, WINDOW_MS } from './time-zone.ts'

export type Timing = Pick<ScheduleDefinition, 'cron' | 'timeZone'>
/** Returns the first occurrence after `afterMs`, or NEVER. */
export type NextOccurrence = (afterMs: number) => number

export const NEVER = Number.MAX_SAFE_INTEGER
/** The rarest date, 29 February on a given weekday, recurs within 40 years. */
const SEARCH_MS_MAX = 41 * 365 * 86_400_000
/** Excludes the colon, with which croner would read the text as a single date. */
const EXPRESSION = /^[\w\s*?,/#@+-]{1,256}$/

/** Throws for an invalid expression. The returned function throws for an unknown time zone. */
export function parseCron({ cron, timeZone }: Timing): NextOccurrence {
  if (!EXPRESSION.test(cron)) throw new TypeError('expected five or six fields, in at most 256 characters')
  if (timeZone === '') throw new TypeError('the time zone is empty')
  // `sloppyRanges` accepts `0/15`, as BullMQ and Quartz do.
  const expression = new Cron(cron, { utcOffset: 0, mode: '5-or-6-parts', sloppyRanges: true })
  const nextLocal: NextOccurrence = localMs => expression.nextRun(new Date(localMs))?.getTime() ?? NEVER
  const isFixed = isFixedTime(cron)
  return afterMs => {
    for (let fromMs = afterMs; fromMs < afterMs + SEARCH_MS_MAX;) {
      const foundMs = nextAcross(offsetChangeNear(timeZone, fromMs), nextLocal, isFixed, fromMs)
      if (foundMs <= fromMs + WINDOW_MS) return foundMs
      // The UTC offset may have changed by then, so search again from shortly before.
      fromMs = foundMs - WINDOW_MS / 2
    }
    return NEVER
  }
}

/** Whether the second, minute and hour have neither a wildcard nor a step. */
function isFixedTime(cron: string): boolean {
  const timeFields = cron.trim().split(/\s+/).slice(0, -3)
  return !/@hourly/i.test(cron) && !timeFields.some(field => /[*?/]/.test(field))
}

/** Applies the daylight saving rule. `nextLocal` takes and returns a local time, which is UTC plus the offset. */
function nextAcross(change: OffsetChange, nextLocal: NextOccurrence, isFixed: boolean, afterMs: number): number {
  const { changeMs, oldOffsetMs, newOffsetMs } = change
  // After the change, a fixed time continues from the last local time before it, so no time repeats or is omitted.
  let localMs = changeMs - 1 + (isFixed ? oldOffsetMs : newOffsetMs)
  if (afterMs < changeMs) {
    const foundMs = nextLocal(afterMs + oldOffsetMs) - oldOffsetMs
    if (foundMs < changeMs) return foundMs
  } else localMs = Math.max(localMs, afterMs + newOffsetMs)
  // A time in the gap occurs when the gap ends.
  return Math.max(changeMs, nextLocal(localMs) - newOffsetMs)
}

/** The last occurrence up to `untilMs`, by bisection. `firstMs` is any occurrence up to then. */
export function latestOccurrence(next: NextOccurrence, firstMs: number, untilMs: number): number {
  let lowMs = firstMs
  let highMs = untilMs
  while (next(lowMs) <= highMs) {
    const middleMs = Math.floor((lowMs + highMs) / 2)
    const foundMs = next(middleMs)
    if (foundMs <= highMs) lowMs = foundMs
    else highMs = middleMs
  }
  return lowMs
}
