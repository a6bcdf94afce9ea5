// SHIM
export * from './metrics/topic-slots.ts'
