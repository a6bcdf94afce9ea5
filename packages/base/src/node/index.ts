/** The real clock, random source and disk. Only startup code imports them; other modules have them injected. */

export { keepsNames } from '../deprecated.ts'
export { nodeDisk, type Place, placeOf, supportsDirectoryFsync } from './disk.ts'
export { tuneGcForDownloads } from './download-gc.ts'
export { collectReportedGarbage, compactWhenIdle, gcFunction } from './garbage-collector.ts'
export { type LineOutput, lineOutput } from './line-output.ts'
export { lockHolder } from './lock-file.ts'
export { inNextTurn } from './real-timers.ts'
export { afterAbout } from './shared-timers.ts'
export { nodeClock, nodePrng, nodeSystem, type System } from './system.ts'
export { postEvent, serveTasks, WorkerThread } from './worker-thread.ts'
