// SHIM
export * from './config-catalogue.ts'
