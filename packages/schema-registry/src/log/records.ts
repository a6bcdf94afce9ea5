// The records of `_schemas`, byte for byte in the format of Confluent's registry, so that each registry can read the
// other's topic. A key must always serialize to the same text, because compaction keeps the last record of each key.

import { createHash } from 'node:crypto'
import {
  isArray,
  isObject,
  type Json,
  type JsonObject,
  member,
  numberOf,
  parseJson,
  stringMember,
  writeJson
} from '../schema/json-text.ts'
import type { SchemaType } from '../schema/parsed-schema.ts'
import { hashedTexts, type Metadata, metadataOf, type RuleSet } from './contract.ts'
import type { NewRecord, StoredRecord } from './schema-log.ts'

export interface SchemaReference {
  readonly name: string
  readonly subject: string
  /** The referenced version, or −1 for the latest. */
  readonly version: number
}

export interface StoredSchema {
  readonly id: number
  readonly schemaType: SchemaType
  readonly references: readonly SchemaReference[]
  readonly metadata: Metadata | null
  readonly ruleSet: RuleSet | null
  readonly schema: string
}

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT', 'FORWARD'] as const
export type Mode = (typeof MODES)[number]

/** A decoded `_schemas` record. A null value is a tombstone, and a null subject means the default context. */
export type RegistryRecord =
  | {
      readonly kind: 'schema'
      readonly subject: string
      readonly version: number
      readonly value: (StoredSchema & { readonly isDeleted: boolean }) | null
    }
  | { readonly kind: 'config'; readonly subject: string | null; readonly value: JsonObject | null }
  | { readonly kind: 'mode'; readonly subject: string | null; readonly value: Mode | null }
  /** Soft-deletes all versions of a subject up to and including `version`. */
  | { readonly kind: 'delete-subject'; readonly subject: string; readonly version: number }
  /** Removes the soft-deleted versions. */
  | { readonly kind: 'clear-subject'; readonly subject: string | null }
  | { readonly kind: 'context'; readonly context: string; readonly exists: boolean }
  /** The highest schema id that a context has assigned. This record remains after that schema is hard-deleted. */
  | { readonly kind: 'max-id'; readonly context: string; readonly id: number }

const TENANT = 'default'
/** The key prefix of `max-id` records. Their key type is NOOP, so other registries and older releases skip them. */
const MAX_ID_PREFIX = '__streambus_max_id:'

export function encodeRecord(record: RegistryRecord): NewRecord {
  const { key, value } = keyAndValueOf(record)
  return { key: Buffer.from(writeJson(key)), value: value === null ? null : Buffer.from(writeJson(value)) }
}

function keyAndValueOf(record: RegistryRecord): { readonly key: JsonObject; readonly value: JsonObject | null } {
  const subject = 'subject' in record && record.subject !== null ? { subject: record.subject } : {}
  switch (record.kind) {
    case 'schema': {
      const { version, value } = record
      const key = { keytype: 'SCHEMA', ...subject, version, magic: 1 }
      if (value === null) return { key, value }
      return { key, value: { ...subject, version, id: value.id, ...schemaFields(value), deleted: value.isDeleted } }
    }
    case 'config':
      return {
        key: { keytype: 'CONFIG', ...subject, magic: 0 },
        value: record.value === null ? null : { ...subject, ...record.value }
      }
    case 'mode':
      return {
        key: { keytype: 'MODE', ...subject, magic: 0 },
        value: record.value === null ? null : { ...subject, mode: record.value }
      }
    case 'delete-subject':
      return {
        key: { keytype: 'DELETE_SUBJECT', ...subject, magic: 0 },
        value: { ...subject, version: record.version }
      }
    case 'clear-subject':
      return { key: { keytype: 'CLEAR_SUBJECT', ...subject, magic: 0 }, value: { ...subject } }
    case 'context': {
      const context = { tenant: TENANT, context: record.context }
      return { key: { keytype: 'CONTEXT', ...context, magic: 0 }, value: record.exists ? context : null }
    }
    case 'max-id':
      return { key: { keytype: 'NOOP', subject: MAX_ID_PREFIX + record.context, magic: 0 }, value: { id: record.id } }
  }
}

/** The fields that stored records and REST responses have in common. */
export function schemaFields({ schemaType, references, metadata, ruleSet, schema }: StoredSchema): JsonObject {
  return {
    schemaType,
    ...(references.length === 0 ? {} : { references: references.map(reference => ({ ...reference })) }),
    ...(metadata === null ? {} : { metadata }),
    ...(ruleSet === null ? {} : { ruleSet }),
    schema
  }
}

/** Decodes a `_schemas` record. Returns null if this registry does not use its type. Throws if it is corrupt. */
export function decodeRecord({ key: keyBytes, value: valueBytes }: StoredRecord): RegistryRecord | null {
  const key = objectOf(keyBytes)
  if (key === null) return null
  const value = objectOf(valueBytes)
  const subject = stringMember(key, 'subject')
  switch (stringMember(key, 'keytype') ?? '') {
    case 'SCHEMA':
      return subject === null
        ? null
        : { kind: 'schema', subject, version: integerOf(key, 'version'), value: schemaOf(value) }
    case 'CONFIG': {
      const { subject: _subject, ...config } = value ?? {}
      return { kind: 'config', subject, value: value === null ? null : config }
    }
    case 'MODE':
      return { kind: 'mode', subject, value: MODES.find(mode => mode === value?.['mode']) ?? null }
    case 'DELETE_SUBJECT':
      return subject === null || value === null
        ? null
        : { kind: 'delete-subject', subject, version: integerOf(value, 'version') }
    case 'CLEAR_SUBJECT':
      return value === null ? null : { kind: 'clear-subject', subject }
    case 'CONTEXT':
      return { kind: 'context', context: stringMember(key, 'context') ?? '', exists: value !== null }
    case 'NOOP':
      return value !== null && subject?.startsWith(MAX_ID_PREFIX) === true
        ? { kind: 'max-id', context: subject.slice(MAX_ID_PREFIX.length), id: integerOf(value, 'id') }
        : null
    default:
      return null
  }
}

function schemaOf(value: JsonObject | null): (StoredSchema & { isDeleted: boolean }) | null {
  if (value === null) return null
  const references = member(value, 'references')
  return {
    id: integerOf(value, 'id'),
    schemaType: (stringMember(value, 'schemaType') ?? 'AVRO') as SchemaType,
    references: referencesOf(references),
    metadata: metadataOf(value['metadata']),
    ruleSet: isObject(value['ruleSet']) ? value['ruleSet'] : null,
    schema: stringMember(value, 'schema') ?? '',
    isDeleted: value['deleted'] === true
  }
}

export function referencesOf(json: Json | undefined): SchemaReference[] {
  if (!isArray(json)) return []
  return json.filter(isObject).map(item => ({
    name: stringMember(item, 'name') ?? '',
    subject: stringMember(item, 'subject') ?? '',
    version: numberOf(item['version']) ?? -1
  }))
}

function objectOf(bytes: Uint8Array | null): JsonObject | null {
  if (bytes === null) return null
  const text = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8')
  const json = JSON.parse(text) as Json
  if (!isObject(json)) return null
  // Avoid the slower `parseJson` where possible, because schemas of 1 MB are parsed on the event loop. Only data
  // contracts and configs contain numbers whose exact digits must be preserved.
  const isPlain = 'schema' in json && !('metadata' in json || 'ruleSet' in json)
  return isPlain ? json : (parseJson(text) as JsonObject)
}

function integerOf(object: JsonObject, key: string): number {
  const value = numberOf(member(object, key))
  if (value === null || !Number.isInteger(value)) throw new Error(`"${key}" is not an integer`)
  return value
}

/** The GUID of a schema: the MD5 hash of its text, references, metadata and rules, formatted as a UUID. */
export function guidOf({ schema, references, metadata, ruleSet }: Omit<StoredSchema, 'id' | 'schemaType'>): string {
  const hash = createHash('md5').update(schema)
  for (const { name, subject, version } of references) {
    const versionBytes = Buffer.alloc(4)
    versionBytes.writeInt32BE(version)
    hash.update(name).update(subject).update(versionBytes)
  }
  for (const text of hashedTexts(metadata, ruleSet)) hash.update(text)
  return hash.digest('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** The records to append in one batch, and the result to return once they are committed. */
export interface WritePlan<T> {
  readonly records: readonly RegistryRecord[]
  readonly result: T
}

export function tombstoneOf({ subject, version }: Pick<SchemaReference, 'subject' | 'version'>): RegistryRecord {
  return { kind: 'schema', subject, version, value: null }
}
