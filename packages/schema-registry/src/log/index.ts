// The `./log` entry point, imported at startup. Exports the `_schemas` topic interface and the lazy registry loader.
export { loadRegistry } from '../load.ts'
export {
  type LogPosition,
  type NewRecord,
  SCHEMAS_TOPIC,
  type SchemaLog,
  SchemaLogError,
  type StoredRecord,
  WriterFenced
} from './schema-log.ts'
