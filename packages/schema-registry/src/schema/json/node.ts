// A JSON Schema as nodes that can be compared. The constraints on strings, numbers, objects and arrays are separate
// nodes; a schema with several kinds of constraints is the conjunction of them.
import type { Json, JsonObject } from '../json-text.ts'

export type JsonNode =
  | { readonly kind: 'anything' | 'nothing' | 'boolean' | 'null' | 'conditional' }
  | { readonly kind: 'string'; readonly keywords: JsonObject }
  | { readonly kind: 'number'; readonly keywords: JsonObject; readonly isInteger: boolean }
  | { readonly kind: 'values'; readonly isConst: boolean; readonly values: readonly Json[] }
  | { readonly kind: 'not'; readonly inner: LazyNode }
  | CombinedNode
  | JsonObjectNode
  | JsonArrayNode

/** A node that is built on first use, because schemas may be recursive. */
export type LazyNode = () => JsonNode

export interface CombinedNode {
  readonly kind: 'combined'
  readonly combinator: 'allOf' | 'anyOf' | 'oneOf'
  /** The subschemas, without duplicates. */
  readonly parts: readonly LazyNode[]
  /** Whether there was exactly one subschema before deduplication. A `oneOf` of two duplicates accepts nothing. */
  readonly isSingle: boolean
}

/** The undeclared members that are allowed: all, none, or those that match a schema. */
export type ContentModel = 'open' | 'closed' | LazyNode

export interface JsonObjectNode {
  readonly kind: 'object'
  readonly keywords: JsonObject
  readonly properties: ReadonlyMap<string, LazyNode>
  /** Names of properties that have a default. */
  readonly withDefault: ReadonlySet<string>
  readonly required: ReadonlySet<string>
  readonly patterns: readonly { readonly source: string; readonly schema: LazyNode }[]
  readonly additional: ContentModel
  /** What `unevaluatedProperties` allows, or null if that keyword is absent. */
  readonly unevaluated: ContentModel | null
  readonly dependentNames: ReadonlyMap<string, ReadonlySet<string>>
  readonly dependentSchemas: ReadonlyMap<string, LazyNode>
}

export interface JsonArrayNode {
  readonly kind: 'array'
  readonly keywords: JsonObject
  /** The schema of every item; null if it is absent or the array is a tuple. */
  readonly itemSchema: LazyNode | null
  /** The schemas of the tuple positions. */
  readonly prefixItems: readonly LazyNode[]
  readonly additional: ContentModel
  readonly unevaluated: ContentModel | null
}
