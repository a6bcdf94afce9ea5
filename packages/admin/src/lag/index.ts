export type { GroupDetails, GroupEvent, GroupFacts, MemberFacts, PartitionLagFacts } from './group-facts.ts'
export { type Seen, type Standing, statusOf, statusText } from './group-status.ts'
export { AT_REST, agoText, BEHIND_SECONDS, type LagReason, reasonOf } from './lag-reason.ts'
