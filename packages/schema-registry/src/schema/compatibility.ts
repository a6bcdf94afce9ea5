// Checks a new schema against the earlier versions of its subject, at a compatibility level.
import { type CompatibilityPolicy, incompatibilityText, type ParsedSchema } from './parsed-schema.ts'

export const COMPATIBILITY_LEVELS = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE'
] as const

export type CompatibilityLevel = (typeof COMPATIBILITY_LEVELS)[number]

/** The longest excerpt of an old schema in a message. */
const OLD_SCHEMA_CHARS_MAX = 10_240

export interface EarlierVersion {
  readonly version: number
  schema(): ParsedSchema
}

export interface CompatibilityRules {
  readonly level: CompatibilityLevel
  readonly policy: CompatibilityPolicy
}

/** Returns the problems with the newest incompatible version, if any. `earlierVersions` must be sorted newest first. */
export function compatibilityProblems(
  schema: ParsedSchema,
  earlierVersions: readonly EarlierVersion[],
  { level, policy }: CompatibilityRules
): string[] {
  if (level === 'NONE') return []
  const versionsToCheck = level.endsWith('_TRANSITIVE') ? earlierVersions : earlierVersions.slice(0, 1)
  for (const { version, schema: parse } of versionsToCheck) {
    const oldSchema = parse()
    const problems =
      oldSchema.type === schema.type
        ? problemsBetween(schema, oldSchema, { level, policy })
        : [typeChangeMessage(schema, oldSchema)]
    if (problems.length === 0) continue
    return [...problems, `{oldSchemaVersion: ${version}}`, `{oldSchema: '${truncate(oldSchema.canonical)}'}`]
  }
  return []
}

function problemsBetween(
  schema: ParsedSchema,
  oldSchema: ParsedSchema,
  { level, policy }: CompatibilityRules
): string[] {
  const problems: string[] = []
  if (!level.startsWith('BACKWARD')) {
    problems.push(
      ...oldSchema
        .incompatibilities(schema, policy)
        .map(incompatibility => incompatibilityText(incompatibility, 'old', 'new'))
    )
  }
  if (!level.startsWith('FORWARD')) {
    problems.push(
      ...schema
        .incompatibilities(oldSchema, policy)
        .map(incompatibility => incompatibilityText(incompatibility, 'new', 'old'))
    )
  }
  return problems
}

function typeChangeMessage(schema: ParsedSchema, oldSchema: ParsedSchema): string {
  return `the schema type changed from ${oldSchema.type} to ${schema.type}`
}

function truncate(text: string): string {
  return text.length <= OLD_SCHEMA_CHARS_MAX ? text : `${text.slice(0, OLD_SCHEMA_CHARS_MAX)}...`
}
