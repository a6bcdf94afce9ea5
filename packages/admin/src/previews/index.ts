export { adminTasks } from './admin-tasks.ts'
export type { QueueAccess, TopicRules } from './context.ts'
export type { ReplicaSizeSource } from './replica-sizes.ts'
