/** `streambus/queue`: job queues on share groups. It loads no broker code, and its types need no other package. */
export { LockLostError } from '../share/lock-lost-error.ts'
export { QueueError, RejectError } from './errors.ts'
export { Queue } from './queue.ts'
export type { DeclaredSchedule, Schedule, ScheduleOptions } from './schedule-types.ts'
export type {
  AddedJob,
  AddOptions,
  AddResult,
  CloseOptions,
  Codec,
  ConnectionOptions,
  Duration,
  Handler,
  Job,
  QueueOptions,
  SaslOptions,
  TlsOptions,
  Worker,
  WorkerOptions
} from './types.ts'
