// SHIM
export * from './logs/replication.ts'
