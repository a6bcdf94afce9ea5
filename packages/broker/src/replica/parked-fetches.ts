// SHIM
export * from './fetch-watchers.ts'
