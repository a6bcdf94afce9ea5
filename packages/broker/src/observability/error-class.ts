// SHIM
export * from './metrics/response-errors.ts'
