// Starts an admin server on a free port, for tests.

import { type ClientBudget, createClientBudget } from '@streambus/base/budget'
import { nodeClock, nodePrng } from '@streambus/base/node'
import { NO_EVENTS } from '@streambus/diagnosis/history'
import { type BrokerMetrics, createBrokerMetrics } from '@streambus/metrics'
import { MemoryDisk } from '@streambus/testkit'
import { ADMIN_TOKEN } from '../../src/config/settings/admin.ts'
import { DiskProbe } from '../../src/http/disk-probe.ts'
import { createHealth } from '../../src/http/health-checks.ts'
import type { MountedApi } from '../../src/http/mounted.ts'
import { type AdminResponse, json, type Route } from '../../src/http/route.ts'
import { adminRoutes } from '../../src/http/routes/index.ts'
import { type AdminLimits, AdminServer, type AdminTls } from '../../src/http/server.ts'
import { Tokens } from '../../src/http/tokens.ts'
import { createPinoLog } from '../../src/observability/logs/pino-log.ts'
import { RepeatedLines } from '../../src/observability/logs/repeated-lines.ts'
import { bindState } from '../../src/observability/metrics/broker.ts'
import { NO_OTHER_BROKERS } from '../../src/rpc/other-brokers.ts'
import { createClusterView } from '../../src/server/wiring/monitoring.ts'
import { capturedLog, type Line } from '../observability/captured-log.ts'
import { FakeBrokerView } from '../observability/fake-broker-view.ts'
import { ManualClock } from '../observability/manual-clock.ts'

export interface RunningServer {
  readonly url: string
  readonly port: number
  readonly view: FakeBrokerView
  readonly metrics: BrokerMetrics
  /** Where the storage check writes: `/data`. */
  readonly disk: MemoryDisk
  readonly clock: ManualClock
  readonly lines: Line[]
  readonly server: AdminServer
}

export const TOKEN = 'test-token-0123456789'

/** Starts an admin server on an ephemeral port. Responses use a manual clock, and timeouts the real one. */
export async function startServer(
  extra: readonly Route[] = [],
  listed: readonly string[] = [],
  heapSnapshotBytes = 2 ** 40,
  {
    metrics = createBrokerMetrics(),
    limits = {},
    tls = null,
    clientBudget = createClientBudget(),
    mounted = []
  }: {
    metrics?: BrokerMetrics
    limits?: Partial<AdminLimits>
    tls?: AdminTls | null
    clientBudget?: ClientBudget
    mounted?: MountedApi[]
  } = {}
): Promise<RunningServer> {
  const view = new FakeBrokerView()
  const clock = new ManualClock()
  const { log, lines } = capturedLog()
  bindState(metrics, view, clock)
  const disk = new MemoryDisk()
  disk.makeDirectory('/data')
  const health = createHealth({
    view,
    metrics,
    clock,
    disk: new DiskProbe(disk, clock),
    timeLimitMs: () => 2_000,
    uncleanablePartitions: () => 0,
    versionWarning: () => null,
    accessGaps: () => []
  })
  const identity = { clock, version: view.version, environment: view.environment, brokerId: 1, clusterId: () => null }
  const { control: logControl } = createPinoLog({ ...identity, level: 'info', destination: { write() {} } })
  const server = new AdminServer({
    host: '127.0.0.1',
    port: 0,
    clientBudget,
    mounted,
    routes: [
      ...adminRoutes({
        view,
        cluster: createClusterView({
          view,
          clock,
          health,
          metrics,
          clients: null,
          others: NO_OTHER_BROKERS,
          diagnosis: async () => null,
          history: async () => NO_EVENTS,
          hasShareGroups: () => true
        }).clusterView,
        health,
        metrics,
        clock,
        log,
        logControl,
        heapSnapshotBytesMax: () => heapSnapshotBytes
      }),
      ...extra
    ],
    metrics,
    clock: nodeClock,
    prng: nodePrng,
    log,
    repeated: new RepeatedLines(clock),
    tokens: new Tokens({ listed, filePath: null, format: ADMIN_TOKEN, disk, clock, onProblem() {} }),
    kafkaAddress: () => '127.0.0.1:9092',
    limits,
    tls
  })
  const { port } = await server.start()
  return {
    url: `${tls === null ? 'http' : 'https'}://127.0.0.1:${port}`,
    port,
    view,
    metrics,
    disk,
    clock,
    lines,
    server
  }
}

/** `GET /held`, which responds once it is released. */
export function heldRoute(): { readonly held: Route; readonly release: () => void } {
  const { promise, resolve } = Promise.withResolvers<void>()
  const handle = async (): Promise<AdminResponse> => {
    await promise
    return json(200, {})
  }
  return { held: { method: 'GET', path: '/held', summary: '', handle }, release: () => resolve() }
}
