export type {
  CheckResult,
  /** @deprecated Use `CheckResult`. */
  CheckResult as Finding,
  State
} from './check-result.ts'
export { attempt, type DoctorFacts, type FileFacts } from './facts.ts'
export { type AdminOptions, gatherAdmin } from './gather-admin.ts'
export { gatherKafka, type KafkaOptions } from './gather-kafka.ts'
export { runChecks, tally } from './run-checks.ts'
