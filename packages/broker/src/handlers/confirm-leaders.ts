// SHIM
export * from './current-leaders.ts'
