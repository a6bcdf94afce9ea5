// Resolves and validates the settings of one group.
import {
  GROUP_CONFIG_NAMES,
  GROUP_CONFIGS,
  type GroupConfigName,
  type GroupSetting,
  type GroupValue,
  isGroupConfigName
} from './group-schema.ts'
import type { ConfigValues } from './schema.ts'
import { didYouMean } from './suggest.ts'

/** The effective value. An override is clamped to the broker's current bounds, and ignored if it cannot be parsed. */
export function groupValue<Name extends GroupConfigName>(
  name: Name,
  overrides: ReadonlyMap<string, string>,
  broker: ConfigValues
): GroupValue<Name> {
  return resolve(GROUP_CONFIGS[name], overrides.get(name), broker) as GroupValue<Name>
}

function resolve({ setting, ancestor, bounds }: GroupSetting, text: string | undefined, broker: ConfigValues): unknown {
  const parsed = text === undefined ? null : setting.parse(text)
  if (parsed === null || 'problem' in parsed) return ancestor === undefined ? setting.default : broker[ancestor]
  if (bounds === undefined) return parsed.value
  return Math.max(broker[bounds[0]], Math.min(broker[bounds[1]], Number(parsed.value)))
}

/** Returns the first error in a group's overrides, or null if they are valid. */
export function groupConfigsProblem(overrides: ReadonlyMap<string, string>, broker: ConfigValues): string | null {
  for (const [name, text] of overrides) {
    const problem = settingProblem(name, text, broker)
    if (problem !== null) return problem
  }
  return (
    heartbeatProblem('consumer', overrides, broker) ??
    heartbeatProblem('share', overrides, broker) ??
    backoffProblem(overrides, broker)
  )
}

function settingProblem(name: string, text: string, broker: ConfigValues): string | null {
  if (!isGroupConfigName(name)) return `${name} is not a group setting${didYouMean(name, GROUP_CONFIG_NAMES)}`
  const { setting, bounds }: GroupSetting = GROUP_CONFIGS[name]
  const parsed = setting.parse(text)
  if ('problem' in parsed) return `${name} is "${text}": must be ${parsed.problem}`
  if (bounds === undefined) return null
  const [min, max] = bounds
  const value = Number(parsed.value)
  if (value < broker[min]) return `${name} is ${value}: must be at least ${broker[min]} (${min})`
  return value > broker[max] ? `${name} is ${value}: must be at most ${broker[max]} (${max})` : null
}

function heartbeatProblem(
  protocol: 'consumer' | 'share',
  overrides: ReadonlyMap<string, string>,
  broker: ConfigValues
): string | null {
  const heartbeat = `${protocol}.heartbeat.interval.ms` as const
  const session = `${protocol}.session.timeout.ms` as const
  const heartbeatMs = groupValue(heartbeat, overrides, broker)
  const sessionMs = groupValue(session, overrides, broker)
  if (heartbeatMs < sessionMs || !(overrides.has(heartbeat) || overrides.has(session))) return null
  return `${heartbeat} (${heartbeatMs}) must be below ${session} (${sessionMs})`
}

function backoffProblem(overrides: ReadonlyMap<string, string>, broker: ConfigValues): string | null {
  const initialName = 'share.retry.backoff.ms'
  const max = 'share.retry.backoff.max.ms'
  const initialMs = groupValue(initialName, overrides, broker)
  const maxMs = groupValue(max, overrides, broker)
  return initialMs > maxMs ? `${initialName} (${initialMs}) must be at most ${max} (${maxMs})` : null
}
