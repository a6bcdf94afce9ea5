// A JSON Schema as nodes that can be compared. What a schema says about strings, numbers, objects and arrays are nodes
// of their own; one that says several such things is all of them at once.
import type { Json, JsonObject } from '../json-text.ts'

export type JsonNode =
  | { readonly kind: 'anything' | 'nothing' | 'boolean' | 'null' | 'conditional' }
  | { readonly kind: 'string'; readonly keywords: JsonObject }
  | { readonly kind: 'number'; readonly keywords: JsonObject; readonly isInteger: boolean }
  | { readonly kind: 'values'; readonly isConst: boolean; readonly values: readonly Json[] }
  | { readonly kind: 'not'; readonly inner: Lazy }
  | Combined
  | JsonObjectNode
  | JsonArrayNode

/** Built when it is looked at: schemas may contain themselves. */
export type Lazy = () => JsonNode

export interface Combined {
  readonly kind: 'combined'
  readonly how: 'allOf' | 'anyOf' | 'oneOf'
  /** Each once. */
  readonly parts: readonly Lazy[]
  /** Written with one part: what is written twice is not, as `oneOf` with the same schema twice takes nothing. */
  readonly isSingle: boolean
}

/** What may be beside the named ones: everything, nothing, or what a schema allows. */
export type Rest = 'open' | 'closed' | Lazy

export interface JsonObjectNode {
  readonly kind: 'object'
  readonly keywords: JsonObject
  readonly properties: ReadonlyMap<string, Lazy>
  /** Names of properties that have a default. */
  readonly withDefault: ReadonlySet<string>
  readonly required: ReadonlySet<string>
  readonly patterns: readonly { readonly matches: (name: string) => boolean; readonly schema: Lazy }[]
  readonly additional: Rest
  /** Null when the schema does not say. */
  readonly unevaluated: Rest | null
  readonly dependentNames: ReadonlyMap<string, ReadonlySet<string>>
  readonly dependentSchemas: ReadonlyMap<string, Lazy>
}

export interface JsonArrayNode {
  readonly kind: 'array'
  readonly keywords: JsonObject
  /** For every item; null when the schema does not say, or speaks of single ones. */
  readonly all: Lazy | null
  /** For the first items, one by one. */
  readonly first: readonly Lazy[]
  readonly additional: Rest
  readonly unevaluated: Rest | null
}
