// SHIM
export * from './listener-settings.ts'
