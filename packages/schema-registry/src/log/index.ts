// The entry point `./log`, which a server imports at startup: the interface to the topic, and the loader of the rest.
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
