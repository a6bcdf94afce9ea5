// SHIM
export * from './coordinator-requests.ts'
