// Parses the section `schemas`.
import type { RegistryConfig, SchemaVersion } from '@streambus/admin'
import type { SchemaReference } from '@streambus/admin/changes'
import type { Located, SchemasSpec } from '../spec.ts'
import { type Inputs, referencedText, type YamlValue } from './yaml-value.ts'

const LEVELS = ['NONE', ...['BACKWARD', 'FORWARD', 'FULL'].flatMap(level => [level, `${level}_TRANSITIVE`])]
const VERSION_KEYS = [
  'version',
  'id',
  'type',
  'schema',
  'file',
  'references',
  'metadata',
  'ruleSet',
  'deleted'
] as const

export function parseSchemas(schemas: YamlValue, inputs: Inputs): SchemasSpec {
  const { subjects, ...globalFields } = schemas.fields(['compatibility', 'config', 'subjects'])
  const parseSubject = ([name, subject]: [string, YamlValue]) => {
    if (name === '') subject.fail('the subject name is empty')
    const { versions, ...configFields } = subject.fields(['compatibility', 'config', 'versions'])
    const parsedVersions = (versions?.items() ?? []).map(version => parseVersion(version, inputs))
    return { name, at: subject.at, config: parseConfig(configFields), versions: parsedVersions }
  }
  return {
    at: schemas.at,
    config: parseConfig(globalFields),
    subjects: subjects?.isEmpty === false ? [...subjects.entries()].map(parseSubject) : undefined
  }
}

function parseConfig({ compatibility, config }: { compatibility?: YamlValue; config?: YamlValue }): RegistryConfig {
  return { ...(config && parseJson(config)), ...(compatibility && { compatibility: compatibility.oneOf(LEVELS) }) }
}

function parseVersion(version: YamlValue, inputs: Inputs): SchemaVersion & Located {
  const fields = version.fields(VERSION_KEYS)
  const { schema, file } = fields
  if ((schema === undefined) === (file === undefined)) version.fail('a schema version needs either schema or file')
  if ((fields.id === undefined) !== (fields.version === undefined)) version.fail('give both id and version, or neither')
  const deleted = fields.deleted?.boolean() ?? false
  if (deleted && fields.id === undefined) version.fail('a deleted version needs id and version')
  const path = file?.text() ?? ''
  const typeByExtension = /\.proto$/i.test(path) ? 'PROTOBUF' : /\.json$/i.test(path) ? 'JSON' : 'AVRO'
  return {
    at: version.at,
    version: fields.version?.integer(),
    id: fields.id?.integer(0),
    schemaType: fields.type?.oneOf(['AVRO', 'JSON', 'PROTOBUF']) ?? typeByExtension,
    schema: schema?.text() ?? (file && referencedText(file, inputs))?.replace(/\r\n?/g, '\n') ?? '',
    references: (fields.references?.items() ?? []).map(parseReference),
    metadata: fields.metadata && parseJson(fields.metadata),
    ruleSet: fields.ruleSet && parseJson(fields.ruleSet),
    deleted
  }
}

function parseReference(reference: YamlValue): SchemaReference {
  const { name, subject, version } = reference.fields(['name', 'subject', 'version'])
  if (!name || !subject || !version) reference.fail('a reference needs name, subject and version')
  return { name: name?.text() ?? '', subject: subject?.text() ?? '', version: version?.integer() ?? 1 }
}

/** Parses a quoted JSON object. A YAML mapping would lose the types, because all scalars are read as strings. */
function parseJson(value: YamlValue): object {
  try {
    const json: unknown = value.isMapping ? null : JSON.parse(value.text())
    if (typeof json === 'object' && json !== null && !Array.isArray(json)) return json
  } catch {
    // The error is reported below.
  }
  value.fail(`expected a JSON object in quotes, such as '{"key": true}'`)
  return {}
}
