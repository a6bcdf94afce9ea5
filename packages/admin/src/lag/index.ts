export type { GroupDetails, GroupEvent, GroupFacts, MemberFacts, PartitionLagFacts } from './group-facts.ts'
export { type LagEvaluation, type LagSummary, statusOf, statusText } from './group-status.ts'
export { BEHIND_SECONDS, durationText, explainLag, type LagReason, NON_REBALANCING_STATES } from './lag-reason.ts'
export type { JobCounts, JobFacts, JobTotals, QueueWorker } from './queue-facts.ts'
