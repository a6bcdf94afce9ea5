// The resources that a file declares, and the errors that point into the file.
import type { MirrorInventory, QuotaLimits, RegistryConfig, SchemaVersion } from '@streambus/admin'
import type { AclRule } from '@streambus/admin/acl'
import type { ScramName } from '@streambus/wire-client'

/** An item with a position in the resource file. `at` has the form FILE:LINE:COLUMN. */
export interface Located {
  readonly at: string
}

export interface Setting extends Located {
  readonly value: string
}

export type Settings = ReadonlyMap<string, Setting>

export interface TopicSpec extends Located {
  readonly name: string
  readonly partitions: number | undefined
  readonly replicationFactor: number | undefined
  /** Topic-level overrides. */
  readonly config: Settings
  /** Values that the topic must have. Each is set as an override only if the cluster's default differs from it. */
  readonly defaults: Settings
}

export interface GroupSpec extends Located {
  readonly name: string
  readonly config: Settings
}

export interface UserSpec extends Located {
  readonly name: string
  readonly mechanisms: readonly ScramName[]
  readonly password: string | undefined
}

export interface AclSpec extends Located {
  readonly rule: AclRule
}

export interface QuotaSpec extends Located, QuotaLimits {}

export interface SubjectSpec extends Located {
  readonly name: string
  readonly config: RegistryConfig
  readonly versions: readonly (SchemaVersion & Located)[]
}

export interface SchemasSpec extends Located {
  readonly config: RegistryConfig
  readonly subjects: readonly SubjectSpec[] | undefined
}

export interface MirrorSpec extends Located {
  readonly name: string
  readonly definition: MirrorInventory['mirrors'][number]['definition']
}

/** A parsed resource file. An omitted section is undefined, and its resources are neither read nor pruned. */
export interface Spec {
  readonly file: string
  /** The position of the comment that marks a partial export. */
  readonly incompleteAt: string | undefined
  /** The positions of the sections that have no value, and therefore count as omitted. */
  readonly emptySections?: ReadonlyMap<string, string>
  readonly brokerConfig: Settings | undefined
  readonly topics: readonly TopicSpec[] | undefined
  readonly groups: readonly GroupSpec[] | undefined
  readonly users: readonly UserSpec[] | undefined
  readonly acls: readonly AclSpec[] | undefined
  readonly quotas: readonly QuotaSpec[] | undefined
  readonly schemas: SchemasSpec | undefined
  readonly mirrors?: readonly MirrorSpec[] | undefined
}

export interface Problem extends Located {
  readonly message: string
}

const PROBLEMS_SHOWN = 20

export function problemText({ at, message }: Problem): string {
  return `${at}: ${message}`
}

/** The file is invalid, or the cluster rejects it. Nothing was changed. */
export class SpecError extends Error {
  override readonly name = 'SpecError'
  readonly problems: readonly Problem[]

  constructor(problems: readonly Problem[]) {
    const lines = [...new Set(problems.map(problemText))]
    const rest = lines.length > PROBLEMS_SHOWN ? [`and ${lines.length - PROBLEMS_SHOWN} more errors`] : []
    super([...lines.slice(0, PROBLEMS_SHOWN), ...rest].join('\n'))
    this.problems = problems
  }
}
