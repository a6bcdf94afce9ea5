// Compatibility of two Protobuf schemas: pairs their messages and fields, and applies the tables of rules.ts.
import type { Incompatibility } from '../parsed-schema.ts'
import { type Pair, type Requirement, unmetRequirements, violation } from '../requirements.ts'
import { ONEOF_RULES, type Rule, UNPAIRED_FIELD_RULES, VALUE_RULES } from './rules.ts'
import { type Field, Scope, type Value } from './scope.ts'
import type { ProtoTypes } from './types.ts'

type Fields = Pair<ReadonlyMap<number, Field>>
type Requirements = readonly Requirement<Scope>[]

const CHECKS: readonly ((scopes: Pair<Scope>, fields: Fields) => Requirements)[] = [
  samePackage,
  pairedFields,
  unpairedFields,
  oneOfs,
  nestedMessages
]

export function compareProto(reader: ProtoTypes, writer: ProtoTypes): readonly Incompatibility[] {
  const files = { reader: Scope.ofFile(reader), writer: Scope.ofFile(writer) }
  return unmetRequirements(files, (scopes, chargeSteps) => {
    const fields = { reader: scopes.reader.fields(), writer: scopes.writer.fields() }
    chargeSteps(Math.max(scopes.reader.size, scopes.writer.size))
    return CHECKS.flatMap(check => check(scopes, fields))
  }).map(incompatibility => ({ ...incompatibility, path: `#${incompatibility.path || '/'}` }))
}

/** The package must not change, because deserializers find generated classes by the message's full name. */
function samePackage({ reader, writer }: Pair<Scope>): Requirements {
  if (reader.message !== null || reader.package === writer.package) return []
  const describe = (r: string, w: string): string =>
    `the package is '${reader.package}' in the ${r} schema and '${writer.package}' in the ${w} schema`
  return [violation('PACKAGE_CHANGED', '', describe)]
}

/** The reader must declare all of the writer's messages, because a record may hold any of them. */
function nestedMessages({ reader, writer }: Pair<Scope>): Requirements {
  const readerMessages = new Map(reader.nestedMessages().map(({ name, scope }) => [name, scope]))
  return writer.nestedMessages().flatMap(({ name, isMapEntry, scope }): Requirements => {
    if (isMapEntry) return []
    const readerScope = readerMessages.get(name)
    if (readerScope !== undefined) return [{ anyOf: [{ reader: readerScope, writer: scope }], step: '' }]
    const describe = (r: string, w: string): string =>
      `the ${w} schema can write message ${scope.fullName}, which the ${r} schema does not declare`
    return [violation('MESSAGE_REMOVED', scope.path, describe)]
  })
}

function pairedFields(scopes: Pair<Scope>, fields: Fields): Requirements {
  return [...fields.reader.values()].flatMap(field => {
    const dest = field.value
    const source = fields.writer.get(field.number)?.value
    if (source === undefined) return []
    const entries = dest.entry.slice(0, source.entry.length)
    const values = [
      { reader: dest, writer: source },
      ...entries.map((reader, index) => ({ reader, writer: source.entry[index] as Value }))
    ]
    const path = pathOf(scopes.reader, field)
    const subject = (r: string, w: string): string =>
      `${nameOf(scopes.reader, field)} is ${typeOf(dest)} in the ${r} schema and ${typeOf(source)} in the ${w} schema:`
    return values.flatMap(pair => {
      const ruleViolations = violations(VALUE_RULES, pair, path, subject)
      return ruleViolations.length > 0 ? ruleViolations : importedMessages(scopes, pair, path)
    })
  })
}

/**
 * Compares imported message types, which `nestedMessages` does not reach. Imports with identical text are compared too,
 * because their own imports may differ.
 */
function importedMessages(scopes: Pair<Scope>, values: Pair<Value>, path: string): Requirements {
  const reader = values.reader.definition
  const writer = values.writer.definition
  if (reader?.kind !== 'message' || writer?.kind !== 'message' || (reader.origin === '' && writer.origin === ''))
    return []
  const describe = (r: string, w: string): string =>
    `the imported message ${reader.fullName} (${r} schema) cannot read ${writer.fullName} (${w} schema)`
  const anyOf = [{ reader: scopes.reader.forMessage(reader), writer: scopes.writer.forMessage(writer) }]
  return [{ ...violation('FIELD_NAMED_TYPE_CHANGED', path, describe), anyOf, step: '' }]
}

function unpairedFields(scopes: Pair<Scope>, fields: Fields): Requirements {
  const retainedOneOfs = new Set([
    ...(scopes.reader.message?.oneOfs ?? []).map(({ name }) => name),
    ...[...fields.reader.keys()].map(number => fields.writer.get(number)?.oneOf)
  ])
  return (['reader', 'writer'] as const).flatMap(side =>
    [...fields[side].values()]
      .filter(({ number }) => !(fields.reader.has(number) && fields.writer.has(number)))
      .flatMap(field => {
        const unpairedField = { side, field, isOneOfRetained: field.oneOf !== null && retainedOneOfs.has(field.oneOf) }
        const scope = scopes[side]
        return violations(UNPAIRED_FIELD_RULES, unpairedField, pathOf(scope, field), () => nameOf(scope, field))
      })
  )
}

function oneOfs({ reader }: Pair<Scope>, fields: Fields): Requirements {
  return (reader.message?.oneOfs ?? []).flatMap(({ name, fields: members }) => {
    const writerFields = members.flatMap(({ number }) => fields.writer.get(number) ?? [])
    const sources = {
      plainFields: writerFields.filter(({ oneOf }) => oneOf === null).length,
      oneOfs: new Set(writerFields.flatMap(({ oneOf }) => oneOf ?? [])).size
    }
    return violations(ONEOF_RULES, sources, `${reader.path}/${name}`, () => `oneof '${name}' of ${reader.fullName}`)
  })
}

function violations<T>(
  rules: readonly Rule<T>[],
  input: T,
  path: string,
  subject: Incompatibility['describe']
): Requirements {
  return rules
    .filter(({ isBroken }) => isBroken(input))
    .map(({ rule, text }) => violation(rule, path, (r, w) => `${subject(r, w)} ${text(r, w)}`))
}

function pathOf({ path }: Scope, { oneOf, number }: Field): string {
  return oneOf === null ? `${path}/${number}` : `${path}/${oneOf}/${number}`
}

function nameOf({ fullName }: Scope, { name, number }: Field): string {
  return `field '${name}' = ${number} of ${fullName}`
}

function typeOf({ label, type }: Value): string {
  return `${label} ${type}`.trim()
}
