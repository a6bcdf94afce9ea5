// Defines the types of settings, such as number or list, and how each is parsed, checked and formatted.
import { globsAsPattern, listAsPattern } from '@streambus/base'
import { PatternError, patternOfSetting } from './name-pattern.ts'

/** The types that DescribeConfigs reports. It reports `enum` as a string. */
export type SettingKind = 'boolean' | 'int' | 'long' | 'double' | 'string' | 'list' | 'enum' | 'password'

/** A `no` setting is read only at startup. A `cluster` setting can change at run time, for one broker or for all. */
export type UpdateMode = 'no' | 'cluster'

export type ParseResult<T> = { readonly value: T } | { readonly problem: string }

/** The definition of a setting: its type, default, documentation, parser and formatter. */
export interface Setting<T> {
  readonly kind: SettingKind
  readonly default: T
  readonly dynamic: UpdateMode
  readonly isSensitive: boolean
  readonly doc: string
  /** Removes secrets from a rejected value before an error message quotes it. */
  readonly redact?: (text: string) => string
  /** A description of the allowed values, such as 'a whole number from 1 to 10'. */
  readonly allowed: string
  /** Never throws. The error text describes the allowed values, without the setting's name or value. */
  parse(text: string): ParseResult<T>
  /** The text that `parse` reads as `value`; null for a value that is not set. */
  format(value: T): string | null
}

/** The value type of a setting. */
export type ValueOf<S> = S extends Setting<infer T> ? T : never

interface SettingOptions<T> {
  readonly default: T
  readonly doc: string
  readonly dynamic?: UpdateMode
}

interface NumberOptions extends SettingOptions<number> {
  readonly min?: number
  readonly max?: number
  /** A value inside the range that is not allowed. */
  readonly except?: number
}

const INT_MAX = 2 ** 31 - 1
/** Values above 2^53 − 1 mean "never" or "no limit". They are clamped to this and shown as Java's Long.MAX_VALUE. */
export const LONG_MAX = Number.MAX_SAFE_INTEGER
const LONG_MAX_TEXT = '9223372036854775807'

export function boolean(options: SettingOptions<boolean>): Setting<boolean> {
  return setting('boolean', options, {
    allowed: 'true or false',
    read: text => {
      const lowerCaseText = text.toLowerCase()
      return lowerCaseText === 'true' || lowerCaseText === 'false' ? lowerCaseText === 'true' : null
    },
    format: String
  })
}

/** A 32-bit integer setting. */
export function int(options: NumberOptions): Setting<number> {
  return integerSetting('int', options, { min: options.min ?? -INT_MAX - 1, max: options.max ?? INT_MAX })
}

/** A 64-bit integer setting, whose value is clamped to ±`LONG_MAX`. */
export function long(options: NumberOptions): Setting<number> {
  return integerSetting('long', options, { min: options.min ?? -LONG_MAX, max: options.max ?? LONG_MAX })
}

export function double(options: NumberOptions & { readonly min: number; readonly max: number }): Setting<number> {
  const { min, max } = options
  return setting('double', options, {
    allowed: `a number from ${min} to ${max}`,
    read: text => {
      const value = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text) ? Number(text) : Number.NaN
      return value >= min && value <= max ? value : null
    },
    format: String
  })
}

export function string(
  options: SettingOptions<string> & {
    readonly pattern?: RegExp
    readonly allowed?: string
    readonly redact?: (text: string) => string
  }
): Setting<string> {
  const { pattern: format, allowed = 'text', redact } = options
  const base = setting('string', options, {
    allowed,
    read: text => (format === undefined || format.test(text) ? text : null),
    format: value => value
  })
  return redact === undefined ? base : { ...base, redact }
}

/** A pattern of topics, which must compile. A glob is translated, because an error could stop a broker's upgrade. */
export function pattern(options: SettingOptions<string>): Setting<string> {
  const allowed = 'regular expressions in RE2 syntax or globs, separated by commas'
  const base = setting('string', options, { allowed, read: text => text, format: value => value })
  return {
    ...base,
    parse(text) {
      try {
        return { value: patternOfSetting(globsAsPattern(listAsPattern(text))).text }
      } catch (error) {
        if (error instanceof PatternError) return { problem: `${allowed}: ${error.message}` }
        throw error
      }
    }
  }
}

/** A sensitive string setting. Its value is not trimmed. */
export function password(options: SettingOptions<string>): Setting<string> {
  const base = setting('password', options, { allowed: 'text', read: text => text, format: value => value })
  return { ...base, isSensitive: true, parse: text => ({ value: text }) }
}

export function oneOf<const V extends string>(
  options: SettingOptions<NoInfer<V>> & { readonly values: readonly V[] }
): Setting<V> {
  const { values } = options
  return setting<V>('enum', options, {
    allowed: `one of ${values.join(', ')}`,
    read: text => findIgnoringCase(values, text) ?? null,
    format: value => value
  })
}

/** Ignores case, so that INFO, Gzip and createTime are accepted. No two allowed values differ only in case. */
function findIgnoringCase<V extends string>(values: readonly V[], text: string): V | undefined {
  const lowerCaseText = text.toLowerCase()
  return values.find(value => value.toLowerCase() === lowerCaseText)
}

/** A comma-separated list setting. */
export function list(
  options: SettingOptions<readonly string[]> & { readonly item?: RegExp; readonly allowed?: string }
): Setting<readonly string[]> {
  const { item, allowed = 'a comma-separated list' } = options
  return setting('list', options, {
    allowed,
    read: text => {
      const items = splitList(text)
      return item === undefined || items.every(each => item.test(each)) ? items : null
    },
    format: value => value.join(',')
  })
}

/** A sensitive comma-separated list setting. */
export function secrets(
  options: SettingOptions<readonly string[]> & { readonly item: RegExp; readonly allowed: string }
): Setting<readonly string[]> {
  return { ...list(options), kind: 'password', isSensitive: true }
}

/** A comma-separated list of items from `values`, which may be empty. */
export function listOf<const V extends string>(
  options: SettingOptions<readonly NoInfer<V>[]> & { readonly values: readonly V[] }
): Setting<readonly V[]> {
  const { values } = options
  return setting<readonly V[]>('list', options, {
    allowed: `a comma-separated list of ${values.join(', ')}`,
    read: text => {
      const items = [...new Set(splitList(text).map(each => findIgnoringCase(values, each)))]
      return items.every(each => each !== undefined) ? items : null
    },
    format: value => value.join(',')
  })
}

/** Makes a setting unset by default, so that a fallback setting applies. */
export function optional<T>(base: Setting<T>): Setting<T | null> {
  return { ...base, default: null, format: value => (value === null ? null : base.format(value)) }
}

/** Marks all of `settings` as dynamic: they may be changed while the broker runs. */
export function dynamicSettings<Table extends object>(settings: Table): Table {
  const entries = Object.entries(settings).map(([name, each]) => [name, { ...each, dynamic: 'cluster' }])
  return Object.fromEntries(entries) as Table
}

/** Defines a broker setting that is the lower or upper bound of the group setting `groupSetting`. */
export function boundSetting(
  side: 'Lower' | 'Upper',
  groupSetting: string,
  range: Omit<NumberOptions, 'doc'>
): Setting<number> {
  return int({ ...range, doc: `${side} bound for a group's ${groupSetting}.` })
}

/** Splits a comma-separated list, trims the items and drops empty items. */
export function splitList(text: string): string[] {
  return text
    .split(',')
    .map(each => each.trim())
    .filter(each => each !== '')
}

/** Formats `LONG_MAX` as Java's Long.MAX_VALUE. */
export function formatLong(value: number): string {
  return value >= LONG_MAX ? LONG_MAX_TEXT : String(value)
}

function integerSetting(
  kind: 'int' | 'long',
  options: NumberOptions,
  range: { min: number; max: number }
): Setting<number> {
  const { min, max } = range
  const format = kind === 'long' ? formatLong : String
  const minText = min === -LONG_MAX ? '-9223372036854775808' : String(min)
  const { except } = options
  return setting(kind, options, {
    allowed: `a whole number from ${minText} to ${format(max)}${except === undefined ? '' : `, except ${except}`}`,
    read: text => {
      if (!/^[+-]?\d{1,19}$/.test(text)) return null
      // Compare as BigInt, so that a value just above the 64-bit maximum is rejected instead of rounded.
      const exactValue = BigInt(text.replace('+', ''))
      if (exactValue > BigInt(format(max)) || exactValue < BigInt(minText) || Number(exactValue) === except) return null
      return Math.max(Math.min(Number(exactValue), LONG_MAX), -LONG_MAX)
    },
    format
  })
}

function setting<T>(
  kind: SettingKind,
  { default: defaultValue, doc, dynamic = 'no' }: SettingOptions<T>,
  codec: {
    readonly allowed: string
    readonly read: (text: string) => T | null
    readonly format: (value: T) => string | null
  }
): Setting<T> {
  const { allowed, read, format } = codec
  return {
    kind,
    default: defaultValue,
    dynamic,
    isSensitive: false,
    doc,
    allowed,
    parse(text) {
      const value = read(text.trim())
      return value === null ? { problem: allowed } : { value }
    },
    format
  }
}
