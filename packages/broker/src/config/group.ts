// Resolves and validates the settings of one group.
import {
  type GroupSetting,
  type GroupValue,
  isOwnGroupSettingName,
  OWN_GROUP_SETTING_NAMES,
  OWN_GROUP_SETTINGS,
  type OwnGroupSettingName
} from './group-schema.ts'
import type { ConfigValues } from './schema.ts'
import { didYouMean } from './suggest.ts'

/** The value in force. A group's own is clamped to the broker's current bounds; one that cannot be parsed is unset. */
export function groupValue<Name extends OwnGroupSettingName>(
  name: Name,
  own: ReadonlyMap<string, string>,
  broker: ConfigValues
): GroupValue<Name> {
  return resolve(OWN_GROUP_SETTINGS[name], own.get(name), broker) as GroupValue<Name>
}

function resolve({ setting, ancestor, bounds }: GroupSetting, text: string | undefined, broker: ConfigValues): unknown {
  const parsed = text === undefined ? null : setting.parse(text)
  if (parsed === null || 'problem' in parsed) return ancestor === undefined ? setting.default : broker[ancestor]
  if (bounds === undefined) return parsed.value
  return Math.max(broker[bounds[0]], Math.min(broker[bounds[1]], Number(parsed.value)))
}

/** Why a group cannot have exactly these settings of its own; null when it can. */
export function groupConfigsProblem(own: ReadonlyMap<string, string>, broker: ConfigValues): string | null {
  for (const [name, text] of own) {
    const problem = settingProblem(name, text, broker)
    if (problem !== null) return problem
  }
  return (
    heartbeatProblem('consumer', own, broker) ?? heartbeatProblem('share', own, broker) ?? backoffProblem(own, broker)
  )
}

function settingProblem(name: string, text: string, broker: ConfigValues): string | null {
  if (!isOwnGroupSettingName(name)) return `${name} is not a group setting${didYouMean(name, OWN_GROUP_SETTING_NAMES)}`
  const { setting, bounds }: GroupSetting = OWN_GROUP_SETTINGS[name]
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
  own: ReadonlyMap<string, string>,
  broker: ConfigValues
): string | null {
  const [heartbeat, session] = [`${protocol}.heartbeat.interval.ms`, `${protocol}.session.timeout.ms`] as const
  const [heartbeatMs, sessionMs] = [groupValue(heartbeat, own, broker), groupValue(session, own, broker)]
  if (heartbeatMs < sessionMs || !(own.has(heartbeat) || own.has(session))) return null
  return `${heartbeat} (${heartbeatMs}) must be below ${session} (${sessionMs})`
}

function backoffProblem(own: ReadonlyMap<string, string>, broker: ConfigValues): string | null {
  const [first, max] = ['share.retry.backoff.ms', 'share.retry.backoff.max.ms'] as const
  const [firstMs, maxMs] = [groupValue(first, own, broker), groupValue(max, own, broker)]
  return firstMs > maxMs ? `${first} (${firstMs}) must be at most ${max} (${maxMs})` : null
}
