// Creates the admin server of a running broker, with its routes and tokens.
import type { Clock, Disk, Prng } from '@streambus/base'
import type { History } from '@streambus/console/history'
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView, OpenPort } from '../../cluster-view/broker-view.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import { type Address, isLoopback } from '../../config/listeners.ts'
import type { Config, HttpAddress } from '../../config/load.ts'
import type { ConfigValues } from '../../config/schema.ts'
import type { Health } from '../../http/health.ts'
import { httpsOf } from '../../http/https.ts'
import type { AdminResponse } from '../../http/route.ts'
import { adminRoutes } from '../../http/routes/index.ts'
import { AdminServer } from '../../http/server.ts'
import type { Tokens } from '../../http/tokens.ts'
import { isOpenPath } from '../../http/users.ts'
import type { AuditEvents } from '../../observability/audit/audit-events.ts'
import type { Log, LogControl } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'
import { type RunningParts, WebConsole } from './console.ts'
import { httpSecurity } from './http-access.ts'
import type { SchemaService } from './schemas.ts'

export interface AdminOptions {
  readonly config: Config
  /** The effective settings. */
  readonly settings: () => ConfigValues
  readonly disk: Disk
  readonly clock: Clock
  readonly prng: Prng
  readonly log: Log
  readonly logControl: LogControl
  readonly repeated: RepeatedLines
  readonly audit: AuditEvents | null
  readonly view: BrokerView
  readonly cluster: ClusterView
  readonly ports: () => readonly OpenPort[]
  readonly health: Health
  readonly history: History
  readonly metrics: BrokerMetrics
  readonly schemas: Pick<SchemaService, 'mounted' | 'recordReader' | 'catalogue'>
  /** Null while the broker starts or stops. */
  readonly running: () => RunningParts | null
  /** The Kafka listener's `host:port`, for the log line about Kafka clients that connect to the admin port. */
  readonly kafkaAddress: () => string
}

/** Rejects with a message for the operator if the token file or a certificate is unusable. */
export async function createAdminServer(address: HttpAddress, options: AdminOptions): Promise<AdminServer> {
  const log = options.log.named('admin')
  const { tokens, users, accessOf } = httpSecurity('ADMIN', options)
  if (!isLoopback(address.host) && users === null) warnOfOpenAddress(address, tokens, log)
  const heapSnapshotBytesMax = (): number => options.settings()['admin.heap.snapshot.max.bytes']
  const webConsole = new WebConsole(options)
  const page = (acceptEncoding: string | undefined): Promise<AdminResponse> => webConsole.page(acceptEncoding)
  const routes = adminRoutes({ ...options, log, heapSnapshotBytesMax, page })
  const mounted = [options.schemas.mounted, webConsole.mounted]
  const isMetricsOpen = options.config.values['admin.metrics.open']
  const isOpen = (path: string): boolean => isOpenPath(path, isMetricsOpen)
  const tls = address.isTls ? await httpsOf('ADMIN', { ...options, isOpen }) : null
  return new AdminServer({ ...address, ...options, log, tokens, users, accessOf, isOpen, routes, mounted, tls })
}

function warnOfOpenAddress({ host }: Address, tokens: Tokens, log: Log): void {
  const levels = tokens.isConfigured ? '' : ', and change log levels: set admin.tokens'
  const message = `admin.listener is bound to ${host || 'all addresses'}: any client that can connect can see topics, groups and metrics${levels}`
  log.warn(message, { event: 'open_listener', host })
}
