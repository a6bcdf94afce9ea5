// The Protobuf compatibility rules, from "Updating A Message Type" in the language guide. The field number identifies a
// field, so fields may be renamed, added and removed, and enums may change freely. Each row is one forbidden change.
import type { Pair } from '../requirements.ts'
import { type Field, localName, type Value } from './scope.ts'

export interface Rule<Subject> {
  readonly rule: string
  readonly isBroken: (subject: Subject) => boolean
  /** The error description, which follows the name of the field or oneof. */
  readonly text: (reader: string, writer: string) => string
}

/** A field whose number exists in the reader's message or the writer's message, but not in both. */
export interface UnpairedField {
  readonly side: keyof Pair<unknown>
  readonly field: Field
  /** Whether the reader still has this field's oneof, matched by name or by any member field. */
  readonly isOneOfRetained: boolean
}

export const UNPAIRED_FIELD_RULES: readonly Rule<UnpairedField>[] = [
  {
    rule: 'REQUIRED_FIELD_ADDED',
    isBroken: ({ side, field }) => side === 'reader' && field.value.label === 'required',
    text: (r, w) => `is required by the ${r} schema, but the ${w} schema does not write it`
  },
  {
    rule: 'REQUIRED_FIELD_REMOVED',
    isBroken: ({ side, field }) => side === 'writer' && field.value.label === 'required',
    text: (r, w) => `is required by the ${w} schema, so the ${r} schema must declare it too`
  },
  {
    rule: 'ONEOF_FIELD_REMOVED',
    isBroken: ({ side, isOneOfRetained }) => side === 'writer' && isOneOfRetained,
    text: (r, w) =>
      `is a oneof member that only the ${w} schema declares, so the ${r} schema reads the oneof as not set`
  }
]

/**
 * Where the writer declares the fields of a reader's oneof: how many are outside any oneof, and how many distinct
 * oneofs contain the rest.
 */
export interface OneOfSources {
  readonly plainFields: number
  readonly oneOfs: number
}

export const ONEOF_RULES: readonly Rule<OneOfSources>[] = [
  {
    rule: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF',
    isBroken: ({ plainFields }) => plainFields >= 2,
    text: (r, w) => `(${r} schema) keeps only one of several fields that the ${w} schema can set together`
  },
  {
    rule: 'FIELD_MOVED_TO_EXISTING_ONEOF',
    isBroken: ({ plainFields, oneOfs }) => (plainFields === 0 && oneOfs >= 2) || (plainFields === 1 && oneOfs >= 1),
    text: (r, w) => `(${r} schema) combines a oneof of the ${w} schema with a field that can be set beside it`
  }
]

/** Scalar types with the same encoding can replace each other. */
const ENCODINGS: ReadonlyMap<string, string> = new Map(
  Object.entries({
    varint: ['int32', 'uint32', 'int64', 'uint64', 'bool'],
    zigzag: ['sint32', 'sint64'],
    'integer of 4 bytes': ['fixed32', 'sfixed32'],
    'integer of 8 bytes': ['fixed64', 'sfixed64'],
    'IEEE 754 single': ['float'],
    'IEEE 754 double': ['double'],
    'length-delimited': ['string', 'bytes']
  }).flatMap(([encoding, types]) => types.map(type => [type, encoding] as const))
)

/** The rules for a reader's and a writer's field with the same number. At most one rule applies. */
export const VALUE_RULES: readonly Rule<Pair<Value>>[] = [
  {
    rule: 'FIELD_SCALAR_KIND_CHANGED',
    isBroken: pair => areBoth('scalar', pair) && encodingOf(pair.reader) !== encodingOf(pair.writer),
    text: () => 'the two types are encoded differently'
  },
  {
    // A singular field cannot parse packed repeated numbers. Strings, bytes and messages are never packed.
    rule: 'FIELD_NUMERIC_LABEL_CHANGED',
    isBroken: ({ reader, writer }) =>
      isNumeric(reader) &&
      encodingOf(reader) === encodingOf(writer) &&
      reader.label !== writer.label &&
      ![reader.label, writer.label].includes(''),
    text: () => 'a numeric field must keep its label'
  },
  {
    rule: 'FIELD_NAMED_TYPE_CHANGED',
    isBroken: pair => (areBoth('message', pair) || areBoth('group', pair)) && !haveSameName(pair),
    text: () => 'a field must keep its message type'
  },
  {
    rule: 'FIELD_KIND_CHANGED',
    isBroken: ({ reader, writer }) => shapeOf(reader) !== shapeOf(writer),
    text: () => 'scalars, messages, groups and maps cannot replace each other'
  }
]

/** Returns the wire encoding of a scalar or enum, and undefined for messages and maps. */
function encodingOf({ type, definition }: Value): string | undefined {
  return definition?.kind === 'enum' ? 'varint' : ENCODINGS.get(type)
}

function isNumeric(value: Value): boolean {
  return ![undefined, 'length-delimited'].includes(encodingOf(value))
}

function shapeOf(value: Value): 'scalar' | 'message' | 'group' | 'map' {
  if (value.isGroup) return 'group'
  return value.entry.length > 0 ? 'map' : encodingOf(value) === undefined ? 'message' : 'scalar'
}

function areBoth(shape: ReturnType<typeof shapeOf>, { reader, writer }: Pair<Value>): boolean {
  return shapeOf(reader) === shape && shapeOf(writer) === shape
}

/** Compares type names without their package. Unresolved types are compared as written. */
function haveSameName({ reader, writer }: Pair<Value>): boolean {
  if (reader.definition === undefined || writer.definition === undefined) return reader.type === writer.type
  return localName(reader.definition) === localName(writer.definition)
}
