// SHIM
export * from './in-flight-record.ts'
