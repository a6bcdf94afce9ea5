// SHIM
export * from './leadership.ts'
