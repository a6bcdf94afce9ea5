// SHIM
export * from './metrics/requests.ts'
