// Checks the options that an application passes from plain JavaScript.
import { inspect } from 'node:util'

/** An unknown option throws, because a misspelled or BullMQ-only option would otherwise have no effect. */
export function checkNames(apiName: string, options: unknown, validNames: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw invalidOption(`the options of ${apiName}`, options, 'an object')
  for (const name in options) {
    if (!validNames.includes(name))
      throw new TypeError(`${apiName} has no option ${name}; it has ${validNames.join(', ')}`)
  }
}

export function invalidOption(name: string, value: unknown, expected: string): TypeError {
  return new TypeError(`${name} is ${inspect(value)}; expected ${expected}`)
}
