// The outcome of a write request.
import type { RegistryRecord } from '../log/records.ts'
import type { SchemaVersion } from '../state.ts'

/** The records to append in one batch, and the result to return once they are committed. */
export interface Decision<T> {
  readonly records: readonly RegistryRecord[]
  readonly answer: T
}

export function tombstoneOf({ subject, version }: Pick<SchemaVersion, 'subject' | 'version'>): RegistryRecord {
  return { kind: 'schema', subject, version, value: null }
}
