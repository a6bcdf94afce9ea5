// Named TypeScript types, each declared once, in the order in which they are needed.

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/

export class Declarations {
  readonly #texts = new Map<string, string>()
  readonly #names = new Map<object, string>()
  readonly #inProgressTypes = new Set<object>()

  /**
   * Returns the type name for the schema node `owner`. The first call runs `write` to generate the declaration, which
   * may be recursive.
   */
  declare(owner: object, preferredName: string, write: (name: string) => string): string {
    const existingName = this.#names.get(owner)
    if (existingName !== undefined) return existingName
    const name = this.#unusedName(pascalCase(preferredName))
    this.#names.set(owner, name)
    this.#texts.set(name, '')
    this.#texts.set(name, write(name))
    return name
  }

  has(name: string): boolean {
    return this.#texts.has(name)
  }

  /** Generates an anonymous type with `write`. A recursive reference to `owner` becomes `unknown`. */
  inlineType(owner: object, write: () => string): string {
    if (this.#inProgressTypes.has(owner)) return 'unknown'
    this.#inProgressTypes.add(owner)
    const text = write()
    this.#inProgressTypes.delete(owner)
    return text
  }

  toString(): string {
    return [...this.#texts.values()].join('\n')
  }

  #unusedName(name: string): string {
    let candidate = name
    for (let suffix = 2; this.#texts.has(candidate); suffix++) candidate = `${name}${suffix}`
    return candidate
  }
}

function pascalCase(text: string): string {
  const words = text.split(/[^A-Za-z0-9]+/).filter(word => word !== '')
  const name = words.map(word => word.charAt(0).toUpperCase() + word.slice(1)).join('')
  return /^[A-Z]/.test(name) ? name : `T${name}`
}

export function propertyName(name: string): string {
  return IDENTIFIER.test(name) ? name : JSON.stringify(name)
}

/** The doc comment of a declaration or a property. */
export function comment(text: string | null, indent = ''): string {
  if (text === null || text.trim() === '') return ''
  return `${indent}/** ${text
    .trim()
    .replaceAll('*/', '*\\/')
    .replaceAll(/\s*\n\s*/g, ' ')} */\n`
}

export function union(types: readonly string[]): string {
  return [...new Set(types)].join(' | ')
}

/** Adds parentheses where operator precedence requires them. */
export function parenthesize(type: string): string {
  return /[|&]/.test(type.replaceAll(/"(\\.|[^"\\])*"|\{[^]*\}|<[^]*>/g, '')) ? `(${type})` : type
}
