// SHIM
export * from './logs/log.ts'
