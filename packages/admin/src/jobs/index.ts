export {
  DEAD_LETTER_SETTING,
  type DeadJobs,
  type JobDetails,
  JobError,
  jobFields,
  recordFields,
  stateText
} from './job-details.ts'
export { JobOperations, type JobPlan } from './job-operations.ts'
