// Checks a new schema against the earlier versions of its subject, at a compatibility level.
import { type CompatibilityPolicy, findingText, type ParsedSchema } from './parsed-schema.ts'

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

/** The problems with the first incompatible version of `earlier`, which is newest first; empty if there is none. */
export function compatibilityProblems(
  schema: ParsedSchema,
  earlier: readonly EarlierVersion[],
  { level, policy }: CompatibilityRules
): string[] {
  if (level === 'NONE') return []
  const compared = level.endsWith('_TRANSITIVE') ? earlier : earlier.slice(0, 1)
  for (const { version, schema: parse } of compared) {
    const old = parse()
    const problems = old.type === schema.type ? between(schema, old, { level, policy }) : [otherType(schema, old)]
    if (problems.length === 0) continue
    return [...problems, `{oldSchemaVersion: ${version}}`, `{oldSchema: '${shortened(old.canonical)}'}`]
  }
  return []
}

function between(schema: ParsedSchema, old: ParsedSchema, { level, policy }: CompatibilityRules): string[] {
  const problems: string[] = []
  if (!level.startsWith('BACKWARD')) {
    problems.push(...old.findings(schema, policy).map(finding => findingText(finding, 'old', 'new')))
  }
  if (!level.startsWith('FORWARD')) {
    problems.push(...schema.findings(old, policy).map(finding => findingText(finding, 'new', 'old')))
  }
  return problems
}

function otherType(schema: ParsedSchema, old: ParsedSchema): string {
  return `the schema type changed from ${old.type} to ${schema.type}`
}

function shortened(text: string): string {
  return text.length <= OLD_SCHEMA_CHARS_MAX ? text : `${text.slice(0, OLD_SCHEMA_CHARS_MAX)}...`
}
