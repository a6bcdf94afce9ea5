// Prints an Avro schema in the form of Avro's Java library, which registries use to recognize a schema.
import { type Json, sortKeys, writeJavaJson, writeJson } from '../json-text.ts'
import { type AvroField, type AvroNamed, type AvroType, fullName, PRIMITIVES, type Properties } from './types.ts'

/** The properties of a logical type come first in a normalized text. */
const LOGICAL_TYPE_KEYS = ['logicalType', 'precision', 'scale']
const TYPE_NAMES: readonly string[] = [...PRIMITIVES, 'record', 'enum', 'fixed', 'array', 'map', 'union']

export interface PrintOptions {
  /** The full names of types that references define; these are printed by name. */
  readonly referencedNames: Iterable<string>
  /** Sorts properties and aliases. */
  readonly isNormalized: boolean
}

export function printAvro(type: AvroType, { referencedNames, isNormalized }: PrintOptions): string {
  return new Printer(new Set(referencedNames), isNormalized).type(type, '')
}

class Printer {
  readonly #definedNames: Set<string>
  readonly #isNormalized: boolean

  constructor(definedNames: Set<string>, isNormalized: boolean) {
    this.#definedNames = definedNames
    this.#isNormalized = isNormalized
  }

  type(type: AvroType, namespace: string): string {
    switch (type.kind) {
      case 'union':
        return `[${type.branches.map(branch => this.type(branch, namespace)).join(',')}]`
      case 'array':
        return this.#object(['"type":"array"', `"items":${this.type(type.items, namespace)}`], type.properties)
      case 'map':
        return this.#object(['"type":"map"', `"values":${this.type(type.values, namespace)}`], type.properties)
      case 'record':
      case 'enum':
      case 'fixed':
        return this.#namedType(type, namespace)
      case 'null':
      case 'boolean':
      case 'int':
      case 'long':
      case 'float':
      case 'double':
      case 'bytes':
      case 'string':
        return type.properties.length === 0
          ? `"${type.kind}"`
          : this.#object([`"type":"${type.kind}"`], type.properties)
    }
  }

  #namedType(type: AvroNamed, namespace: string): string {
    const name = fullName(type)
    if (this.#definedNames.has(name)) return writeJson(shortestName(type, namespace))
    this.#definedNames.add(name)
    const parts = [
      `"type":"${type.kind === 'record' && type.isError ? 'error' : type.kind}"`,
      `"name":${writeJson(type.name)}`
    ]
    if (type.namespace !== namespace) parts.push(`"namespace":${writeJson(type.namespace)}`)
    if (type.doc !== null) parts.push(`"doc":${writeJson(type.doc)}`)
    switch (type.kind) {
      case 'record':
        parts.push(`"fields":[${type.fields.map(field => this.#field(field, type.namespace)).join(',')}]`)
        break
      case 'enum':
        parts.push(`"symbols":${writeJson(type.symbols)}`)
        if (type.defaultValue !== null) parts.push(`"default":${writeJson(type.defaultValue)}`)
        break
      case 'fixed':
        parts.push(`"size":${type.size}`)
    }
    const aliases = type.aliases.map(alias => {
      const dot = alias.lastIndexOf('.')
      return shortestName({ name: alias.slice(dot + 1), namespace: alias.slice(0, Math.max(dot, 0)) }, type.namespace)
    })
    return this.#object(parts, type.properties, this.#aliases(aliases))
  }

  #field({ name, type, doc, defaultValue, order, aliases, properties }: AvroField, namespace: string): string {
    const parts = [`"name":${writeJson(name)}`, `"type":${this.type(type, namespace)}`]
    if (doc !== null) parts.push(`"doc":${writeJson(doc)}`)
    if (defaultValue !== undefined) parts.push(`"default":${writeJavaJson(defaultValue)}`)
    if (order !== 'ascending') parts.push(`"order":"${order}"`)
    parts.push(...this.#aliases(aliases))
    return this.#object(parts, properties)
  }

  #aliases(aliases: readonly string[]): string[] {
    if (aliases.length === 0) return []
    return [`"aliases":${writeJson(this.#isNormalized ? aliases.toSorted() : aliases)}`]
  }

  #object(parts: readonly string[], properties: Properties, trailingParts: readonly string[] = []): string {
    const orderedProperties = this.#isNormalized ? properties.toSorted(byRank) : properties
    const propertyTexts = orderedProperties.map(
      ([name, value]) => `${writeJson(name)}:${writeJavaJson(this.#value(value))}`
    )
    return `{${[...parts, ...propertyTexts, ...trailingParts].join(',')}}`
  }

  #value(value: Json): Json {
    return this.#isNormalized ? sortKeys(value) : value
  }
}

function byRank([left]: Properties[number], [right]: Properties[number]): number {
  const rank = (name: string): number =>
    LOGICAL_TYPE_KEYS.includes(name) ? LOGICAL_TYPE_KEYS.indexOf(name) : LOGICAL_TYPE_KEYS.length
  return rank(left) - rank(right) || (left < right ? -1 : 1)
}

/** Omits the enclosing namespace, unless the bare name is that of a built-in type. */
function shortestName(type: Pick<AvroNamed, 'name' | 'namespace'>, namespace: string): string {
  return type.namespace === namespace && !TYPE_NAMES.includes(type.name) ? type.name : fullName(type)
}
