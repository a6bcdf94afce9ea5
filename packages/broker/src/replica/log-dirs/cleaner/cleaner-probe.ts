// SHIM
export * from './cleaner.ts'
