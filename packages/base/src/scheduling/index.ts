export { afterTurn } from './after-turn.ts'
export { PauseDetector } from './pause-detector.ts'
export { type PacedTask, type PeriodicTask, PeriodicTasks, type TaskFailure } from './periodic-tasks.ts'
export { SharedResult } from './shared-result.ts'
export { Sleeper } from './sleeper.ts'
export {
  BackgroundTasks,
  lockstepQueue,
  PERIODIC_SLICE_MS,
  runInLockstep,
  runSliced,
  type SteppedWork,
  slicedResult,
  slicedResultOrSync,
  timeSlicer
} from './time-slices.ts'
export { backoffMs, nextBackoffMs, sleep, waitAtMost } from './wait.ts'
