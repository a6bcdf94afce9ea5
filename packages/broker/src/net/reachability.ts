// SHIM
export * from './address-checks.ts'
