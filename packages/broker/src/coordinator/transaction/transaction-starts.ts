// SHIM
export * from './transaction-router.ts'
