// Creates what observes the broker from construction to shutdown: its local view, health checks and instruments.
import { nodeSystem } from '@streambus/base/node'
import { observeHost, RuntimeMonitor } from '@streambus/metrics'
import { LocalView } from '../../cluster-view/local-view.ts'
import { DiskProbe } from '../../http/disk-probe.ts'
import type { Health } from '../../http/health.ts'
import { unsafeVersionWarning } from '../../metadata/protocol-version.ts'
import { countDescriptors } from '../../net/descriptor-limit.ts'
import { SHARE_GROUP_VERSION } from '../../rpc/table.ts'
import { accessGaps } from '../startup/access-gaps.ts'
import { type ClusterViewParts, createClusterView } from './cluster-view.ts'
import type { BrokerContext } from './context.ts'
import { createHealth } from './health.ts'
import { connectInstruments, type Instruments } from './instruments.ts'
import type { BrokerListener } from './listeners.ts'
import type { Running } from './running.ts'

export interface MonitoringOptions extends BrokerContext {
  /** Unlike `running`, also set during most of startup and shutdown. */
  readonly parts: () => Running | null
  readonly listeners: () => readonly BrokerListener[]
}

export interface Monitoring extends ClusterViewParts {
  readonly runtime: RuntimeMonitor
  readonly view: LocalView
  readonly diskProbe: DiskProbe
  readonly health: Health
  readonly instruments: Instruments
}

export function createMonitoring(options: MonitoringOptions): Monitoring {
  const { config, disk, clock, metrics, settings, parts } = options
  const runtime = new RuntimeMonitor(metrics, { clock, openDescriptors: countDescriptors })
  observeHost(metrics, nodeSystem)
  metrics.serveCompatibility(() => settings()['metrics.compat.enable'])
  metrics.cacheFor(() => settings()['metrics.cache.ms'])
  const view = createLocalView(options)
  const diskProbe = new DiskProbe(disk, clock)
  const health = createHealth({
    view,
    metrics,
    clock,
    disk: diskProbe,
    timeLimitMs: () => settings()['admin.health.timeout.ms'],
    uncleanablePartitions: () => parts()?.maintenance.cleaner.uncleanableCount ?? 0,
    accessGaps() {
      const image = parts()?.controller.image
      return image === undefined ? [] : accessGaps(config, image)
    },
    versionWarning() {
      const image = parts()?.controller.image
      return image === undefined ? null : unsafeVersionWarning(image)
    }
  })
  const pools = { input: options.pool, output: options.fetchPool }
  const hasShareGroups = (): boolean => (parts()?.controller.image.protocolVersion ?? 0) >= SHARE_GROUP_VERSION
  const clusterView = createClusterView({ view, clock, health, metrics, hasShareGroups, others: () => parts()?.peers })
  return {
    runtime,
    view,
    ...clusterView,
    diskProbe,
    health,
    instruments: connectInstruments({ ...options, view, pools })
  }
}

function createLocalView({ config, version, revision = '', clock, disk, listeners }: MonitoringOptions): LocalView {
  return new LocalView({
    brokerId: config.values['node.id'],
    rack: config.values['broker.rack'] || null,
    version,
    revision,
    environment: config.values['environment'],
    startedWallMs: clock.wallMs(),
    startedMonotonicMs: clock.monotonicMs(),
    clock,
    disk,
    listeners: () =>
      listeners().map(({ name, listener, connectionsMax, isInterBroker }) => {
        const { isListening, connectionCount: connections, pendingCount } = listener
        return { name, ...listener.advertised, isListening, isInterBroker, connections, connectionsMax, pendingCount }
      })
  })
}
