// SHIM
export * from '@streambus/admin/acl'
