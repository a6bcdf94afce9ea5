// SHIM
export * from '@streambus/admin/monitoring'
