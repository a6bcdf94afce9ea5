export {
  decodeMirrorStatus,
  encodeMirrorStatus,
  type MirrorDefinition,
  type MirroredTopicStatus,
  type MirrorProblem,
  type MirrorProgress,
  type MirrorStatus
} from './mirror-status.ts'
export { createTopics } from './topics.ts'
