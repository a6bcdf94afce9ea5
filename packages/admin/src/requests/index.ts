export { createTopics } from './topics.ts'
