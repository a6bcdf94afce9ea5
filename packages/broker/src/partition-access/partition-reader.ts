// SHIM
export * from './partition-access.ts'
