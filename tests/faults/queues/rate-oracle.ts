// The guarantee of a rate limit, checked against the permits that a group's workers have received.
import { holds } from '../../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import type { Group } from './groups.ts'

/** `events` are those of the group. Throws the first Violation, and returns counts. */
export function checkRateLimit({ id, rateLimit }: Group, events: readonly QueueEvent[]): Record<string, number> {
  if (rateLimit === null) return {}
  const responses = events.filter(event => event.kind === 'permits')
  const grants = responses.filter(({ count }) => count > 0).toSorted((a, b) => a.receivedMs - b.receivedMs)
  for (const { sentMs: fromMs, limit, windowMs } of grants) {
    // The last of these permits was granted under a limit that is at least as strict, and counted all the others.
    const inWindow = grants.filter(
      each =>
        each.limit <= limit &&
        each.windowMs === windowMs &&
        each.sentMs >= fromMs &&
        each.receivedMs < fromMs + windowMs
    )
    const total = inWindow.reduce((sum, { count }) => sum + count, 0)
    holds(total <= limit, 'RATE_LIMIT', () => `group ${id} got ${total} permits in the ${windowMs} ms from ${fromMs}`)
  }
  const permitTimes = grants.flatMap(({ count, receivedMs }) => Array.from({ length: count }, () => receivedMs))
  const starts = events.flatMap(event => (event.kind === 'started' ? event.atMs : [])).toSorted((a, b) => a - b)
  for (const [index, atMs] of starts.entries()) {
    const hasPermit = (permitTimes[index] ?? Infinity) <= atMs
    holds(hasPermit, 'RATE_LIMIT', () => `group ${id} started a job without a permit at ${atMs}`)
  }
  return {
    'rate-limited starts': starts.length,
    'permits under a second rate limit': grants.filter(({ windowMs }) => windowMs !== rateLimit.per).length,
    'permit requests at the limit': responses.length - grants.length
  }
}
