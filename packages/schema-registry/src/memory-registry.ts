// A registry whose log is an array, for a dry run or for reading a copy of another registry's topic.
import { RegistryApi } from './http/api.ts'
import type { SchemaLog, StoredRecord } from './log/schema-log.ts'
import { Registry } from './registry/registry.ts'

export function memoryRegistry(initialRecords: readonly Omit<StoredRecord, 'offset'>[] = []): RegistryApi {
  const records: StoredRecord[] = initialRecords.map((record, offset) => ({ ...record, offset }))
  const log: SchemaLog = {
    incarnation: 'memory',
    get endOffset() {
      return records.length
    },
    async read(fromOffset, onRecord) {
      for (const record of records.slice(fromOffset)) onRecord(record)
      return records.length
    },
    async append(newRecords) {
      for (const record of newRecords) records.push({ ...record, offset: records.length, timestampMs: 0 })
    }
  }
  const ignore = (): void => {}
  const reporter = { schemaRegistered: ignore, compatibilityChecked: ignore, schemaLookedUp: ignore }
  return new RegistryApi({ registry: new Registry(log, ignore), reporter, clusterId: () => '', version: '' }, ignore)
}
