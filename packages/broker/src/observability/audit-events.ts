// SHIM
export * from './audit/audit-events.ts'
