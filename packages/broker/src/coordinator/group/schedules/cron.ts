// Evaluates a cron expression in a time zone. The result depends only on the arguments, never on a clock.
import type { ScheduleDefinition } from '@streambus/protocol'
import { Cron } from 'croner'

export type Timing = Pick<ScheduleDefinition, 'cron' | 'timeZone'>
/** Returns the first occurrence after `afterMs`, or NEVER. */
export type NextOccurrence = (afterMs: number) => number

export const NEVER = Number.MAX_SAFE_INTEGER
/** Excludes the colon, with which croner would read the text as a single date. */
const EXPRESSION = /^[\w\s*?,/#@+-]{1,256}$/

/** Throws for an invalid expression. The returned function throws for an unknown time zone. */
export function parseCron({ cron, timeZone }: Timing): NextOccurrence {
  if (!EXPRESSION.test(cron)) throw new TypeError('expected five or six fields, in at most 256 characters')
  // Without a zone, croner would use the broker's own.
  if (timeZone === '') throw new TypeError('the time zone is empty')
  const expression = new Cron(cron, {
    ...(timeZone === 'UTC' ? { utcOffset: 0 } : { timezone: timeZone }),
    mode: '5-or-6-parts',
    // Accepts `0/15`, as BullMQ and Quartz do.
    sloppyRanges: true,
    // `30 2,14 * * *` also occurs twice on a day on which daylight saving time begins or ends.
    fixedTimeRule: 'no-wildcard'
  })
  return afterMs => expression.nextRun(new Date(afterMs))?.getTime() ?? NEVER
}

/** The last occurrence up to `untilMs`, by bisection. `firstMs` is any occurrence up to then. */
export function latestOccurrence(next: NextOccurrence, firstMs: number, untilMs: number): number {
  let [lowMs, highMs] = [firstMs, untilMs]
  while (next(lowMs) <= highMs) {
    const middleMs = Math.floor((lowMs + highMs) / 2)
    const foundMs = next(middleMs)
    if (foundMs <= highMs) lowMs = foundMs
    else highMs = middleMs
  }
  return lowMs
}
