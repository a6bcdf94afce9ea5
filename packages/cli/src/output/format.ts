// SHIM
export * from '@streambus/admin/format'
