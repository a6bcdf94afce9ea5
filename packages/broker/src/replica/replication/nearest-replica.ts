// SHIM
export * from '../follower-reader.ts'
