// SHIM
export * from './connection-probe.ts'
