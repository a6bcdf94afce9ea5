export {
  type Acl,
  type AdminChange,
  type AdminTasks,
  type ChangeOf,
  ChangeRejected,
  type Plan,
  type Reassignment,
  type ReassignmentList
} from '@streambus/admin/changes'
export type { AccessFacts } from './access.ts'
export type {
  BrokerFacts,
  CheckFacts,
  ClusterSummary,
  DirectoryFacts,
  ListenerFacts,
  LogFacts,
  PartitionFacts,
  QuorumFacts,
  TopicFacts,
  Totals
} from './broker-facts.ts'
export type { BrokerSetting } from './broker-settings.ts'
export { handleAdminRequest } from './changes/preview-api.ts'
export type { BrokerReportFacts } from './cluster-source.ts'
export { ConsoleApi, type ConsoleSources } from './console-api.ts'
export { DeadLettersApi } from './dead-letters/dead-letters-api.ts'
export type { ConsoleAnswer } from './deprecated.ts'
export type { ConsoleRequest, ConsoleResponse, Trust } from './http.ts'
export type { LogSource, PartitionLog } from './records/log-source.ts'
export type { NewRecord, RecordStore } from './records/record-store.ts'
export { ROUTE_INPUTS } from './route-inputs.ts'
export type { AbortTarget } from './transactions.ts'
