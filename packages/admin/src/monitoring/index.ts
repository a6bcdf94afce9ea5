export {
  type AdminAddress,
  adminUrl,
  askJson,
  getInCamelCase,
  getJson,
  isLoopback,
  UnreachableError
} from './admin-http.ts'
export { type AdminGroup, type AdminGroups, findAdminGroups, listAdminGroups } from './groups.ts'
export { type Check, checkBrokers, checkMetadata, checksOf } from './health.ts'
export { kafkaQueues } from './kafka-queues.ts'
export { gauge, type Interval, type Moment, parseExposition, quantile, rate } from './metrics.ts'
export {
  adminQueues,
  type Figures,
  type Queue,
  type QueueDetails,
  type QueuePartition,
  type QueueReader,
  type Queues
} from './queues.ts'
export { momentAfter, momentOf, type Scraped } from './scrape.ts'
