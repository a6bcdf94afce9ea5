// Keeps schema ids unique: preserves the highest id across hard deletes, and detects conflicting records.
import { decodeRecord, encodeRecord, type RegistryRecord, type StoredSchema } from '../log/records.ts'
import type { NewRecord } from '../log/schema-log.ts'
import type { RegistryState } from '../state.ts'
import { contextOf } from '../subject-name.ts'
import { effectiveMode } from './settings.ts'

/** A stored record that reuses an id or a version number, as happens when two registries write without fencing. */
export interface IdConflict {
  readonly offset: number
  readonly id: number
  readonly subject: string
  readonly version: number
  readonly message: string
}

/** Detects a reused id or version number. Must be called before `record` is applied. */
export function conflictOf(state: RegistryState, record: RegistryRecord, offset: number): IdConflict | null {
  if (record.kind !== 'schema' || record.value === null) return null
  const { subject, version, value } = record
  const location = { offset, id: value.id, subject, version }
  const [owner] = state.byId(contextOf(subject), value.id)
  const reuse = owner === undefined ? null : describeIdReuse(owner, value)
  if (owner !== undefined && reuse !== null) {
    const ownerName = `version ${owner.version} of ${owner.subject}`
    const message = `schema id ${value.id} belongs to ${ownerName}; version ${version} of ${subject} reuses it ${reuse}`
    return { ...location, message }
  }
  const replacedVersion = state.version(subject, version)
  if (replacedVersion === undefined || replacedVersion.id === value.id || effectiveMode(state, subject) === 'IMPORT')
    return null
  return {
    ...location,
    message: `version ${version} of ${subject} had schema id ${replacedVersion.id}; id ${value.id} replaces it`
  }
}

/**
 * Compares two versions with the same schema id. Returns the last words of the conflict message, or null if they are
 * the same schema. If their texts are equal, the registry keeps both, because clients may depend on them.
 */
function describeIdReuse(owner: StoredSchema, other: StoredSchema): string | null {
  if (owner.schema !== other.schema) return 'and is ignored'
  if (owner.schemaType !== other.schemaType) return `as ${other.schemaType} instead of ${owner.schemaType}`
  const keyOf = ({ references }: StoredSchema): string =>
    references
      .map(({ name, subject, version }) => JSON.stringify([name, subject, version]))
      .sort()
      .join()
  return keyOf(owner) === keyOf(other) ? null : 'with other references'
}

/** The records to write with `records` so that compaction cannot erase the highest id of a context. */
export function maxIdRecords(state: RegistryState, records: readonly RegistryRecord[]): RegistryRecord[] {
  const schemas = records.filter(record => record.kind === 'schema')
  return [...Map.groupBy(schemas, ({ subject }) => contextOf(subject))].flatMap(([context, changes]) => {
    const id = state.maxId(context)
    if (state.recordedMaxId(context) >= id || changes.some(({ value }) => value !== null && value.id >= id)) return []
    const isRemoved = changes.some(({ subject, version }) => state.version(subject, version)?.id === id)
    return isRemoved || state.byId(context, id).length === 0 ? [{ kind: 'max-id', context, id } as const] : []
  })
}

/** Returns `max-id` records for a new `_schemas` topic, so that the registry never reuses a schema id from `log`. */
export function idReservations(log: readonly NewRecord[]): NewRecord[] {
  const maxIds = new Map<string, number>()
  const reserve = (context: string, id: number): unknown => maxIds.set(context, Math.max(id, maxIds.get(context) ?? 0))
  for (const storedRecord of log) {
    try {
      const record = decodeRecord({ ...storedRecord, offset: 0, timestampMs: 0 })
      if (record?.kind === 'max-id') reserve(record.context, record.id)
      else if (record?.kind === 'schema' && record.value !== null) reserve(contextOf(record.subject), record.value.id)
    } catch {
      // Skip a corrupt record, as the registry does when it reads the log.
    }
  }
  return Array.from(maxIds, ([context, id]) => encodeRecord({ kind: 'max-id', context, id }))
}
