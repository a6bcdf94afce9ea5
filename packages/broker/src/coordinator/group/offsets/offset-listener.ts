// SHIM
export * from './offset-store.ts'
