// The compatibility levels, and a new schema against the earlier ones of its subject.
import { findingText } from './finding.ts'
import type { CompatibilityPolicy, ParsedSchema } from './parsed-schema.ts'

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

/** How much of an old schema a message shows. */
const OLD_SCHEMA_CHARS_MAX = 10_240

export interface EarlierVersion {
  readonly version: number
  schema(): ParsedSchema
}

export interface CompatibilityRules {
  readonly level: CompatibilityLevel
  readonly policy: CompatibilityPolicy
}

/** Why a schema may not follow the earlier ones, which come newest first; empty when it may. */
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
  return `the new schema is ${schema.type}, the old one ${old.type}`
}

function shortened(text: string): string {
  return text.length <= OLD_SCHEMA_CHARS_MAX ? text : `${text.slice(0, OLD_SCHEMA_CHARS_MAX)}...`
}
