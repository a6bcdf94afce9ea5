// SHIM
export * from './plain.ts'
