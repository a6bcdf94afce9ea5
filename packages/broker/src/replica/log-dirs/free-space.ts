// SHIM
export * from './space-watch.ts'
