// A seeded generator of JSON Schema pairs, with the keywords grouped as in the 2020-12 specification.
// corpus-verdicts.txt depends on the exact output, so any change here requires recording that file again.
import { hash } from 'node:crypto'

type Keywords = Record<string, unknown>
type Schema = boolean | Keywords

export interface SchemaDocument {
  readonly schema: Schema
  /** The other documents that `schema` refers to, by name. */
  readonly references?: Readonly<Record<string, Schema>>
}

export interface SchemaPair {
  readonly writer: SchemaDocument
  readonly reader: SchemaDocument
}

const DIALECTS: readonly (readonly [draft: number, uri?: string])[] = [
  [4, 'http://json-schema.org/draft-04/schema#'],
  [6, 'http://json-schema.org/draft-06/schema#'],
  [7, 'http://json-schema.org/draft-07/schema#'],
  [7],
  [7],
  [2019, 'https://json-schema.org/draft/2019-09/schema'],
  [2020, 'https://json-schema.org/draft/2020-12/schema'],
  [2020, 'https://json-schema.org/draft/2020-12/schema']
]
const TYPES = ['null', 'boolean', 'object', 'array', 'number', 'string', 'integer']
const LOGIC = ['allOf', 'anyOf', 'oneOf']
const NAMES = ['a', 'a', 'a', 'b', 'b', 'c', 'a/~']
const PATTERNS = ['^a', '^a', '[ab]', 'c$', '(?=a)']
const VALUES = [1, 1, 2, 1.5, 'a', 'a', 'b', null, true, [1], { a: 1, b: 2 }, { b: 2, a: 1 }]
const EXTERNAL = 'other.json'

/** `sub` generates a subschema. */
type ValueGenerator = (source: PairSource, sub: () => Schema) => unknown
/** `topic` is the instance type that the keyword applies to, or its section of the specification. */
type Keyword = readonly [name: string, topic: string, firstDraft: number, value: ValueGenerator, weight?: number]

const subschema: ValueGenerator = (_source, sub) => sub()
const subschemaOrBoolean: ValueGenerator = (source, sub) => (source.chance(0.5) ? source.chance(0.25) : sub())
const subschemas: ValueGenerator = (source, sub) => source.list(sub)
const byName: ValueGenerator = (source, sub) => source.map(NAMES, sub)
const count: ValueGenerator = source => source.pick([0, 1, 2, 5])
const bound: ValueGenerator = source => source.pick([-1, 0, 1.5, 10])
const flag: ValueGenerator = source => source.chance(0.6)
const exclusiveBound: ValueGenerator = (source, sub) => (source.draft === 4 ? flag : bound)(source, sub)
const names: ValueGenerator = source => source.subset(NAMES)
const instance: ValueGenerator = source => source.pick(VALUES)

const KEYWORDS: readonly Keyword[] = [
  // Core, section 8: references.
  ['$ref', 'reference', 4, source => source.pick(source.targets), 8],
  ['$recursiveRef', 'reference', 2019, () => '#'],
  ['$dynamicRef', 'reference', 2020, source => source.pick(source.targets)],
  // Core, section 10: applicators, with their predecessors in earlier drafts.
  ...LOGIC.map((name): Keyword => [name, 'logic', 4, subschemas, 5]),
  ['not', 'logic', 4, subschema, 3],
  ...['if', 'then', 'else'].map((name): Keyword => [name, 'logic', 7, subschema]),
  ['dependentSchemas', 'object', 2019, byName],
  ['dependencies', 'object', 4, (source, sub) => source.map(NAMES, () => source.pick([names, subschema])(source, sub))],
  ['prefixItems', 'array', 2020, subschemas, 5],
  ['items', 'array', 4, (source, sub) => (source.draft < 2020 && source.chance(0.6) ? source.list(sub) : sub()), 6],
  ['additionalItems', 'array', 4, subschemaOrBoolean, 3],
  ['contains', 'array', 6, subschema],
  ['properties', 'object', 4, byName, 8],
  ['patternProperties', 'object', 4, (source, sub) => source.map(PATTERNS, sub), 2],
  ['additionalProperties', 'object', 4, subschemaOrBoolean, 4],
  ['propertyNames', 'object', 6, subschema],
  // Core, section 11: unevaluated locations.
  ['unevaluatedItems', 'array', 2019, subschemaOrBoolean, 3],
  ['unevaluatedProperties', 'object', 2019, subschemaOrBoolean, 3],
  // Validation, section 6: assertions.
  ['type', 'any', 4, source => (source.chance(0.4) ? source.pick(TYPES) : source.subset(TYPES)), 2],
  ['enum', 'any', 4, source => source.subset(VALUES), 2],
  ['const', 'any', 6, instance],
  ['multipleOf', 'number', 4, source => source.pick([0.1, 0.3, 1, 2, 3, 6]), 2],
  ...['maximum', 'minimum'].map((name): Keyword => [name, 'number', 4, bound]),
  ...['exclusiveMaximum', 'exclusiveMinimum'].map((name): Keyword => [name, 'number', 4, exclusiveBound]),
  ...['maxLength', 'minLength'].map((name): Keyword => [name, 'string', 4, count]),
  ['pattern', 'string', 4, source => source.pick(PATTERNS)],
  ...['maxItems', 'minItems'].map((name): Keyword => [name, 'array', 4, count]),
  ['uniqueItems', 'array', 4, flag],
  ...['maxContains', 'minContains'].map((name): Keyword => [name, 'array', 2019, count, 2]),
  ...['maxProperties', 'minProperties'].map((name): Keyword => [name, 'object', 4, count]),
  ['required', 'object', 4, names, 5],
  ['dependentRequired', 'object', 2019, (source, sub) => source.map(NAMES, () => names(source, sub)), 2],
  // Validation, sections 7 to 9: annotations.
  ['format', 'string', 4, source => source.pick(['date', 'email'])],
  ['contentEncoding', 'annotation', 7, () => 'base64'],
  ['contentMediaType', 'annotation', 7, () => 'application/json'],
  ['contentSchema', 'annotation', 2019, subschema],
  ...['title', 'description', '$comment'].map((name): Keyword => [name, 'annotation', 4, source => source.pick(NAMES)]),
  ['default', 'annotation', 4, instance, 16],
  ...['deprecated', 'readOnly', 'writeOnly'].map((name): Keyword => [name, 'annotation', 7, flag]),
  ['examples', 'annotation', 6, source => source.subset(VALUES)],
  // Kafka Connect's extension keyword.
  ['connect.type', 'annotation', 4, source => source.pick(['bytes', 'bytes', 'int32']), 8]
]
const WEIGHTED = KEYWORDS.flatMap(keyword => Array.from({ length: keyword[4] ?? 1 }, () => keyword))
const TOPICS = [...TYPES, 'object', 'object', 'object', 'array', 'array', 'string', 'logic', 'logic', 'any', 'any']

/** The random choices for one pair. */
class PairSource {
  draft = 7
  /** The URIs that a reference may use. */
  readonly targets = ['#']
  /** Every generated schema object with its topic: the candidates for a mutation. */
  readonly #generated: (readonly [schema: Keywords, topic: string])[] = []
  #state: number

  constructor(seed: string) {
    this.#state = hash('sha256', seed, 'buffer').readUInt32BE()
  }

  chance(probability: number): boolean {
    return this.#random() < probability
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)] as T
  }

  list<T>(item: () => T): T[] {
    return Array.from({ length: this.pick([1, 1, 2, 2, 3]) }, item)
  }

  subset<T>(items: readonly T[]): T[] {
    return [...new Set(this.list(() => this.pick(items)))]
  }

  map(keys: readonly string[], value: () => unknown): Keywords {
    return Object.fromEntries(this.subset(keys).map(key => [key, value()]))
  }

  pair(): SchemaPair {
    const [draft, uri] = this.pick(DIALECTS)
    this.draft = draft
    const depth = this.pick([1, 1, 1, 2, 2, 3])
    const topic = this.pick(TOPICS)
    const references = this.chance(0.04) ? { [EXTERNAL]: this.#object(1) } : null
    if (references !== null) this.targets.push(EXTERNAL, EXTERNAL)
    const definitions = this.chance(0.12) ? this.#definitions() : {}
    const snapshot = (root: Keywords, $schema?: string): SchemaDocument =>
      JSON.parse(JSON.stringify({ schema: { $schema, ...root, ...definitions }, ...(references && { references }) }))
    let root = this.#object(depth, topic)
    const first = snapshot(root, uri)
    if (this.chance(0.2)) root = this.#object(depth, this.chance(0.7) ? topic : this.pick(TOPICS))
    else {
      const isUnchanged = (): boolean => JSON.stringify(snapshot(root, uri)) === JSON.stringify(first)
      do this.#mutate(...(this.chance(0.3) ? ([root, topic] as const) : this.pick(this.#generated)))
      while (this.chance(isUnchanged() ? 0.98 : 0.25))
    }
    const secondUri = this.chance(0.04) ? this.pick(DIALECTS)[1] : uri
    const second = this.chance(0.01) ? { schema: this.chance(0.5) } : snapshot(root, secondUri)
    return this.chance(0.5) ? { writer: first, reader: second } : { writer: second, reader: first }
  }

  /** Two definitions that may refer to each other, by JSON pointer, anchor or id. */
  #definitions(): Keywords {
    const keyword = this.draft >= 2019 ? '$defs' : 'definitions'
    const id = this.draft === 4 ? 'id' : '$id'
    const anchor = this.draft === 2020 && this.chance(0.5) ? '$dynamicAnchor' : '$anchor'
    this.targets.push(`#/${keyword}/x`, `#/${keyword}/x`, `#/${keyword}/y`, '#y')
    const y = Object.assign(this.#object(1), this.draft >= 2019 ? { [anchor]: 'y' } : { [id]: '#y' })
    const root = this.draft === 2019 && this.chance(0.3) ? { $recursiveAnchor: true } : {}
    return { ...root, [keyword]: { x: this.#object(2), y } }
  }

  #schema(depth: number): Schema {
    if (this.chance(0.1)) return this.draft === 4 ? {} : this.pick([true, false, false, {}])
    if (this.chance(this.targets.length > 1 ? 0.4 : 0.04)) return this.#object(0, 'reference')
    return this.#object(depth, this.pick(depth > 0 ? TOPICS : [...TYPES, 'string', 'number', 'integer', 'any']))
  }

  #object(depth: number, topic = this.pick(TOPICS)): Keywords {
    const isType = TYPES.includes(topic)
    const schema: Keywords = isType && this.chance(0.9) ? { type: topic } : {}
    const counts = topic === 'object' || topic === 'array' ? [1, 2, 3, 4] : [1, 1, 1, 2]
    const keywords = depth > 0 ? this.pick(counts) : Number(!isType || this.chance(0.15))
    for (let added = 0; added < keywords; added++) this.#addKeyword(schema, topic, depth)
    if (this.chance(0.15)) this.#addKeyword(schema, 'annotation', 0)
    if (depth > 0 && this.chance(0.1)) this.#addKeyword(schema, this.pick([...TOPICS, 'reference']), depth)
    this.#generated.push([schema, topic])
    return schema
  }

  #addKeyword(schema: Keywords, topic: string, depth: number): void {
    // A keyword of a later draft is legal: it counts as an unknown keyword.
    const draft = this.chance(0.1) ? 2020 : this.draft
    const wanted = topic === 'integer' ? 'number' : topic
    const candidates = WEIGHTED.filter(keyword => keyword[1] === wanted && keyword[2] <= draft)
    if (candidates.length === 0) return
    const [name, , , value] = this.pick(candidates)
    schema[name] = value(this, () => this.#schema(depth - 1))
    if (name === 'properties' && this.chance(0.3)) this.#requireProperties(schema)
    if (this.draft === 4 && name.startsWith('exclusive')) schema[name.replace('exclusiveM', 'm')] ??= 0
  }

  /** Typical record schemas require their properties and give some of them a default. */
  #requireProperties(schema: Keywords): void {
    const properties = schema['properties'] as Record<string, Schema>
    schema['required'] = Object.keys(properties)
    for (const property of Object.values(properties)) {
      if (typeof property === 'object' && this.chance(0.4)) property['default'] = this.pick(VALUES)
    }
  }

  #mutate(schema: Keywords, topic: string): void {
    const present = KEYWORDS.filter(([name]) => schema[name] !== undefined)
    if (present.length === 0 || this.chance(0.25)) {
      this.#addKeyword(schema, this.chance(0.8) ? topic : this.pick([...TOPICS, 'annotation']), 1)
    } else if (this.chance(0.1)) {
      const inner = Object.fromEntries(present.map(([name]) => [name, schema[name]]))
      for (const [name] of present) schema[name] = undefined
      schema[this.pick(LOGIC)] = this.chance(0.4) ? [inner] : [inner, this.#schema(0)]
      this.#generated.push([inner, topic])
    } else {
      const others = present.filter(([name]) => name !== 'type')
      this.#mutateKeyword(schema, this.pick(others.length > 0 && this.chance(0.6) ? others : present))
    }
  }

  #mutateKeyword(schema: Keywords, [name, , , generate]: Keyword): void {
    const value = schema[name]
    const another = (): unknown => generate(this, () => this.#schema(0))
    schema[name] = undefined
    if (this.chance(0.15)) return
    if (this.chance(0.02)) {
      // Usually invalid for the draft, like a schema that another registry stored without validation.
      schema[name] = this.pick([...VALUES, { a: 'b' }, []])
    } else if (LOGIC.includes(name) && this.chance(0.4)) schema[this.pick(LOGIC)] = value
    else if (Array.isArray(value) && this.chance(0.8)) {
      const added = this.chance(0.15) ? structuredClone(value[0]) : [another()].flat()[0]
      const longer = [...new Set([...value, added])]
      schema[name] = value.length > 1 ? this.pick([longer, value.slice(0, -1), value.toReversed()]) : longer
    } else if (/^(properties|patternProperties|dependen)/.test(name) && this.chance(0.8)) {
      schema[name] = { ...(value as Keywords), ...(another() as Keywords) }
    } else schema[name] = value === 'integer' && this.chance(0.5) ? 'number' : another()
  }

  /** A linear congruential generator, so that the pairs do not depend on a library's version. */
  #random(): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0
    return this.#state / 2 ** 32
  }
}

export function generatePair(seed: number, index: number): SchemaPair {
  return new PairSource(`${seed}:${index}`).pair()
}
