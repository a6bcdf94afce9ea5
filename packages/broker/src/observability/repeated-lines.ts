// SHIM
export * from './logs/repeated-lines.ts'
