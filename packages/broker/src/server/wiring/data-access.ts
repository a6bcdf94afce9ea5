// SHIM
export * from '../../partition-access/cluster-access.ts'
