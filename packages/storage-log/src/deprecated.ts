// Released names of exports that have been renamed.

export type {
  /** @deprecated Use `AppendErrorName`. */
  AppendErrorName as AppendRefusal
} from './errors.ts'
export {
  /** @deprecated Use `AppendError`. */
  AppendError as AppendRefused,
  /** @deprecated Use `isResourceExhausted`. */
  isResourceExhausted as isShortage
} from './errors.ts'
export type {
  /** @deprecated Use `LogReporter`. */
  LogReporter as LogProbe,
  /** @deprecated Use `TornTail`. */
  TornTail as KeptTail
} from './log-reporter.ts'
export {
  /** @deprecated Use `SILENT_LOG_REPORTER`. */
  SILENT_LOG_REPORTER as SILENT_LOG_PROBE
} from './log-reporter.ts'
export type {
  /** @deprecated Use `RetentionSettings`. */
  RetentionSettings as KeepSettings
} from './retention.ts'
export {
  /** @deprecated Use `maxRetained`. */
  maxRetained as keptAtMost
} from './retention.ts'
