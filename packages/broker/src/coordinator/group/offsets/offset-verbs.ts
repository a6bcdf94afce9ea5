// SHIM
export * from './offset-metadata-manager.ts'
