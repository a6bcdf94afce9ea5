// SHIM
export * from './acceptor.ts'
