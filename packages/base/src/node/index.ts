/** The real clock, randomness and disk. Only composition roots import from here. */

export { keepsNames } from '../deprecated.ts'
export { nodeDisk, type Place, placeOf, supportsDirectoryFsync } from './disk.ts'
export { type LineOutput, lineOutput } from './line-output.ts'
export { lockHolder } from './lock-file.ts'
export { inNextTurn } from './real-timers.ts'
export { nodeClock, nodePrng, nodeSystem, type System } from './system.ts'
