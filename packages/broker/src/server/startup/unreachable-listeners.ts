// SHIM
export * from './open-ports.ts'
