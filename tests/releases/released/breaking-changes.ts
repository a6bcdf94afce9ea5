// Compares type declarations structurally. Assignability is not enough: it permits removing an optional field.
import type { Declarations, Members, Shape } from './declarations.ts'

/**
 * Users supply an `input`, so it may widen, and receive an `output`, so it may narrow. An exported type or a constraint
 * is `neutral`: it only has to keep its members, and is compared again wherever a signature uses it.
 */
type Direction = 'input' | 'output' | 'neutral'
type Variant = string | Members

const OPPOSITE: Readonly<Record<Direction, Direction>> = { input: 'output', output: 'input', neutral: 'neutral' }

/** One message for each change that can break a program written for `released`. */
export function breakingChanges(released: Declarations, current: Declarations): string[] {
  const comparison = new Comparison(released.types, current.types)
  return [...new Set(comparison.shapes(released.exports, current.exports, 'output'))]
}

/** Each message begins with the path below the compared shapes. */
class Comparison {
  readonly #released: Members
  readonly #current: Members
  /** The released objects that are being compared, with their counterparts: a type may be recursive. */
  readonly #stack: (readonly [Members, Members, Direction])[] = []

  constructor(released: Members, current: Members) {
    this.#released = released
    this.#current = current
  }

  shapes(released: Shape, current: Shape, direction: Direction): string[] {
    const before = variantsOf(released, this.#released)
    const after = variantsOf(current, this.#current)
    const compare = (old: Variant, now: Variant): string[] | null => this.#variants(old, now, direction)
    // A union of string literals or of objects, such as the API names, may grow even in an output.
    const mustStay = (variant: Variant): boolean =>
      direction === 'input' || before.filter(other => kindOf(other) === kindOf(variant)).length > 1
    const lost = before
      .filter(mustStay)
      .flatMap(old => closest(after.map(now => compare(old, now))) ?? ` no longer includes ${textOf(old)}`)
    const added = after
      .filter(now => !mustStay(now))
      .flatMap(now => {
        const unmatched = direction === 'output' ? ` can now be ${textOf(now)}` : []
        return closest(before.map(old => compare(old, now))) ?? unmatched
      })
    return [...lost, ...added]
  }

  /** Returns null if the two variants are unrelated. */
  #variants(old: Variant, now: Variant, direction: Direction): string[] | null {
    if (typeof old === 'string' || typeof now === 'string') {
      return (direction === 'output' ? isAssignable(now, old) : isAssignable(old, now)) ? [] : null
    }
    if (this.#stack.some(each => each[0] === old && each[1] === now && each[2] === direction)) return []
    this.#stack.push([old, now, direction])
    const keys = new Set(Object.keys({ ...old, ...now }).map(key => key.replace(/\?$/, '')))
    const messages = [...keys].flatMap(key =>
      this.#member(key, old, now, direction).map(
        message => `${/^(type |new|extends)/.test(key) ? ' ' : ''}${key}${message}`
      )
    )
    this.#stack.pop()
    return messages
  }

  #member(key: string, old: Members, now: Members, outer: Direction): string[] {
    const before = old[key] ?? old[`${key}?`]
    const after = now[key] ?? now[`${key}?`]
    if (after === undefined) return [' was removed']
    if (key.endsWith('>=')) return before === undefined ? [] : this.#defaultType(before, after)
    const direction = directionOf(key, outer)
    // The parameters of a new signature or type, such as a constructor that was private, break nothing.
    const owner = /^(.*)[(<]\d+[)>]$/.exec(key)?.[1]
    if (owner !== undefined && !(owner in old || `${owner}()` in old)) return []
    if ((direction === 'input' || key.endsWith('>')) && key in now && !(key in old)) return [' is now required']
    if (direction === 'output' && key in old && !(key in now)) return [' is now optional']
    if (key.endsWith('>') && before === 'unknown' && after !== 'unknown') return [' is now constrained']
    return before === undefined ? [] : this.shapes(before, after, direction)
  }

  /** Users may both supply and receive values of a type parameter's default, so it can neither narrow nor widen. */
  #defaultType(before: Shape, after: Shape): string[] {
    const variants = [...variantsOf(before, this.#released), ...variantsOf(after, this.#current)]
    // An object type, such as TestBroker, may still gain members.
    if (variants.length === 2 && variants.every(each => kindOf(each) === 'object'))
      return this.shapes(before, after, 'neutral')
    return [...this.shapes(before, after, 'input'), ...this.shapes(before, after, 'output')]
  }
}

function directionOf(key: string, outer: Direction): Direction {
  if (key.startsWith('type ') || key.endsWith('>')) return 'neutral'
  return /\d\)$/.test(key) ? OPPOSITE[outer] : outer
}

function variantsOf(shape: Shape, types: Members): Variant[] {
  if (Array.isArray(shape)) return shape.flatMap(each => variantsOf(each, types))
  const named = typeof shape === 'string' ? types[shape] : undefined
  return named === undefined ? [shape] : variantsOf(named, types)
}

function closest(results: readonly (string[] | null)[]): string[] | undefined {
  return results.filter(each => each !== null).sort((a, b) => a.length - b.length)[0]
}

function isAssignable(source: Variant, target: Variant): boolean {
  if (typeof target !== 'string') return false
  if (target === 'unknown' || target === 'void' || target === kindOf(source)) return true
  return source === target || source === target.replace('library Readonly', 'library ')
}

function kindOf(variant: Variant): string {
  if (typeof variant !== 'string') return 'object'
  if (/^-?\d/.test(variant)) return 'number'
  return variant.startsWith('"') ? 'string' : variant
}

function textOf(variant: Variant): string {
  return typeof variant === 'string' ? variant : `{ ${Object.keys(variant).join(', ')} }`
}
