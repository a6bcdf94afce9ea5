// Chooses the topics that a simulated member subscribes to, by name or by pattern.
import type { Topics } from '../topics.ts'

export interface Subscription {
  readonly names: readonly string[]
  /** Empty for a subscription by name. */
  readonly regex: string
}

/** Valid in both RE2 and JavaScript. None matches the internal topic. */
const REGEXES = ['t', 't+', '[tu]', 't|u', 'u', '[^_].*', '(nothing)?x'] as const

/** Picks a random, non-empty subscription. */
export function drawSubscription(
  random: { pick<T>(from: readonly T[]): T; chance(share: number): boolean },
  topics: Topics,
  regexChance: number
): Subscription {
  const isRegex = random.chance(regexChance)
  const regex = random.pick(REGEXES)
  const first = random.pick(topics.names)
  const isAll = random.chance(0.5)
  if (isRegex) return { names: [], regex }
  return { names: isAll ? topics.names : [first], regex: '' }
}

/** The topics that the subscription resolves to. */
export function topicsOf({ names, regex }: Subscription, topics: Topics): string[] {
  const matching = regex === '' ? [] : topics.names.filter(name => new RegExp(`^(?:${regex})$`).test(name))
  return [...new Set([...names, ...matching])].sort()
}
