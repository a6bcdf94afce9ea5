// SHIM
export * from './dynamic.ts'
