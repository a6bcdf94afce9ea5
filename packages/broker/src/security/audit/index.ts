/** Audit log verification, which can be imported without loading the broker. */
export { type AuditFile, type AuditReport, verifyAudit } from './chain.ts'
