// Restores chosen topics into a running cluster.
export { brokerSource } from './broker-source.ts'
export { cutSource } from './cut-source.ts'
export { latestCutWith } from './default-cut.ts'
export { directorySource } from './directory-source.ts'
export { planTopicRestore, pointOf, type TopicPlan, type TopicRestoreOptions } from './plan.ts'
export { restoreTopics } from './restore-topics.ts'
export type { TopicSource } from './source.ts'
export { TargetCluster } from './target-cluster.ts'
