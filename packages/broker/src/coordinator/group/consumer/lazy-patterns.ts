// SHIM
export * from './subscription-regex.ts'
