// SHIM
export * from './metadata-home.ts'
