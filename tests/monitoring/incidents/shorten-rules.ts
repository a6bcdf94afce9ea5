// Shortens the long `for` durations of alert rules, so that every alert can fire within a run.
import { parse, stringify } from 'yaml'
import { mapDurations, parseDuration } from '../../../tools/promql/index.ts'

/** The scrape and evaluation interval. */
export const INTERVAL_MS = 5_000
/** The diagnosis runs in real time, so the durations that decide whether it precedes an alert must not change. */
const UNCHANGED_MS_MAX = 120_000
const WINDOW_MS_MIN = 60_000

interface Rule {
  readonly expr: string
  readonly for?: string
}

export function shortenRules(text: string): string {
  const { groups } = parse(text) as { groups: { rules: Rule[] }[] }
  const interval = `${INTERVAL_MS}ms`
  return stringify({ groups: groups.map(group => ({ ...group, interval, rules: group.rules.map(shortenRule) })) })
}

/** A window that is no longer than `for` shrinks in proportion. Otherwise a single spike would fire the alert. */
function shortenRule(rule: Rule): Rule {
  if (rule.for === undefined) return rule
  const forMs = parseDuration(rule.for)
  const scale = parseDuration(shorten(rule.for)) / forMs
  const expr = mapDurations(rule.expr, window => {
    const windowMs = parseDuration(window)
    if (windowMs > forMs || windowMs <= UNCHANGED_MS_MAX) return window
    return `${Math.round(Math.max(WINDOW_MS_MIN, scale * windowMs) / 1_000)}s`
  })
  return { ...rule, expr, for: shorten(rule.for) }
}

/** Each doubling adds one evaluation interval, so a longer duration never becomes the shorter one. */
function shorten(duration: string): string {
  const doublings = Math.ceil(Math.log2(parseDuration(duration) / UNCHANGED_MS_MAX))
  return doublings <= 0 ? duration : `${(UNCHANGED_MS_MAX + doublings * INTERVAL_MS) / 1_000}s`
}
