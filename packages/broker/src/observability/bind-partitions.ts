// SHIM
export * from './metrics/traffic.ts'
