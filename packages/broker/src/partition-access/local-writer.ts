// SHIM
export * from './local-access.ts'
