// The subjects of the schema registry, and one of them with two of its versions side by side.
import type { SchemaReference } from '@streambus/admin/changes'
import { ROWS_MAX } from './groups.ts'

export interface SchemaVersionFacts {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schemaType: string
  readonly schema: string
  readonly references: readonly SchemaReference[]
  /** When the version was registered, in epoch milliseconds. */
  readonly timestampMs: number
}

/** What the console reads of the registry. */
export interface SchemaFacts {
  /** Why the registry cannot be read; then `subjects` is empty. */
  readonly problem?: string | undefined
  readonly subjects: Iterable<string>
  /** The subject's versions, oldest first. */
  versions(subject: string): readonly SchemaVersionFacts[]
  /** The subject's effective compatibility level, such as BACKWARD. */
  levelOf(subject: string): string
  referrers(version: SchemaVersionFacts): readonly SchemaVersionFacts[]
  compare(subject: string, versions: { readonly reader: number; readonly writer: number }): Promise<readonly string[]>
  /** Serializes JSON, and rejects if it does not match the schema. `message` is the Protobuf message type. */
  encode?(
    version: SchemaVersionFacts,
    json: string,
    message?: string
  ): Promise<{ readonly payload: Uint8Array; readonly hasBareUnions: boolean; readonly warnings: readonly string[] }>
}

export interface SubjectRow {
  readonly name: string
  readonly type: string
  readonly versions: number
  readonly id: number
  readonly level: string
  readonly changedMs: number
}

export interface SubjectList {
  readonly subjects: readonly SubjectRow[]
  readonly found: number
  readonly total: number
  /** Why the registry cannot be read. */
  readonly problem?: string | undefined
}

/** A subject's page, which compares version `old` (left) with `fresh` (right). `old` is null if there is none. */
export interface SubjectPage extends SubjectRow {
  /** The topic that the subject is named after; null if there is no such topic. */
  readonly topic: string | null
  /** The subject's version numbers, newest first. */
  readonly numbers: readonly number[]
  readonly old: SchemaVersionFacts | null
  readonly fresh: SchemaVersionFacts
  /** Why consumers with `fresh` cannot read records written with `old`. `forward` is the opposite direction. */
  readonly backward: readonly string[]
  readonly forward: readonly string[]
  readonly usedBy: readonly Pick<SchemaVersionFacts, 'subject' | 'version'>[]
}

/** The subjects of `topic`, or else those whose name contains `find`, sorted by name. */
export function subjectList(
  registry: SchemaFacts | null,
  { find, topic }: { readonly find: string; readonly topic: string | null }
): SubjectList {
  const allNames = registry === null ? [] : [...registry.subjects].filter(name => registry.versions(name).length > 0)
  const searchText = find.toLowerCase()
  const isMatch = (name: string): boolean =>
    name.toLowerCase().includes(searchText) && (topic === null || topicOf(name) === topic)
  const matches = allNames.filter(isMatch).toSorted()
  const subjects = matches.slice(0, ROWS_MAX).flatMap(name => (registry === null ? [] : (rowOf(registry, name) ?? [])))
  return { subjects, found: matches.length, total: allNames.length, problem: registry?.problem }
}

/** The schema registry cannot be read, so it is unknown whether a subject exists. */
export class RegistryUnreadable extends Error {
  override readonly name = 'RegistryUnreadable'
}

/** Compares two versions, by default the latest two. Null for an unknown subject. Throws RegistryUnreadable. */
export async function subjectPage(
  registry: SchemaFacts | null,
  name: string,
  { old: oldVersion, fresh: newVersion, hasTopic }: VersionSelection
): Promise<SubjectPage | null> {
  if (registry?.problem !== undefined)
    throw new RegistryUnreadable(`The schema registry cannot be read: ${registry.problem.replace(/\.$/, '')}.`)
  const row = registry === null ? null : rowOf(registry, name)
  if (registry === null || row === null) return null
  const versions = registry.versions(name)
  const fresh = versions.find(({ version }) => version === newVersion) ?? versions.at(-1)
  if (fresh === undefined) return null
  const previousVersion = versions.findLast(({ version }) => version < fresh.version) ?? null
  const old = versions.find(({ version }) => version === oldVersion && version !== fresh.version) ?? previousVersion
  const compare = (reader: number, writer: number): Promise<readonly string[]> =>
    registry.compare(name, { reader, writer })
  const [backward, forward] =
    old === null
      ? [[], []]
      : await Promise.all([compare(fresh.version, old.version), compare(old.version, fresh.version)])
  const topic = topicOf(name)
  return {
    ...row,
    topic: topic !== null && hasTopic(topic) ? topic : null,
    numbers: versions.map(({ version }) => version).toReversed(),
    old,
    fresh,
    backward,
    forward,
    usedBy: registry.referrers(fresh).map(({ subject, version }) => ({ subject, version }))
  }
}

interface VersionSelection {
  /** The requested version numbers; NaN selects the default. */
  readonly old: number
  readonly fresh: number
  readonly hasTopic: (name: string) => boolean
}

/** The topic of a subject under the serializers' TopicNameStrategy. */
function topicOf(subject: string): string | null {
  return /^(.+)-(?:key|value)$/.exec(subject)?.[1] ?? null
}

function rowOf(registry: SchemaFacts, name: string): SubjectRow | null {
  const versions = registry.versions(name)
  const latest = versions.at(-1)
  if (latest === undefined) return null
  const { id, schemaType: type, timestampMs: changedMs } = latest
  return { name, type, versions: versions.length, id, level: registry.levelOf(name), changedMs }
}
