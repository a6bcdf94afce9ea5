export * from './keys.ts'
export * from './object-store.ts'
export * from './owner.ts'
