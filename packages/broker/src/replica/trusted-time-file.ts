// SHIM
export * from './retention-clock.ts'
