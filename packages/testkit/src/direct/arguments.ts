// Validates the arguments of JavaScript callers, so that a typo never makes an assertion pass.
import { inspect } from 'node:util'
import { checkOptions } from '../check-options.ts'

/** A test, and the description of the values that pass it. */
export type Rule = readonly [isValid: (value: unknown) => boolean, expected: string]

export const COUNT: Rule = [value => Number.isSafeInteger(value) && (value as number) >= 0, 'an integer, 0 or more']
export const NAME: Rule = [value => typeof value === 'string' && value !== '', 'a non-empty string']
export const ANYTHING: Rule = [() => true, 'anything']

export function oneOf(...values: readonly string[]): Rule {
  return [value => values.includes(value as string), `one of ${values.join(', ')}`]
}

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  // Not by prototype: Jest's sandbox has its own `Object`.
  return Object.prototype.toString.call(value) === '[object Object]'
}

export function checkArgument(name: string, value: unknown, [isValid, expected]: Rule): void {
  if (!isValid(value)) throw new TypeError(`${name} must be ${expected}, not ${inspect(value)}`)
}

/** Rejects a call such as `waitForRecords(topic, 2, { where })`, whose last argument would be ignored. */
export async function withoutSurplus<T>(
  usage: string,
  surplus: readonly unknown[],
  call: () => Promise<T>
): Promise<T> {
  if (surplus.some(each => each !== undefined)) throw new TypeError(`too many arguments: call ${usage}`)
  return call()
}

/** Undefined fields count as absent. */
export function checkFields(call: string, given: unknown, rules: Readonly<Record<string, Rule>>): void {
  checkOptions(call, given, Object.fromEntries(Object.keys(rules).map(name => [name, 'any'])))
  for (const [name, value] of Object.entries(given as object)) {
    if (value !== undefined) checkArgument(`${call}: ${name}`, value, rules[name] as Rule)
  }
}
