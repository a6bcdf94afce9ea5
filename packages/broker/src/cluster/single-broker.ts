// SHIM
export * from './peers.ts'
