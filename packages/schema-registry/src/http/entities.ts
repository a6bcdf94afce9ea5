// The JSON bodies of schema requests and responses.
import { errors, RegistryError } from '../errors.ts'
import { metadataOf, ruleSetOf } from '../log/contract.ts'
import { referencesOf, schemaFields } from '../log/records.ts'
import { SCHEMA_TYPES, type SchemaRequest } from '../registry/parsed-schemas.ts'
import type { RegistrationResult } from '../registry/register.ts'
import { type JsonObject, stringMember } from '../schema/json-text.ts'
import type { SchemaVersion } from '../state.ts'
import { contextOf, DEFAULT_CONTEXT, relativeTo } from '../subject-name.ts'
import { integerMember } from './exchange.ts'

/** Request fields that are rejected, so that they are not silently ignored. */
const UNSUPPORTED_FIELDS = ['schemaTagsToAdd', 'schemaTagsToRemove', 'propagateSchemaTags']

/** Parses the body of a schema request. Throws RegistryError if it is invalid. */
export function schemaRequest(body: JsonObject): SchemaRequest {
  const unsupportedField = UNSUPPORTED_FIELDS.find(key => body[key] !== undefined && body[key] !== null)
  if (unsupportedField !== undefined) throw new RegistryError(422, `${unsupportedField} is not supported`)
  const typeName = stringMember(body, 'schemaType') ?? 'AVRO'
  const schemaType = SCHEMA_TYPES.find(type => type === typeName)
  if (schemaType === undefined) throw errors.invalidSchema(`schemaType must be AVRO, JSON or PROTOBUF, not ${typeName}`)
  return {
    schemaType,
    schema: stringMember(body, 'schema') ?? '',
    references: referencesOf(body['references']),
    metadata: metadataOf(body['metadata']),
    ruleSet: ruleSetOf(body['ruleSet']),
    version: integerMember(body, 'version') ?? 0,
    id: integerMember(body, 'id') ?? -1
  }
}

function contentOf(schema: SchemaVersion | RegistrationResult): JsonObject {
  return { guid: schema.guid, ...schemaFields(schema) }
}

export function versionEntity(version: SchemaVersion): JsonObject {
  const { subject, id, timestampMs, isDeleted } = version
  return { subject, version: version.version, id, ...contentOf(version), ts: timestampMs, deleted: isDeleted }
}

/** The response to a lookup by id. It names a subject only if the request did. */
export function schemaEntity(version: SchemaVersion, withSubject: boolean): JsonObject {
  const { subject, timestampMs, isDeleted } = version
  return {
    ...(withSubject ? { subject, version: version.version } : {}),
    ...contentOf(version),
    ts: timestampMs,
    deleted: isDeleted
  }
}

export function registeredEntity(schema: RegistrationResult): JsonObject {
  return { id: schema.id, version: schema.version, ...contentOf(schema) }
}

/** `referenceFormat=qualified` returns references with their context. */
export function withQualifiedReferences(version: SchemaVersion, format: string | null): SchemaVersion {
  if (format !== 'qualified' || contextOf(version.subject) === DEFAULT_CONTEXT) return version
  const references = version.references.map(reference => ({
    ...reference,
    subject: relativeTo(version.subject, reference.subject)
  }))
  return { ...version, references }
}
