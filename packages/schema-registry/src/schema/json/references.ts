// Resolves `$ref` in the same schema, a registered reference or a meta-schema. Nothing is fetched.
import { isArray, isObject, type Json, type JsonObject, member } from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import { type Draft, draftOf, idKeyword, metaSchemaAt } from './meta-schemas.ts'

/** The base URI against which relative references resolve in a schema without `$id`. */
const DEFAULT_BASE_URI = 'registry:/'
/** Keywords whose values are data rather than schemas, so `$ref` and `$id` have no meaning in them. */
const DATA_KEYWORDS = new Set(['enum', 'const', 'default', 'examples'])
/** Keywords whose values map names to schemas; those names are not keywords. */
const SCHEMA_MAP_KEYWORDS = new Set([
  'properties',
  'patternProperties',
  'definitions',
  '$defs',
  'dependencies',
  'dependentSchemas'
])
const REFERENCE_KEYWORDS = ['$ref', '$dynamicRef', '$recursiveRef']
/** The longest chain of `$ref` and `allOf` that apply to the same value. */
export const CHAIN_MAX = 100

export interface ScopedSchema {
  readonly schema: Json
  readonly draft: Draft
  /** The base URI for references in this schema, after its own `$id` is applied. */
  readonly base: string
}

export class References {
  readonly root: ScopedSchema
  /** Schemas by their id, and registered schemas by their reference name. */
  readonly #resources = new Map<string, ScopedSchema>()
  readonly #anchors = new Map<string, ScopedSchema>()
  readonly #scopedSchemas = new Map<JsonObject, ScopedSchema>()
  /** Subschemas of the root document that have a reference. */
  readonly #referrers: readonly ScopedSchema[]

  constructor(schema: Json, referencedSchemas: ReadonlyMap<string, Json>) {
    const draft = draftOf(schema)
    this.root = this.#addDocument(schema, DEFAULT_BASE_URI, draft)
    this.#referrers = [...this.#scopedSchemas].flatMap(([json, scoped]) => (referenceOf(json) === null ? [] : [scoped]))
    for (const [name, json] of referencedSchemas) {
      const scoped = this.#addDocument(json, resolve(withoutFragment(name), DEFAULT_BASE_URI), draft)
      for (const uri of [withoutFragment(name), resolve(withoutFragment(name), this.root.base)]) {
        if (!this.#resources.has(uri)) this.#resources.set(uri, scoped)
      }
    }
  }

  /** The subschemas of all documents. */
  get subschemas(): Iterable<JsonObject> {
    return this.#scopedSchemas.keys()
  }

  /** A subschema with its draft and base URI, which default to those of its parent. */
  scopedSchemaOf(schema: Json, { draft, base }: ScopedSchema): ScopedSchema {
    return (isObject(schema) ? this.#scopedSchemas.get(schema) : undefined) ?? { schema, draft, base }
  }

  /** Resolves a reference against a schema's base URI. Throws SchemaInvalid if the target does not exist. */
  find(reference: string, { base }: ScopedSchema): ScopedSchema {
    const fragment = fragmentOf(reference)
    const target = withoutFragment(reference)
    const uri = target === '' ? base : resolve(target, base)
    const resource = this.#resources.get(uri) ?? this.#resources.get(target) ?? this.#loadMetaSchema(uri)
    if (resource === undefined) {
      throw new SchemaInvalid(
        `$ref "${reference}" is neither in this schema nor among its references; remote schemas are not fetched`
      )
    }
    if (fragment === '') return resource
    const subschema = fragment.startsWith('/')
      ? this.#resolvePointer(resource, fragment)
      : this.anchor(resource.base, fragment)
    if (subschema === undefined) throw new SchemaInvalid(`$ref "${reference}": there is no #${fragment}`)
    return subschema
  }

  /** Looks up an anchor in the resource at `base`. An empty name returns the resource's root schema. */
  anchor(base: string, name: string): ScopedSchema | undefined {
    return name === '' ? this.#resources.get(base) : this.#anchors.get(`${base}#${name}`)
  }

  /** Throws SchemaInvalid for an unresolved reference, or for a `$ref` cycle that would make validation loop. */
  check(): void {
    const acyclicSchemas = new Set<JsonObject>()
    const followRefs = (scoped: ScopedSchema, length: number): void => {
      const { schema } = scoped
      if (!isObject(schema) || acyclicSchemas.has(schema)) return
      const reference = referenceOf(schema)
      if (length > CHAIN_MAX && reference !== null) {
        throw new SchemaInvalid(`$ref "${reference}" is circular, or passes through more than ${CHAIN_MAX} schemas`)
      }
      const target = reference === null ? null : this.find(reference, scoped)
      if (target !== null && reference === schema['$ref']) followRefs(target, length + 1)
      const parts = reference !== null && scoped.draft <= 7 ? undefined : member(schema, 'allOf')
      if (isArray(parts)) for (const part of parts) followRefs(this.scopedSchemaOf(part, scoped), length + 1)
      acyclicSchemas.add(schema)
    }
    for (const scopedSchema of this.#referrers) followRefs(scopedSchema, 0)
  }

  #loadMetaSchema(uri: string): ScopedSchema | undefined {
    const schema = metaSchemaAt(uri)
    return schema === undefined ? undefined : this.#addDocument(schema, uri, draftOf(schema))
  }

  #resolvePointer(resource: ScopedSchema, pointer: string): ScopedSchema | undefined {
    let scopedSchema = resource
    for (const token of pointer.slice(1).split('/')) {
      const key = token.replaceAll('~1', '/').replaceAll('~0', '~')
      const { schema } = scopedSchema
      const next = isArray(schema) ? schema[Number(key)] : isObject(schema) ? member(schema, key) : undefined
      if (next === undefined) return undefined
      scopedSchema = this.scopedSchemaOf(next, scopedSchema)
    }
    return scopedSchema
  }

  #addDocument(schema: Json, uri: string, draft: Draft): ScopedSchema {
    const parent = { schema, draft: draftOf(schema, draft), base: uri }
    this.#index(schema, parent)
    const scopedSchema = this.scopedSchemaOf(schema, parent)
    if (!this.#resources.has(uri)) this.#resources.set(uri, scopedSchema)
    return scopedSchema
  }

  #index(schema: Json, parent: ScopedSchema): void {
    if (isArray(schema)) for (const item of schema) this.#index(item, parent)
    if (!isObject(schema) || this.#scopedSchemas.has(schema)) return
    const id = member(schema, idKeyword(parent.draft))
    // Up to draft 7, the keywords next to `$ref` are ignored, except for the id of a document's root.
    const isIdIgnored = parent.draft <= 7 && typeof schema['$ref'] === 'string' && schema !== parent.schema
    const declaredId = typeof id === 'string' && !isIdIgnored ? id : ''
    const isResource = withoutFragment(declaredId) !== ''
    const base = isResource ? resolve(withoutFragment(declaredId), parent.base) : parent.base
    const scoped = { schema, base, draft: isResource ? draftOf(schema, parent.draft) : parent.draft }
    this.#scopedSchemas.set(schema, scoped)
    if (isResource && !this.#resources.has(base)) this.#resources.set(base, scoped)
    for (const name of [fragmentOf(declaredId), schema['$anchor'], schema['$dynamicAnchor']]) {
      if (typeof name === 'string' && name !== '') this.#anchors.set(`${base}#${name}`, scoped)
    }
    for (const [key, value] of Object.entries(schema)) {
      if (!DATA_KEYWORDS.has(key))
        this.#index(SCHEMA_MAP_KEYWORDS.has(key) && isObject(value) ? Object.values(value) : value, scoped)
    }
  }
}

export function referenceOf(schema: JsonObject): string | null {
  return REFERENCE_KEYWORDS.map(key => schema[key]).find(value => typeof value === 'string') ?? null
}

export function fragmentOf(uri: string): string {
  const fragment = uri.slice(withoutFragment(uri).length + 1)
  try {
    return decodeURIComponent(fragment)
  } catch {
    return fragment
  }
}

function resolve(uri: string, base: string): string {
  return URL.parse(uri, base)?.href ?? uri
}

function withoutFragment(uri: string): string {
  const hashIndex = uri.indexOf('#')
  return hashIndex === -1 ? uri : uri.slice(0, hashIndex)
}
