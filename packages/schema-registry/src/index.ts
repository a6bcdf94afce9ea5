// The package's API for a server that provides a `SchemaLog`.
export { RegistryApi, registryRoutes } from './http/api.ts'
export type {
  RegistryReporter,
  /** @deprecated Use `RegistryReporter`. */
  RegistryReporter as RegistryProbe,
  RegistryRequest,
  RegistryResponse
} from './http/exchange.ts'
export { memoryRegistry } from './memory-registry.ts'
export type { Catalogue } from './registry/catalogue.ts'
export { runEncodeTask } from './registry/encode-task.ts'
export { type IdConflict, idReservations } from './registry/ids.ts'
export type { RecordCheck } from './registry/record-check.ts'
export type { RecordReader } from './registry/record-reader.ts'
export { Registry } from './registry/registry.ts'
export { type SchemaTask, SchemaTasks } from './registry/tasks.ts'
export type { SchemaCounts } from './state.ts'
