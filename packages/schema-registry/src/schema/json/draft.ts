// The JSON Schema drafts and the differences between them.
import { isObject, type Json, member } from '../json-text.ts'

export type Draft = 4 | 6 | 7 | 2019 | 2020

const DRAFTS: Readonly<Record<string, Draft>> = {
  'json-schema.org/draft-04/schema': 4,
  'json-schema.org/schema': 4,
  'json-schema.org/draft-06/schema': 6,
  'json-schema.org/draft-07/schema': 7,
  'json-schema.org/draft/2019-09/schema': 2019,
  'json-schema.org/draft/2020-12/schema': 2020
}

/** The draft for a schema without `$schema` or with a custom meta-schema. */
const DEFAULT_DRAFT: Draft = 7

export function draftOf(schema: Json, fallback: Draft = DEFAULT_DRAFT): Draft {
  const uri = isObject(schema) ? member(schema, '$schema') : undefined
  const key = typeof uri === 'string' ? withoutScheme(uri) : ''
  return Object.hasOwn(DRAFTS, key) ? (DRAFTS[key] as Draft) : fallback
}

/** Schemas name the drafts with http and https, with and without an empty fragment. */
export function withoutScheme(uri: string): string {
  return uri.replace(/^https?:\/\//, '').replace(/#$/, '')
}

export function idKeyword(draft: Draft): 'id' | '$id' {
  return draft === 4 ? 'id' : '$id'
}
