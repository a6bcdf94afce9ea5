// Rejects unknown options and values of the wrong type, which JavaScript callers would otherwise not notice.
import { didYouMean } from '@streambus/broker/config'

export type OptionKind = 'string' | 'number' | 'boolean' | 'function' | 'object' | 'array' | 'any'

export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** `owner`: what takes the options, for messages. An undefined value counts as omitted. */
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
