// Validates the options and arguments of JavaScript callers, so that a typo never makes an assertion pass.

import { inspect } from 'node:util'
import { didYouMean } from '@streambus/broker/config'

export type OptionKind = 'string' | 'number' | 'boolean' | 'function' | 'object' | 'array' | 'any'

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Validates option names and types. `owner` names the caller in errors. An undefined value counts as omitted. */
export function checkOptions(owner: string, options: unknown, kinds: Readonly<Record<string, OptionKind>>): void {
  if (!isObject(options)) throw new TypeError(`the options of ${owner} must be an object, not ${kindOf(options)}`)
  for (const [name, value] of Object.entries(options)) {
    const kind = Object.hasOwn(kinds, name) ? kinds[name] : undefined
    if (kind === undefined) throw new TypeError(`${owner} has no option ${name}${didYouMean(name, Object.keys(kinds))}`)
    if (value === undefined || kind === 'any' || kind === kindOf(value)) continue
    throw new TypeError(`option ${name} of ${owner} must be of type ${kind}, not ${kindOf(value)}`)
  }
}

function kindOf(value: unknown): string {
  if (value === null) return 'null'
  return Array.isArray(value) ? 'array' : typeof value
}

/** A predicate, and a description of the values that it accepts. */
export type ValueRule = readonly [isValid: (value: unknown) => boolean, expected: string]

export const COUNT: ValueRule = [
  value => Number.isSafeInteger(value) && (value as number) >= 0,
  'an integer, 0 or more'
]
export const NAME: ValueRule = [value => typeof value === 'string' && value !== '', 'a non-empty string']
export const ANYTHING: ValueRule = [() => true, 'anything']

export function oneOf(...values: readonly string[]): ValueRule {
  return [value => values.includes(value as string), `one of ${values.join(', ')}`]
}

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  // Do not compare prototypes, because Jest's sandbox has its own `Object`.
  return Object.prototype.toString.call(value) === '[object Object]'
}

export function checkArgument(name: string, value: unknown, [isValid, expected]: ValueRule): void {
  if (!isValid(value)) throw new TypeError(`${name} must be ${expected}, not ${inspect(value)}`)
}

/** Rejects a call such as `waitForRecords(topic, 2, { where })`, whose last argument would be ignored. */
export async function rejectExtraArguments<T>(
  usage: string,
  extraArguments: readonly unknown[],
  call: () => Promise<T>
): Promise<T> {
  if (extraArguments.some(argument => argument !== undefined)) throw new TypeError(`too many arguments: call ${usage}`)
  return call()
}

/** Validates each field against its rule. Undefined fields count as absent. */
export function checkFields(call: string, fields: unknown, rules: Readonly<Record<string, ValueRule>>): void {
  checkOptions(call, fields, Object.fromEntries(Object.keys(rules).map(name => [name, 'any'])))
  for (const [name, value] of Object.entries(fields as object)) {
    if (value !== undefined) checkArgument(`${call}: ${name}`, value, rules[name] as ValueRule)
  }
}

/** Validates an integer's range. The default `max` is the limit of Node's timers and of Kafka's throttle time. */
export function checkedInteger(name: string, value: unknown, min: number, max = 2 ** 31 - 1): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value
  throw new RangeError(`${name} must be an integer from ${min} to ${max}, not ${inspect(value)}`)
}
