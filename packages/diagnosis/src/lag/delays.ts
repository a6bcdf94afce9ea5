// Recognizes a consumer that lets records wait on purpose, such as the consumer of a retry topic.
import { formatDuration } from '@streambus/base/format'
import { expiresWithin, lagIn, maxBy, type ObservedGroup, type PartitionProgress } from './observation.ts'
import { type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** How long a record of a retry topic may wait while the group's delay is still unknown. */
const FIRST_DELAY_MS = 15 * 60_000
/** A constant wait below this is just the time between two commits, not a delay. */
const DELAY_MS_MIN = 10_000
/** A larger number in a topic's name is not taken for a delay. */
const NAMED_DELAY_MS_MAX = 86_400_000
/** A record may be late by this share of its delay, and at least PROBLEM_MS: by 75 s with a delay of 5 min. */
const LATE_SHARE = 0.25
/** The name of a retry topic, which may include the delay: `mail-retry`, `mail-retry-60000`, `mail.delay.30m`. */
const RETRY_TOPIC = /(?:retry|retries|delay(?:ed)?|backoff)(?:[-_.]?(\d+)(ms|s|m|h)?)?/i
const UNIT_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000, h: 3_600_000 }

/** Whether the partition's oldest record may still be waiting for its due time. */
export function isDelayed(progress: PartitionProgress): boolean {
  const { age } = progress
  return age !== null && age !== undefined && age.ageMs < allowedAgeMs(progress) && !expiresWithin(progress, PROBLEM_MS)
}

function allowedAgeMs({ facts, age }: PartitionProgress): number {
  const { delayMs = null, recoveredMs = 0 } = age ?? {}
  const shownMs = delayMs === null || delayMs < DELAY_MS_MIN ? 0 : withMargin(delayMs)
  const name = RETRY_TOPIC.exec(facts.topic)
  if (name === null) return shownMs
  const namedMs = Number(name[1] ?? 0) * (UNIT_MS[name[2]?.toLowerCase() ?? ''] ?? 1)
  const firstMs = Math.max(FIRST_DELAY_MS, namedMs > NAMED_DELAY_MS_MAX ? 0 : withMargin(namedMs))
  // With a random or exponential backoff, the delays in one topic differ, so allow twice the longest wait so far.
  return delayMs === null
    ? firstMs
    : Math.max(shownMs, Math.min(firstMs, 2 * Math.max(delayMs, recoveredMs) + PROBLEM_MS))
}

function withMargin(delayMs: number): number {
  return delayMs + Math.max(PROBLEM_MS, delayMs * LATE_SHARE)
}

/** The verdict of a group whose records have waited for long only because it delays them. */
export function delayedReason({ group, partitions }: ObservedGroup): LagReason | null {
  const delayed = partitions.filter(each => {
    const ageMs = each.age?.ageMs ?? 0
    // A group that commits rarely also commits at a constant age, although it processes its records at once.
    const awaitsCommit = ageMs < 2 * (group.commitIntervalMs ?? 0) && each.fetch?.state !== 'idle'
    return (
      lagIn(each) > 0 && ageMs >= PROBLEM_MS && isDelayed(each) && (!awaitsCommit || RETRY_TOPIC.test(each.facts.topic))
    )
  })
  const oldest = maxBy(delayed, ({ age }) => age?.ageMs ?? 0)
  if (oldest === undefined) return null
  const delayMs = oldest.age?.delayMs ?? 0
  const sign =
    delayMs >= DELAY_MS_MIN
      ? `The group processes the records of ${partitionText(oldest.facts)} about ${formatDuration(delayMs)} after they arrive, so it probably delays them on purpose.`
      : `${oldest.facts.topic} is named like a retry topic, so its records probably wait on purpose.`
  return verdict('delayed', {
    text: `${sign} They may wait for up to ${formatDuration(allowedAgeMs(oldest))}.`,
    topics: [oldest.facts.topic]
  })
}
