export {
  type AdminAddress,
  type AdminRequest,
  adminUrl,
  askJson,
  getInCamelCase,
  getJson,
  isLoopback,
  UnreachableError
} from './admin-http.ts'
export { type AdminGroup, type AdminGroups, findAdminGroups, listAdminGroups } from './groups.ts'
export { type Check, checkBrokers, checkMetadata, checksOf } from './health.ts'
export { gauge, type Interval, type Moment, parseExposition, quantile, rate } from './metrics.ts'
export { momentAfter, momentOf, type Scraped } from './scrape.ts'
