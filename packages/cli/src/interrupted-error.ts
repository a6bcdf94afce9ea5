// SHIM
export * from './errors.ts'
