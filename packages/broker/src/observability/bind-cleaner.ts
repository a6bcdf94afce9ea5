// SHIM
export * from './metrics/storage.ts'
