// Generates pairs of similar Avro schemas: a writer schema and a reader schema.
import * as fc from 'fast-check'

type Side = 'reader' | 'writer'
type Json = unknown

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string']
const SYMBOLS = ['RED', 'GREEN', 'BLUE']

/** A node of both schemas at once. */
type Plan =
  | { readonly kind: 'same'; readonly type: string }
  | { readonly kind: 'other'; readonly reader: string; readonly writer: string }
  | { readonly kind: 'array' | 'map'; readonly inner: Plan }
  | { readonly kind: 'record'; readonly naming: Naming; readonly fields: readonly FieldPlan[] }
  | {
      readonly kind: 'enum'
      readonly naming: Naming
      readonly symbols: Paired<readonly string[]>
      readonly hasDefault: boolean
    }
  | { readonly kind: 'fixed'; readonly naming: Naming; readonly size: Paired<number> }
  | { readonly kind: 'union'; readonly branches: readonly { readonly plan: Plan; readonly presence: Presence }[] }
  | { readonly kind: 'self' }

type Presence = 'both' | Side
type Naming = 'same' | 'renamed' | 'aliased'
type Paired<T> = Readonly<Record<Side, T>>

interface FieldPlan {
  readonly plan: Plan
  readonly presence: Presence
  readonly hasDefault: boolean
  readonly naming: Naming
}

const presence = fc.constantFrom<Presence>('both', 'both', 'both', 'both', 'reader', 'writer')
const naming = fc.constantFrom<Naming>('same', 'same', 'same', 'same', 'same', 'renamed', 'aliased')
const primitive = fc.constantFrom(...PRIMITIVES)
const symbols = fc.subarray(SYMBOLS, { minLength: 1 })

const { plan } = fc.letrec<{ plan: Plan; record: Plan }>(tie => ({
  plan: fc.oneof(
    { maxDepth: 4, depthIdentifier: 'avro' },
    { weight: 4, arbitrary: fc.record({ kind: fc.constant('same' as const), type: primitive }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('other' as const), reader: primitive, writer: primitive }) },
    {
      weight: 1,
      arbitrary: fc.record({ kind: fc.constantFrom('array' as const, 'map' as const), inner: tie('plan') })
    },
    { weight: 2, arbitrary: tie('record') },
    { weight: 1, arbitrary: enumPlan() },
    { weight: 1, arbitrary: fixedPlan() },
    {
      weight: 2,
      arbitrary: fc.record({
        kind: fc.constant('union' as const),
        branches: fc.array(fc.record({ plan: tie('plan'), presence }), { minLength: 1, maxLength: 4 })
      })
    },
    { weight: 1, arbitrary: fc.constant<Plan>({ kind: 'self' }) }
  ),
  record: fc.record({
    kind: fc.constant('record' as const),
    naming,
    fields: fc.array(fc.record({ plan: tie('plan'), presence, hasDefault: fc.boolean(), naming }), { maxLength: 4 })
  })
}))

function enumPlan(): fc.Arbitrary<Plan> {
  return fc.record({
    kind: fc.constant('enum' as const),
    naming,
    symbols: fc.record({ reader: symbols, writer: symbols }),
    hasDefault: fc.boolean()
  })
}

function fixedPlan(): fc.Arbitrary<Plan> {
  const size = fc.constantFrom(4, 4, 4, 8)
  return fc.record({ kind: fc.constant('fixed' as const), naming, size: fc.record({ reader: size, writer: size }) })
}

export interface AvroPair {
  readonly reader: string
  readonly writer: string
}

export const avroPair: fc.Arbitrary<AvroPair> = plan.map(root => ({
  reader: JSON.stringify(new Builder('reader').build(root, '/', null)),
  writer: JSON.stringify(new Builder('writer').build(root, '/', null))
}))

/** A name derives from the position in the plan, so that corresponding types have the same name in both schemas. */
class Builder {
  readonly #side: Side

  constructor(side: Side) {
    this.#side = side
  }

  build(node: Plan, place: string, self: string | null): Json {
    switch (node.kind) {
      case 'same':
        return node.type
      case 'other':
        return node[this.#side]
      case 'array':
        return { type: 'array', items: this.build(node.inner, `${place}0`, self) }
      case 'map':
        return { type: 'map', values: this.build(node.inner, `${place}0`, self) }
      case 'self':
        return self === null ? 'string' : { type: 'array', items: self }
      case 'enum': {
        const listed = node.symbols[this.#side]
        return {
          type: 'enum',
          ...this.#named(node.naming, place),
          symbols: listed,
          ...(node.hasDefault ? { default: listed[0] } : {})
        }
      }
      case 'fixed':
        return { type: 'fixed', ...this.#named(node.naming, place), size: node.size[this.#side] }
      case 'record':
        return this.#record(node, place)
      case 'union':
        return this.#union(node, place, self)
    }
  }

  #record(node: Plan & { kind: 'record' }, place: string): Json {
    const named = this.#named(node.naming, place)
    const fields = node.fields.flatMap((field, index) => {
      if (field.presence !== 'both' && field.presence !== this.#side) return []
      const type = this.build(field.plan, `${place}${index}`, named.name)
      const fallback = field.hasDefault ? zeroOf(type) : undefined
      const isOther = this.#side === 'reader' && field.naming !== 'same'
      return [
        {
          name: isOther ? `new${index}` : `f${index}`,
          type,
          ...(isOther && field.naming === 'aliased' ? { aliases: [`f${index}`] } : {}),
          ...(fallback === undefined ? {} : { default: fallback })
        }
      ]
    })
    return { type: 'record', ...named, fields }
  }

  #named(kind: Naming, place: string): { readonly name: string; readonly aliases?: readonly string[] } {
    const name = `T${place.replaceAll('/', '_')}`
    if (kind === 'same' || this.#side === 'writer') return { name }
    return kind === 'renamed' ? { name: `New${name}` } : { name: `New${name}`, aliases: [name] }
  }

  #union(node: Plan & { kind: 'union' }, place: string, self: string | null): Json {
    const branches = new Map<string, Json>()
    for (const [index, branch] of node.branches.entries()) {
      if (branch.presence !== 'both' && branch.presence !== this.#side) continue
      const built = this.build(branch.plan, `${place}${index}`, self)
      if (Array.isArray(built)) continue
      const key = branchKey(built)
      if (!branches.has(key)) branches.set(key, built)
    }
    return branches.size === 0 ? 'null' : [...branches.values()]
  }
}

function branchKey(type: Json): string {
  if (typeof type === 'string') return type
  const { type: kind, name } = type as { type: string; name?: string }
  return name ?? kind
}

/** Undefined where a value would have to contain itself. */
function zeroOf(type: Json): Json {
  if (Array.isArray(type)) return zeroOf(type[0])
  const node: { readonly type: string; readonly [key: string]: Json } =
    typeof type === 'string' ? { type } : (type as { type: string })
  switch (node.type) {
    case 'null':
      return null
    case 'boolean':
      return false
    case 'int':
    case 'long':
    case 'float':
    case 'double':
      return 0
    case 'bytes':
    case 'string':
      return ''
    case 'array':
      return []
    case 'map':
      return {}
    case 'enum':
      return (node['symbols'] as string[])[0]
    case 'fixed':
      return '\0'.repeat(node['size'] as number)
    case 'record': {
      const fields = node['fields'] as { name: string; type: Json }[]
      return Object.fromEntries(fields.map(field => [field.name, zeroOf(field.type)]))
    }
    default:
      return undefined
  }
}
