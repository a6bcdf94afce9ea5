// SHIM
export * from './listener.ts'
