export { type GroupResult, groupsOf, verifyGroups } from './verify-groups.ts'
export { type Mirror, type PartitionResult, topicsOf, verifyTopics } from './verify-topics.ts'
