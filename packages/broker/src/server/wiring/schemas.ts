// SHIM
export * from '../../http/schema-registry/schema-service.ts'
