/** The real clock, randomness and disk. Only composition roots import from here. */
export { nodeClock } from './clock.ts'
export { keepsNames, nodeDisk } from './disk.ts'
export { type LineOutput, lineOutput } from './line-output.ts'
export { lockHolder } from './lock-file.ts'
export { type Place, placeOf } from './place.ts'
export { nodePrng } from './prng.ts'
export { inNextTurn } from './real-timers.ts'
export { nodeSystem, type System } from './system.ts'
