// The ids and titles of all dashboards, and the type that describes one dashboard.
import type { DashboardLink, Variable } from './grafana/model.ts'
import type { Section } from './layout.ts'

/** Dashboard titles by uid, in navigation order. The uid gives the URL `/d/<uid>` and the file name. */
export const BOARDS = {
  'streambus-starter': 'StreamBus Starter',
  'streambus-overview': 'StreamBus Overview',
  'streambus-performance': 'StreamBus Performance',
  'streambus-consumers': 'StreamBus Consumers',
  'streambus-queues': 'StreamBus Queues',
  'streambus-topics': 'StreamBus Topics',
  'streambus-storage': 'StreamBus Storage',
  'streambus-remote': 'StreamBus Object Store',
  'streambus-mirrors': 'StreamBus Mirrors',
  'streambus-capacity': 'StreamBus Capacity Planning',
  'streambus-security': 'StreamBus Security',
  'streambus-transactions': 'StreamBus Transactions',
  'streambus-cluster': 'StreamBus Cluster',
  'streambus-runtime': 'StreamBus Runtime',
  'streambus-logs': 'StreamBus Logs',
  'streambus-slo': 'StreamBus Service Levels',
  'streambus-monitoring': 'StreamBus Monitoring'
} as const
export type BoardUid = keyof typeof BOARDS

/** The parts that differ between dashboards. */
export interface Board {
  readonly uid: BoardUid
  readonly description: string
  /** Variables in addition to the data source, job, cluster and instance. */
  readonly variables: readonly Variable[]
  /** The links at the top. Default: one to each other dashboard. */
  readonly links?: readonly DashboardLink[]
  readonly sections: readonly Section[]
}
