// The cluster page's data: every broker with its disks, the metadata quorum, and this broker's listeners.
import type {
  BrokerFacts,
  ClusterSummary,
  DirectoryFacts,
  QuorumFacts,
  RemoteFacts,
  ReplicaFacts
} from './broker-facts.ts'
import type { BrokerReportFacts, Completeness } from './cluster-source.ts'
import { type HomeSources, internalTopicsOf } from './home.ts'

interface ClusterSources extends HomeSources {
  /** The effective min.insync.replicas of a partition. Default: 1. */
  readonly minInSync?: (topic: string, partition: number) => number
}

export interface ClusterPage extends ClusterSummary, Completeness {
  /** One report for each broker that responded. */
  readonly reports: readonly BrokerReportFacts[]
  readonly brokerId: number
  readonly version: string
  readonly revision: string
  readonly status: string
  readonly nowMs: number
  readonly upMs: number
  readonly counts: { readonly topics: number; readonly partitions: number }
  readonly listeners: readonly {
    readonly name: string
    readonly address: string
    readonly isListening: boolean
    readonly connections: number
    readonly connectionsMax: number
  }[]
  readonly quorum: QuorumFacts
  /** The partition counts, summed over the brokers that responded. */
  readonly replicas: ReplicaFacts
  /** Partitions without a leader. */
  readonly offline: number
  /** The internal topics' share of `counts`, `offline`, `replicas` and `reports`, by this broker's metadata. */
  readonly internal: ClusterPage['counts'] & {
    readonly offline: number
    readonly replicas: ReplicaFacts
    readonly reports: readonly (ReplicaFacts & { readonly id: number })[]
  }
  /** The state of remote storage. Null if there is no object store. */
  readonly remote: RemoteFacts | null
  readonly directories: readonly (Pick<DirectoryFacts, 'path'> & {
    readonly brokerId: number
    readonly used: number
    /** Free bytes. Null if the filesystem does not respond. */
    readonly free: number | null
    readonly size: number | null
    /** Null if the directory is healthy. */
    readonly problem: string | null
  })[]
}

export async function clusterOf(sources: ClusterSources): Promise<ClusterPage> {
  const { facts, cluster } = sources
  const nowMs = sources.wallMs()
  const [{ value: reports, missingBrokers }, remote] = await Promise.all([
    cluster.brokers({ withChecks: true }),
    cluster.remoteStorage?.()
  ])
  const { topics, partitions } = facts.counts()
  const listeners = facts.listeners()
  return {
    ...facts.cluster(),
    missingBrokers,
    reports,
    brokers: brokersOf(facts),
    brokerId: facts.brokerId,
    version: facts.version,
    revision: facts.revision,
    status: facts.status(),
    nowMs,
    upMs: nowMs - facts.startedWallMs,
    counts: { topics, partitions },
    listeners: listeners.map(({ name, host: boundHost, port, isListening, connections, connectionsMax }) => {
      const address = `${boundHost.includes(':') ? `[${boundHost}]` : boundHost}:${port}`
      return { name, address, isListening, connections, connectionsMax }
    }),
    quorum: facts.quorum(),
    replicas: replicasOf(reports),
    offline: facts.partitionHealth?.().offline ?? 0,
    internal: internalShareOf(sources, reports),
    remote: remote?.value ?? null,
    directories: reports.flatMap(({ id: brokerId, directories }) =>
      directories.map(({ path, usedBytes: used, availableBytes: free, totalBytes: size, problem }) => {
        return { brokerId, path, used, free, size, problem }
      })
    )
  }
}

function internalShareOf(sources: ClusterSources, brokers: readonly BrokerReportFacts[]): ClusterPage['internal'] {
  const topics = internalTopicsOf(sources)
  const partitions = topics.flatMap(topic => topic.partitions.map(each => ({ ...each, topic: topic.name })))
  const reports = brokers.map(({ id }) => {
    const led = partitions.filter(({ leader }) => leader === id)
    const short = led.filter(({ isr, replicas }) => isr.length < replicas.length)
    const belowMin = short.filter(({ topic, index, isr }) => isr.length < (sources.minInSync?.(topic, index) ?? 1))
    return { id, led: led.length, underReplicated: short.length, underMinIsr: belowMin.length }
  })
  const offline = partitions.filter(({ leader }) => leader === -1).length
  return { topics: topics.length, partitions: partitions.length, offline, replicas: replicasOf(reports), reports }
}

export function replicasOf(reports: readonly ReplicaFacts[]): ReplicaFacts {
  const sum = (name: keyof ReplicaFacts): number => reports.reduce((total, report) => total + report[name], 0)
  return { led: sum('led'), underReplicated: sum('underReplicated'), underMinIsr: sum('underMinIsr') }
}

/** This broker's advertised `host:port`. */
export function bootstrapOf(facts: BrokerFacts): string {
  const broker = brokersOf(facts).find(({ id }) => id === facts.brokerId)
  if (broker === undefined) return ''
  return `${broker.host.includes(':') ? `[${broker.host}]` : broker.host}:${broker.port}`
}

/** A broker on an ephemeral port has port 0 in the metadata, so the bound port is used instead. */
function brokersOf(facts: BrokerFacts): ClusterSummary['brokers'] {
  const port = facts.listeners()[0]?.port ?? 0
  return facts.cluster().brokers.map(each => ({ ...each, port: each.port || port }))
}
