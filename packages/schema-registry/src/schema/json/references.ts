// Resolves `$ref` in the same schema, a registered reference or a meta-schema. Nothing is fetched.
import { isArray, isObject, type Json, type JsonObject, member } from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import { type Draft, draftOf, idKeyword, metaSchemaAt } from './meta-schemas.ts'

/** Schemas without an id get one, so that relative references have something to be relative to. */
const NO_ID = 'registry:/'
/** Keywords whose values are instances, in which `$ref` and `$id` mean nothing. */
const DATA = new Set(['enum', 'const', 'default', 'examples'])
/** Keywords whose values map names to schemas; those names are not keywords. */
const MAPS = new Set(['properties', 'patternProperties', 'definitions', '$defs', 'dependencies', 'dependentSchemas'])
const REFERENCES = ['$ref', '$dynamicRef', '$recursiveRef']
/** The longest chain of `$ref` and `allOf` that apply to the same value. */
const CHAIN_MAX = 100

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

  constructor(schema: Json, registered: ReadonlyMap<string, Json>) {
    const draft = draftOf(schema)
    this.root = this.#addDocument(schema, NO_ID, draft)
    this.#referrers = [...this.#scopedSchemas].flatMap(([json, scoped]) => (referenceOf(json) === null ? [] : [scoped]))
    for (const [name, json] of registered) {
      const scoped = this.#addDocument(json, resolve(withoutFragment(name), NO_ID), draft)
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

  /** Throws SchemaInvalid. */
  find(reference: string, { base }: ScopedSchema): ScopedSchema {
    const fragment = fragmentOf(reference)
    const target = withoutFragment(reference)
    const uri = target === '' ? base : resolve(target, base)
    const resource = this.#resources.get(uri) ?? this.#resources.get(target) ?? this.#meta(uri)
    if (resource === undefined) {
      throw new SchemaInvalid(
        `$ref "${reference}" is neither in this schema nor among its references; remote schemas are not fetched`
      )
    }
    if (fragment === '') return resource
    const found = fragment.startsWith('/') ? this.#pointer(resource, fragment) : this.anchor(resource.base, fragment)
    if (found === undefined) throw new SchemaInvalid(`$ref "${reference}": there is no #${fragment}`)
    return found
  }

  /** An empty name stands for the resource itself. */
  anchor(base: string, name: string): ScopedSchema | undefined {
    return name === '' ? this.#resources.get(base) : this.#anchors.get(`${base}#${name}`)
  }

  /** Throws SchemaInvalid for an unresolved reference, or for a cycle that never descends into the value. */
  check(): void {
    const finite = new Set<JsonObject>()
    const follow = (scoped: ScopedSchema, length: number): void => {
      const { schema } = scoped
      if (!isObject(schema) || finite.has(schema)) return
      const reference = referenceOf(schema)
      if (length > CHAIN_MAX && reference !== null) {
        throw new SchemaInvalid(`$ref "${reference}" is circular, or passes through more than ${CHAIN_MAX} schemas`)
      }
      const target = reference === null ? null : this.find(reference, scoped)
      if (target !== null && reference === schema['$ref']) follow(target, length + 1)
      const parts = reference !== null && scoped.draft <= 7 ? undefined : member(schema, 'allOf')
      if (isArray(parts)) for (const part of parts) follow(this.scopedSchemaOf(part, scoped), length + 1)
      finite.add(schema)
    }
    for (const scoped of this.#referrers) follow(scoped, 0)
  }

  #meta(uri: string): ScopedSchema | undefined {
    const schema = metaSchemaAt(uri)
    return schema === undefined ? undefined : this.#addDocument(schema, uri, draftOf(schema))
  }

  #pointer(resource: ScopedSchema, pointer: string): ScopedSchema | undefined {
    let scoped = resource
    for (const token of pointer.slice(1).split('/')) {
      const key = token.replaceAll('~1', '/').replaceAll('~0', '~')
      const { schema } = scoped
      const next = isArray(schema) ? schema[Number(key)] : isObject(schema) ? member(schema, key) : undefined
      if (next === undefined) return undefined
      scoped = this.scopedSchemaOf(next, scoped)
    }
    return scoped
  }

  #addDocument(schema: Json, uri: string, draft: Draft): ScopedSchema {
    const outer = { schema, draft: draftOf(schema, draft), base: uri }
    this.#index(schema, outer)
    const scoped = this.scopedSchemaOf(schema, outer)
    if (!this.#resources.has(uri)) this.#resources.set(uri, scoped)
    return scoped
  }

  #index(schema: Json, outer: ScopedSchema): void {
    if (isArray(schema)) for (const item of schema) this.#index(item, outer)
    if (!isObject(schema) || this.#scopedSchemas.has(schema)) return
    const id = member(schema, idKeyword(outer.draft))
    // Up to draft 7, `$ref` hides its siblings. A document still keeps its id.
    const isHidden = outer.draft <= 7 && typeof schema['$ref'] === 'string' && schema !== outer.schema
    const own = typeof id === 'string' && !isHidden ? id : ''
    const isResource = withoutFragment(own) !== ''
    const base = isResource ? resolve(withoutFragment(own), outer.base) : outer.base
    const scoped = { schema, base, draft: isResource ? draftOf(schema, outer.draft) : outer.draft }
    this.#scopedSchemas.set(schema, scoped)
    if (isResource && !this.#resources.has(base)) this.#resources.set(base, scoped)
    for (const name of [fragmentOf(own), schema['$anchor'], schema['$dynamicAnchor']]) {
      if (typeof name === 'string' && name !== '') this.#anchors.set(`${base}#${name}`, scoped)
    }
    for (const [key, value] of Object.entries(schema)) {
      if (!DATA.has(key)) this.#index(MAPS.has(key) && isObject(value) ? Object.values(value) : value, scoped)
    }
  }
}

export function referenceOf(schema: JsonObject): string | null {
  return REFERENCES.map(key => schema[key]).find(value => typeof value === 'string') ?? null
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
  const mark = uri.indexOf('#')
  return mark === -1 ? uri : uri.slice(0, mark)
}
