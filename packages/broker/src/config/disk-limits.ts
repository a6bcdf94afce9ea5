// SHIM
export * from './settings/disk.ts'
