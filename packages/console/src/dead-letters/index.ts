export { deadJobs } from './dead-jobs.ts'
export type { DeadLetterStore } from './dead-letter-store.ts'
export { type DeadLetterRedrive, redriveDeadLetters } from './redrive-dead-letters.ts'
export { countOf, type DeadLetterReport, type LetterCount } from './report.ts'
