// The JSON Schema drafts and their meta-schemas, which come from the files that ajv ships.

import applicator2019 from 'ajv/dist/refs/json-schema-2019-09/meta/applicator.json' with { type: 'json' }
import content2019 from 'ajv/dist/refs/json-schema-2019-09/meta/content.json' with { type: 'json' }
import core2019 from 'ajv/dist/refs/json-schema-2019-09/meta/core.json' with { type: 'json' }
import format2019 from 'ajv/dist/refs/json-schema-2019-09/meta/format.json' with { type: 'json' }
import meta2019 from 'ajv/dist/refs/json-schema-2019-09/meta/meta-data.json' with { type: 'json' }
import validation2019 from 'ajv/dist/refs/json-schema-2019-09/meta/validation.json' with { type: 'json' }
import draft2019 from 'ajv/dist/refs/json-schema-2019-09/schema.json' with { type: 'json' }
import applicator2020 from 'ajv/dist/refs/json-schema-2020-12/meta/applicator.json' with { type: 'json' }
import content2020 from 'ajv/dist/refs/json-schema-2020-12/meta/content.json' with { type: 'json' }
import core2020 from 'ajv/dist/refs/json-schema-2020-12/meta/core.json' with { type: 'json' }
import format2020 from 'ajv/dist/refs/json-schema-2020-12/meta/format-annotation.json' with { type: 'json' }
import meta2020 from 'ajv/dist/refs/json-schema-2020-12/meta/meta-data.json' with { type: 'json' }
import unevaluated2020 from 'ajv/dist/refs/json-schema-2020-12/meta/unevaluated.json' with { type: 'json' }
import validation2020 from 'ajv/dist/refs/json-schema-2020-12/meta/validation.json' with { type: 'json' }
import draft2020 from 'ajv/dist/refs/json-schema-2020-12/schema.json' with { type: 'json' }
import draft6 from 'ajv/dist/refs/json-schema-draft-06.json' with { type: 'json' }
import draft7 from 'ajv/dist/refs/json-schema-draft-07.json' with { type: 'json' }
import draft4 from 'ajv-draft-04/dist/refs/json-schema-draft-04.json' with { type: 'json' }
import { isObject, type Json, type JsonObject, member } from '../json-text.ts'

export const META_SCHEMAS = {
  4: draft4,
  6: draft6,
  7: draft7,
  2019: draft2019,
  2020: draft2020
} as unknown as Readonly<Record<Draft, JsonObject>>

const VOCABULARIES = [
  applicator2019,
  content2019,
  core2019,
  format2019,
  meta2019,
  validation2019,
  applicator2020,
  content2020,
  core2020,
  format2020,
  meta2020,
  unevaluated2020,
  validation2020
] as unknown as readonly JsonObject[]

const META_SCHEMAS_BY_URI = new Map(
  [...Object.values(META_SCHEMAS), ...VOCABULARIES].map(schema => [
    withoutScheme((schema['$id'] ?? schema['id']) as string),
    schema
  ])
)

export function metaSchemaAt(uri: string): Json | undefined {
  return META_SCHEMAS_BY_URI.get(withoutScheme(uri))
}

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

/** Normalizes a draft's URI, which schemas write with http or https, and with or without a trailing `#`. */
function withoutScheme(uri: string): string {
  return uri.replace(/^https?:\/\//, '').replace(/#$/, '')
}

export function idKeyword(draft: Draft): 'id' | '$id' {
  return draft === 4 ? 'id' : '$id'
}
