// SHIM
export * from '../share-state/share-state-rpcs.ts'
