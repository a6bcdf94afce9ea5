// The state that the records of `_schemas` produce, with the indexes that requests need. Only `apply` changes it.
import { guidOf, type Mode, type RegistryRecord, type StoredSchema } from './log/records.ts'
import type { JsonObject } from './schema/json-text.ts'
import { contextOf, contextPrefix, DEFAULT_CONTEXT, GLOBAL_CONTEXT, parseSubject, relativeTo } from './subject-name.ts'

export interface SchemaVersion extends StoredSchema {
  readonly subject: string
  readonly version: number
  readonly guid: string
  readonly isDeleted: boolean
  readonly timestampMs: number
}

/** The schema ids of one context (a namespace of subjects). Each context assigns its ids independently. */
interface ContextIds {
  max: number
  /** The id in the last `max-id` record, which preserves the highest assigned id after its schema is deleted. */
  recordedMax: number
  /** The versions by id and subject; several subjects may have the same schema. */
  readonly versions: Map<number, Map<string, SchemaVersion>>
  readonly byGuid: Map<string, number>
}

export interface SchemaCounts {
  readonly subjects: number
  /** The number of ids for each schema type. */
  readonly schemas: ReadonlyMap<string, number>
}

export class RegistryState {
  readonly #subjects = new Map<string, Map<number, SchemaVersion>>()
  /** A cache of sorted versions; a change to a subject invalidates its entry. */
  readonly #sortedVersionCache = new Map<string, readonly SchemaVersion[]>()
  readonly #ids = new Map<string, ContextIds>()
  readonly #referrers = new Map<string, Set<SchemaVersion>>()
  readonly #configs = new Map<string | null, JsonObject>()
  readonly #modes = new Map<string | null, Mode>()
  readonly #contexts = new Set<string>()

  get contexts(): readonly string[] {
    return [DEFAULT_CONTEXT, ...[...this.#contexts].toSorted()]
  }

  hasContext(context: string): boolean {
    return context === DEFAULT_CONTEXT || this.#contexts.has(context)
  }

  get subjectNames(): Iterable<string> {
    return this.#subjects.keys()
  }

  /** All versions of a subject, oldest first, including soft-deleted versions. */
  versions(subject: string): readonly SchemaVersion[] {
    const cachedVersions = this.#sortedVersionCache.get(subject)
    if (cachedVersions !== undefined) return cachedVersions
    const versions = this.#subjects.get(subject)
    if (versions === undefined) return []
    const sortedVersions = [...versions.values()].toSorted((left, right) => left.version - right.version)
    this.#sortedVersionCache.set(subject, sortedVersions)
    return sortedVersions
  }

  version(subject: string, version: number): SchemaVersion | undefined {
    return this.#subjects.get(subject)?.get(version)
  }

  latest(subject: string): SchemaVersion | undefined {
    return this.versions(subject).findLast(({ isDeleted }) => !isDeleted)
  }

  /** Like `version`, but −1 selects the latest version that is not soft-deleted. */
  resolveVersion(subject: string, version: number): SchemaVersion | undefined {
    return version === -1 ? this.latest(subject) : this.version(subject, version)
  }

  /** Whether the subject exists. If `text` names only a context, whether that context has any subject. */
  hasSubject(text: string, withDeleted: boolean): boolean {
    const exists = (subject: string): boolean =>
      this.versions(subject).some(({ isDeleted }) => withDeleted || !isDeleted)
    const { context, subject } = parseSubject(text)
    if (subject !== '') return exists(text)
    return [...this.#subjects.keys()].some(
      name => (context === GLOBAL_CONTEXT || contextOf(name) === context) && exists(name)
    )
  }

  /** The versions in a context that have this schema id. */
  byId(context: string, id: number): readonly SchemaVersion[] {
    return [...(this.#ids.get(context)?.versions.get(id)?.values() ?? [])]
  }

  idOfGuid(context: string, guid: string): number | undefined {
    return this.#ids.get(context)?.byGuid.get(guid)
  }

  maxId(context: string): number {
    return this.#ids.get(context)?.max ?? 0
  }

  recordedMaxId(context: string): number {
    return this.#ids.get(context)?.recordedMax ?? 0
  }

  /** The versions that reference this version. */
  referrers(subject: string, version: number): readonly SchemaVersion[] {
    return [...(this.#referrers.get(referenceKey(subject, version)) ?? [])]
  }

  /** The config set directly on a subject, if any. A null subject means the default context. */
  config(subject: string | null): JsonObject | undefined {
    return this.#configs.get(subject)
  }

  mode(subject: string | null): Mode | undefined {
    return this.#modes.get(subject)
  }

  /** Subjects and contexts with a mode of their own. */
  get scopesWithMode(): readonly string[] {
    return [...this.#modes.keys()].filter(subject => subject !== null)
  }

  count(): SchemaCounts {
    const schemas = new Map<string, number>()
    for (const { versions } of this.#ids.values()) {
      for (const versionsWithId of versions.values()) {
        const [first] = versionsWithId.values()
        if (first !== undefined) schemas.set(first.schemaType, (schemas.get(first.schemaType) ?? 0) + 1)
      }
    }
    return { subjects: this.#subjects.size, schemas }
  }

  apply(record: RegistryRecord, timestampMs: number): void {
    switch (record.kind) {
      case 'schema':
        return record.value === null
          ? this.#remove(record.subject, record.version)
          : this.#putVersion({
              ...record.value,
              subject: record.subject,
              version: record.version,
              timestampMs,
              guid: guidOf(record.value)
            })
      case 'config':
        return setOrDelete(this.#configs, record.subject, record.value)
      case 'mode':
        return setOrDelete(this.#modes, record.subject, record.value)
      case 'delete-subject':
        for (const version of this.versions(record.subject)) {
          if (version.version <= record.version && !version.isDeleted) this.#putVersion({ ...version, isDeleted: true })
        }
        return
      case 'clear-subject':
        return this.#clear(record.subject)
      case 'max-id': {
        const ids = this.#idsOf(record.context)
        ids.recordedMax = record.id
        ids.max = Math.max(ids.max, record.id)
        return
      }
      case 'context':
        if (record.exists && record.context !== DEFAULT_CONTEXT) this.#contexts.add(record.context)
        else this.#contexts.delete(record.context)
    }
  }

  #putVersion(schema: SchemaVersion): void {
    const { subject, version, id, guid } = schema
    const ids = this.#idsOf(contextOf(subject))
    const [idOwner] = ids.versions.get(id)?.values() ?? []
    // If two registry instances concurrently assigned the same id to different schemas, the first record wins.
    if (idOwner !== undefined && idOwner.schema !== schema.schema) return
    this.#remove(subject, version)
    this.#sortedVersionCache.delete(subject)
    this.#subjects.getOrInsertComputed(subject, () => new Map<number, SchemaVersion>()).set(version, schema)
    const versionsWithId = ids.versions.getOrInsertComputed(id, () => new Map<string, SchemaVersion>())
    if ((versionsWithId.get(subject)?.version ?? 0) <= version) versionsWithId.set(subject, schema)
    ids.byGuid.set(guid, id)
    ids.max = Math.max(ids.max, id)
    for (const reference of schema.references) {
      const key = referenceKey(relativeTo(subject, reference.subject), reference.version)
      this.#referrers.getOrInsertComputed(key, () => new Set<SchemaVersion>()).add(schema)
    }
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject)
    const schema = versions?.get(version)
    if (versions === undefined || schema === undefined) return
    this.#sortedVersionCache.delete(subject)
    versions.delete(version)
    if (versions.size === 0) this.#subjects.delete(subject)
    const ids = this.#idsOf(contextOf(subject))
    const versionsWithId = ids.versions.get(schema.id)
    if (versionsWithId?.get(subject) === schema) {
      setOrDelete(versionsWithId, subject, latestWithId(schema.id, versions.values()))
    }
    if (versionsWithId?.size === 0) {
      ids.versions.delete(schema.id)
      if (ids.byGuid.get(schema.guid) === schema.id) ids.byGuid.delete(schema.guid)
    }
    for (const reference of schema.references) {
      const key = referenceKey(relativeTo(subject, reference.subject), reference.version)
      const referrers = this.#referrers.get(key)
      referrers?.delete(schema)
      if (referrers?.size === 0) this.#referrers.delete(key)
    }
  }

  #clear(scope: string | null): void {
    const { context, subject: scopeSubject } = parseSubject(scope ?? '')
    for (const subject of this.#subjects.keys()) {
      const isInScope =
        scopeSubject === '' ? context === GLOBAL_CONTEXT || contextOf(subject) === context : subject === scope
      if (!isInScope) continue
      for (const { version, isDeleted } of this.versions(subject)) if (isDeleted) this.#remove(subject, version)
    }
  }

  #idsOf(context: string): ContextIds {
    return this.#ids.getOrInsertComputed(context, () => ({
      max: 0,
      recordedMax: 0,
      versions: new Map(),
      byGuid: new Map()
    }))
  }
}

/** The scopes that a subject's settings come from, nearest first. */
export function scopesOf(subject: string | null): readonly (string | null)[] {
  const context = subject === null ? DEFAULT_CONTEXT : contextOf(subject)
  const contextScope = context === DEFAULT_CONTEXT ? null : contextPrefix(context)
  return [...new Set([subject, contextScope, contextPrefix(GLOBAL_CONTEXT)])]
}

function latestWithId(id: number, versions: Iterable<SchemaVersion>): SchemaVersion | null {
  let latest: SchemaVersion | null = null
  for (const candidate of versions)
    if (candidate.id === id && candidate.version > (latest?.version ?? 0)) latest = candidate
  return latest
}

function referenceKey(subject: string, version: number): string {
  return `${version} ${subject}`
}

function setOrDelete<K, V>(map: Map<K, V>, key: K, value: V | null): void {
  if (value === null) map.delete(key)
  else map.set(key, value)
}
