// Sorts the settings from one source into StreamBus settings, Kafka settings without effect, and mistakes.
import type { Entry } from './entry.ts'
import { isKafkaSetting, isSecret, KAFKA_SETTING_NAMES, promiseOf } from './kafka-settings.ts'
import { listenerSetting } from './listener-settings.ts'
import { isSettingName, SETTING_NAMES, SETTINGS, type SettingName } from './schema.ts'
import type { Setting } from './setting.ts'
import { didYouMean } from './suggest.ts'
import { isTopicSettingName, TOPIC_SETTINGS } from './topic-schema.ts'

/** The text that one source gives a setting, and where it stands. */
export interface Given {
  readonly text: string
  readonly where: string
}

export interface Settings {
  readonly given: ReadonlyMap<SettingName, Given>
  /** Those that count for one listener, by their full name. */
  readonly ofListeners: ReadonlyMap<string, Given>
  /** Settings of Kafka that have no effect here. */
  readonly ignored: ReadonlyMap<string, Given>
}

/** The text that the last of `layers` gives a setting of any kind. */
export function textIn(layers: readonly Settings[], name: string): string | undefined {
  return layers
    .map(
      ({ given, ofListeners, ignored }) => given.get(name as SettingName) ?? ofListeners.get(name) ?? ignored.get(name)
    )
    .findLast(found => found !== undefined)?.text
}

export interface Findings {
  readonly problems: string[]
  /** What may surprise and hinders nothing. */
  readonly notes: string[]
}

/** Other names that Kafka has for settings of ours, and the value that means "not set". */
export const ALIASES: ReadonlyMap<string, { readonly name: SettingName; readonly unset: string }> = new Map([
  ['broker.id', { name: 'node.id', unset: '-1' }],
  ['log.dir', { name: 'log.dirs', unset: '' }]
])

/** Settings that Kafka had before 3.0, with what to do instead. */
const ELSEWHERE: ReadonlyMap<string, string> = new Map([
  ['port', 'use listeners'],
  ['host.name', 'use listeners'],
  ['advertised.host.name', 'use advertised.listeners'],
  ['advertised.port', 'use advertised.listeners']
])

interface Rules {
  /** Whether the last of several entries for one setting wins; otherwise a duplicate is an error. */
  readonly isLastInForce: boolean
  /** What to say of a name that is none. */
  readonly unknown?: (entry: Entry) => string
}

export function sortEntries(entries: readonly Entry[], rules: Rules, findings: Findings): Settings {
  const given = new Map<SettingName, Given>()
  const ofListeners = new Map<string, Given>()
  const ignored = new Map<string, Given>()
  const promised = new Map<string, Entry[]>()
  const add = (name: SettingName, entry: Entry): void => {
    const known = given.get(name)
    if (known !== undefined) reportTwice(name, { known, entry }, rules, findings)
    given.set(name, { text: textFor(name, entry), where: entry.where })
  }
  for (const [at, entry] of entries.entries()) {
    const { name, text, where } = entry
    const ofListener = listenerSetting(name)
    if (isSettingName(name)) add(name, entry)
    else if (ofListener !== null) ofListeners.set(ofListener.name, { text, where })
    else if (ALIASES.has(name)) continue
    else if (isKafkaSetting(name)) {
      const promise = promiseOf(name, text)
      if (promise === null) ignored.set(name, { text, where })
      else promised.set(promise, [...(promised.get(promise) ?? []), entry])
    } else findings.problems.push(rules.unknown?.(entry) ?? unknownSetting(entry, entries[at - 1]))
  }
  for (const entry of entries) {
    const alias = ALIASES.get(entry.name)
    if (alias === undefined || entry.text.trim() === alias.unset) continue
    const known = given.get(alias.name)
    if (known === undefined) add(alias.name, entry)
    else if (known.text.trim() !== entry.text.trim()) {
      findings.notes.push(`${entry.name} (${entry.where}) is overridden by ${alias.name} (${known.where})`)
    }
  }
  for (const [promise, asking] of promised) findings.problems.push(brokenPromise(promise, asking))
  return { given, ofListeners, ignored }
}

function reportTwice(
  name: string,
  { known, entry }: { readonly known: Given; readonly entry: Entry },
  { isLastInForce }: Rules,
  { problems, notes }: Findings
): void {
  const places = `${name} is set twice (${known.where}, ${entry.where})`
  if (!isLastInForce) problems.push(`${places}: remove one`)
  else if (known.text !== entry.text) notes.push(`${places}: the last value is used`)
}

/** Numbers may be written in YAML's ways; everything else is the text as written. */
function textFor(name: SettingName, { text, decimal }: Entry): string {
  const setting = SETTINGS[name] as Setting<unknown>
  const isNumber = setting.kind === 'int' || setting.kind === 'long' || setting.kind === 'double'
  return isNumber && decimal !== undefined && 'problem' in setting.parse(text) ? decimal : text
}

function brokenPromise(promise: string, asking: readonly Entry[]): string {
  const [first] = asking
  const names = [...new Set(asking.map(({ name }) => name))]
  const listed = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
  const verb = names.length === 1 ? 'requires' : 'require'
  return (
    `${listed} (${first?.where ?? ''}) ${verb} ${promise}, which this broker does not support: remove ` +
    `${names.length === 1 ? 'it' : 'them'} (see docs/SECURITY.md and KNOWN-GAPS.md)`
  )
}

/** A missing `=` or line continuation turns a secret into the name of an entry. */
function mayBeSecret({ name, text }: Entry, previous: Entry | undefined): boolean {
  if (text === '' && (isSecret(name) || !/^[a-z][a-z0-9_-]*(\.[a-z0-9_-]+)+$/.test(name))) return true
  if (
    /[^\w.-]/.test(name) ||
    /^\w{40,}$/.test(name) ||
    /^=+$/.test(text) ||
    /(password|\.key|\.tokens)[^.]{2,}$/.test(name)
  )
    return true
  return previous !== undefined && isSecret(previous.name) && (text === '' || !name.includes('.'))
}

function unknownSetting(entry: Entry, previous: Entry | undefined): string {
  const { name, where } = entry
  if (mayBeSecret(entry, previous)) {
    return `an entry (${where}) is not a setting, and is hidden because it may be a secret: look for a missing = or \\`
  }
  return `${name} (${where}) is not a setting${hintFor(name)}`
}

function hintFor(name: string): string {
  const instead = ELSEWHERE.get(name)
  if (instead !== undefined) return `: ${instead}`
  const [ancestor] = isTopicSettingName(name) ? TOPIC_SETTINGS[name].ancestors : []
  if (ancestor !== undefined) return ` of the broker: the default for topics is ${ancestor.name}`
  return didYouMean(name, [...SETTING_NAMES, ...KAFKA_SETTING_NAMES])
}
