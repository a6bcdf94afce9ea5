// Classifies the entries of one configuration source: StreamBus settings, ignored Kafka settings, and errors.
import { numberAmbiguity } from '@streambus/base'
import { isKafkaSetting, isSecret, KAFKA_SETTING_NAMES, unsupportedEffectOf } from './kafka-settings.ts'
import { listenerSetting } from './listener-settings.ts'
import { isSettingName, SETTING_NAMES, SETTINGS, type SettingName } from './schema.ts'
import type { Setting } from './setting.ts'
import { didYouMean } from './suggest.ts'
import { isTopicSettingName, TOPIC_SETTINGS } from './topic-schema.ts'

/** One setting as the user wrote it, before validation. */
export interface Entry {
  readonly name: string
  /** The raw value. Numbers are not parsed yet. */
  readonly text: string
  /** The value in decimal notation, if YAML reads it as a number, such as 0x10 or 1e3. */
  readonly decimal?: string
  /** The location for messages, such as `broker.yaml line 3`. */
  readonly where: string
}

/** The raw value of a setting in one source, and its location. */
export interface RawValue {
  readonly text: string
  readonly where: string
}

export interface Settings {
  readonly rawValues: ReadonlyMap<SettingName, RawValue>
  /** The listener-prefixed settings, by their full name. */
  readonly ofListeners: ReadonlyMap<string, RawValue>
  /** Settings of Kafka that have no effect here. */
  readonly ignored: ReadonlyMap<string, RawValue>
}

/** The raw value of a setting, taken from the last of `layers` that sets it. */
export function rawTextOf(layers: readonly Settings[], name: string): string | undefined {
  return layers
    .map(
      ({ rawValues, ofListeners, ignored }) =>
        rawValues.get(name as SettingName) ?? ofListeners.get(name) ?? ignored.get(name)
    )
    .findLast(rawValue => rawValue !== undefined)?.text
}

export interface Diagnostics {
  readonly problems: string[]
  /** Warnings, which do not prevent startup. */
  readonly notes: string[]
}

/** Kafka's alternative names for settings, each with the value that means "not set". */
export const ALIASES: ReadonlyMap<string, { readonly name: SettingName; readonly unset: string }> = new Map([
  ['broker.id', { name: 'node.id', unset: '-1' }],
  ['log.dir', { name: 'log.dirs', unset: '' }]
])

/** Settings that Kafka had before 3.0, with what to do instead. */
const REMOVED_SETTINGS: ReadonlyMap<string, string> = new Map([
  ['port', 'use listeners'],
  ['host.name', 'use listeners'],
  ['advertised.host.name', 'use advertised.listeners'],
  ['advertised.port', 'use advertised.listeners']
])

interface ClassificationRules {
  /** Whether the last of several entries for one setting wins; otherwise a duplicate is an error. */
  readonly allowsDuplicates: boolean
  /** Builds the error message for an unknown setting. */
  readonly unknown?: (entry: Entry) => string
}

export function classifyEntries(
  entries: readonly Entry[],
  rules: ClassificationRules,
  diagnostics: Diagnostics
): Settings {
  const rawValues = new Map<SettingName, RawValue>()
  const ofListeners = new Map<string, RawValue>()
  const ignored = new Map<string, RawValue>()
  const entriesByUnsupportedFeature = new Map<string, Entry[]>()
  const add = (name: string, entry: Entry): void => {
    const known = rawValues.get(name as SettingName) ?? ofListeners.get(name)
    // Earlier releases accepted a repeated listener setting, so it is reported only if the values differ.
    if (known !== undefined && (isSettingName(name) || known.text !== entry.text))
      reportDuplicate(name, { known, entry }, rules, diagnostics)
    if (isSettingName(name)) rawValues.set(name, { text: textFor(name, entry, diagnostics), where: entry.where })
    else ofListeners.set(name, { text: entry.text, where: entry.where })
  }
  for (const [index, entry] of entries.entries()) {
    const { name, text, where } = entry
    const listenerOverride = listenerSetting(name)
    if (isSettingName(name)) add(name, entry)
    else if (listenerOverride !== null) add(listenerOverride.name, entry)
    else if (ALIASES.has(name)) continue
    else if (isKafkaSetting(name)) {
      const feature = unsupportedEffectOf(name, text)
      if (feature === null) ignored.set(name, { text, where })
      else entriesByUnsupportedFeature.set(feature, [...(entriesByUnsupportedFeature.get(feature) ?? []), entry])
    } else diagnostics.problems.push(rules.unknown?.(entry) ?? unknownSettingMessage(entry, entries[index - 1]))
  }
  for (const entry of entries) {
    const alias = ALIASES.get(entry.name)
    if (alias === undefined || entry.text.trim() === alias.unset) continue
    const existingValue = rawValues.get(alias.name)
    if (existingValue === undefined) add(alias.name, entry)
    else if (existingValue.text.trim() !== entry.text.trim()) {
      diagnostics.notes.push(`${entry.name} (${entry.where}) is overridden by ${alias.name} (${existingValue.where})`)
    }
  }
  for (const [feature, featureEntries] of entriesByUnsupportedFeature)
    diagnostics.problems.push(unsupportedFeatureMessage(feature, featureEntries))
  return { rawValues, ofListeners, ignored }
}

function reportDuplicate(
  name: string,
  { known, entry }: { readonly known: RawValue; readonly entry: Entry },
  { allowsDuplicates }: ClassificationRules,
  { problems, notes }: Diagnostics
): void {
  const message = `${name} is set twice (${known.where}, ${entry.where})`
  if (!allowsDuplicates) problems.push(`${message}: remove one`)
  else if (known.text !== entry.text) notes.push(`${message}: the last value is used`)
}

/** Accepts YAML's number notations, such as 0x10, for numeric settings. Other values stay as written. */
function textFor(name: SettingName, { text, decimal, where }: Entry, { problems }: Diagnostics): string {
  const setting = SETTINGS[name] as Setting<unknown>
  const isNumber = setting.kind === 'int' || setting.kind === 'long' || setting.kind === 'double'
  if (!isNumber || decimal === undefined || 'value' in setting.parse(text)) return text
  const ambiguity = numberAmbiguity(text)
  if (ambiguity !== null) problems.push(`${name} is "${text}" (${where}); ${ambiguity}`)
  return decimal
}

function unsupportedFeatureMessage(feature: string, featureEntries: readonly Entry[]): string {
  const [first] = featureEntries
  const names = [...new Set(featureEntries.map(({ name }) => name))]
  const nameList = names.length > 3 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
  const verb = names.length === 1 ? 'requires' : 'require'
  return (
    `${nameList} (${first?.where ?? ''}) ${verb} ${feature}, which this broker does not support: remove ` +
    `${names.length === 1 ? 'it' : 'them'} (see docs/SECURITY.md and KNOWN-GAPS.md)`
  )
}

/** Whether the entry's name may contain a secret, as happens when a `=` or a line continuation is missing. */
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

function unknownSettingMessage(entry: Entry, previous: Entry | undefined): string {
  const { name, where } = entry
  if (mayBeSecret(entry, previous)) {
    return `an entry (${where}) is not a setting, and is hidden because it may be a secret: look for a missing = or \\`
  }
  return `${name} (${where}) is not a setting${hintFor(name)}`
}

function hintFor(name: string): string {
  const remedy = REMOVED_SETTINGS.get(name)
  if (remedy !== undefined) return `: ${remedy}`
  const [ancestor] = isTopicSettingName(name) ? TOPIC_SETTINGS[name].ancestors : []
  if (ancestor !== undefined) return ` of the broker: the default for topics is ${ancestor.name}`
  return didYouMean(name, [...SETTING_NAMES, ...KAFKA_SETTING_NAMES])
}

const QUOTES: ReadonlyMap<string, string> = new Map([
  ['"', '"'],
  ["'", "'"],
  ['“', '”'],
  ['„', '“'],
  ['‘', '’'],
  ['«', '»']
])

/**
 * Removes straight or curly quotes around the whole text or around each list item. They are never part of the value,
 * but sources such as `docker run --env-file` and `.properties` files pass them through.
 */
export function withoutQuotes(text: string): string {
  const trimmed = text.trim()
  const unquotedText = textInQuotes(trimmed)
  if (unquotedText !== null) return unquotedText
  const items = trimmed.split(',').map(item => textInQuotes(item.trim()))
  return items.length > 1 && items.every(item => item !== null) ? items.join(',') : text
}

/** The text inside one pair of enclosing quotes, or null if it is not quoted in that way. */
function textInQuotes(text: string): string | null {
  const [openingQuote = ''] = text
  const closingQuote = QUOTES.get(openingQuote)
  if (closingQuote === undefined || text.length < 2 || !text.endsWith(closingQuote)) return null
  const inner = text.slice(1, -1)
  return inner.includes(closingQuote) || inner.includes(openingQuote) ? null : inner
}
