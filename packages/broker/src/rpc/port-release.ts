// SHIM
export * from './table.ts'
