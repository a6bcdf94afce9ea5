// SHIM
export * from './broker-view.ts'
