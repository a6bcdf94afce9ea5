// Per-group overrides of the broker's consumer group settings (KIP-848).
import { type ConfigValues, SETTINGS, type SettingName } from './schema.ts'
import { didYouMean } from './suggest.ts'

type NumberName = { [Name in SettingName]: ConfigValues[Name] extends number ? Name : never }[SettingName]

interface GroupSetting {
  /** The broker's setting, which counts for groups without one of their own. */
  readonly ancestor: NumberName
  readonly min?: NumberName
  readonly max?: NumberName
}

export const OWN_GROUP_SETTINGS = {
  'consumer.assignment.interval.ms': { ancestor: 'group.consumer.assignment.interval.ms' },
  'consumer.heartbeat.interval.ms': {
    ancestor: 'group.consumer.heartbeat.interval.ms',
    min: 'group.consumer.min.heartbeat.interval.ms',
    max: 'group.consumer.max.heartbeat.interval.ms'
  },
  'consumer.session.timeout.ms': {
    ancestor: 'group.consumer.session.timeout.ms',
    min: 'group.consumer.min.session.timeout.ms',
    max: 'group.consumer.max.session.timeout.ms'
  }
} as const satisfies Record<string, GroupSetting>

export type OwnGroupSettingName = keyof typeof OWN_GROUP_SETTINGS

export const OWN_GROUP_SETTING_NAMES = Object.keys(OWN_GROUP_SETTINGS) as readonly OwnGroupSettingName[]

/** Safe for names that clients chose. */
function isOwnGroupSettingName(name: string): name is OwnGroupSettingName {
  return Object.hasOwn(OWN_GROUP_SETTINGS, name)
}

/** The value in force. A group's own is held within what the broker allows now; one that cannot be read is not set. */
export function groupValue(name: OwnGroupSettingName, own: ReadonlyMap<string, string>, broker: ConfigValues): number {
  const { ancestor, min, max }: GroupSetting = OWN_GROUP_SETTINGS[name]
  const text = own.get(name)
  const parsed = text === undefined ? null : SETTINGS[ancestor].parse(text)
  if (parsed === null || 'problem' in parsed) return broker[ancestor]
  const { value } = parsed
  if (min === undefined || max === undefined) return value
  return Math.max(broker[min], Math.min(broker[max], value))
}

/** Why a group cannot have exactly these settings of its own; null when it can. */
export function groupConfigsProblem(own: ReadonlyMap<string, string>, broker: ConfigValues): string | null {
  for (const [name, text] of own) {
    if (!isOwnGroupSettingName(name))
      return `${name} is not a group setting${didYouMean(name, OWN_GROUP_SETTING_NAMES)}`
    const { ancestor, min, max }: GroupSetting = OWN_GROUP_SETTINGS[name]
    const parsed = SETTINGS[ancestor].parse(text)
    if ('problem' in parsed) return `${name} is "${text}": must be ${parsed.problem}`
    const { value } = parsed
    if (min !== undefined && value < broker[min]) {
      return `${name} is ${value}: must be at least ${broker[min]} (${min})`
    }
    if (max !== undefined && value > broker[max]) {
      return `${name} is ${value}: must be at most ${broker[max]} (${max})`
    }
  }
  const heartbeatMs = groupValue('consumer.heartbeat.interval.ms', own, broker)
  const sessionMs = groupValue('consumer.session.timeout.ms', own, broker)
  if (own.size === 0 || heartbeatMs < sessionMs) return null
  return `consumer.heartbeat.interval.ms (${heartbeatMs}) must be below consumer.session.timeout.ms (${sessionMs})`
}
