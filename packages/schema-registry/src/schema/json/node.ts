// A JSON Schema as nodes that can be compared. The constraints on strings, numbers, objects and arrays are separate
// nodes; a schema with several kinds of constraints is the conjunction of them.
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

/** A node that is built on first use, because schemas may be recursive. */
export type Lazy = () => JsonNode

export interface Combined {
  readonly kind: 'combined'
  readonly how: 'allOf' | 'anyOf' | 'oneOf'
  /** The subschemas, without duplicates. */
  readonly parts: readonly Lazy[]
  /** The source has exactly one part. A repeated part is not single: `oneOf` with a duplicate accepts nothing. */
  readonly isSingle: boolean
}

/** The undeclared members that are allowed: all, none, or those that match a schema. */
export type Rest = 'open' | 'closed' | Lazy

export interface JsonObjectNode {
  readonly kind: 'object'
  readonly keywords: JsonObject
  readonly properties: ReadonlyMap<string, Lazy>
  /** Names of properties that have a default. */
  readonly withDefault: ReadonlySet<string>
  readonly required: ReadonlySet<string>
  readonly patterns: readonly { readonly source: string; readonly schema: Lazy }[]
  readonly additional: Rest
  /** Null if the keyword is absent. */
  readonly unevaluated: Rest | null
  readonly dependentNames: ReadonlyMap<string, ReadonlySet<string>>
  readonly dependentSchemas: ReadonlyMap<string, Lazy>
}

export interface JsonArrayNode {
  readonly kind: 'array'
  readonly keywords: JsonObject
  /** The schema of every item; null if it is absent or the array is a tuple. */
  readonly all: Lazy | null
  /** The schemas of the tuple positions. */
  readonly first: readonly Lazy[]
  readonly additional: Rest
  readonly unevaluated: Rest | null
}
