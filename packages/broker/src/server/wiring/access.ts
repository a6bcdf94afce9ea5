// SHIM
export * from '../../config/authorizer.ts'
