// SHIM
export * from './follower-fetch-state.ts'
