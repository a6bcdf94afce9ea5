// SHIM
export * from './metadata-location.ts'
