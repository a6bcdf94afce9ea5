export { afterTurn } from './after-turn.ts'
export { PauseDetector } from './pause-detector.ts'
export { SharedResult } from './shared-result.ts'
export { backoffMs, Sleeper, sleep, waitAtMost } from './sleep.ts'
export {
  BackgroundTasks,
  lockstepQueue,
  runInLockstep,
  runSliced,
  type SteppedWork,
  slicedResult,
  slicedResultOrSync,
  timeSlicer
} from './time-slices.ts'
