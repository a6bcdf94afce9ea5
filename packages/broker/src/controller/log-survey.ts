// Collects the replicas' log reports for elections, with one RPC per broker.
import { isFaultAt } from '@streambus/base'
import type { MetadataImage } from '../metadata/image.ts'
import type { LogReport } from '../rpc/log-report.ts'
import { isAvailable, type LogReports, type PartitionName } from './cluster-commands.ts'

export interface DescribedLogs {
  /** The broker epoch of the process that has read the logs. */
  readonly brokerEpoch: number
  /** The reports, in request order. An entry is null if the broker has not opened that partition. */
  readonly reports: readonly (LogReport | null)[]
}

/** Requests a broker's log reports. Resolves with null if the broker does not respond. */
export type DescribeLogs = (nodeId: number, partitions: readonly PartitionName[]) => Promise<DescribedLogs | null>

/** Requests reports from the available replicas of those `partitions` that have no leader. */
export async function surveyLogs(
  image: MetadataImage,
  partitions: readonly PartitionName[],
  describe: DescribeLogs
): Promise<LogReports> {
  const isLive = (nodeId: number): boolean => isAvailable(image, nodeId)
  const liveReplicas = partitions.flatMap(({ topicId, index }) => {
    const { leader, leaderEpoch = -1, replicas = [] } = image.topicById(topicId)?.partitions[index] ?? {}
    return leader === -1 ? replicas.filter(isLive).map(nodeId => ({ nodeId, topicId, index, leaderEpoch })) : []
  })
  const reportsByReplica = new Map<string, { readonly brokerEpoch: number; readonly report: LogReport }>()
  const requests = [...Map.groupBy(liveReplicas, ({ nodeId }) => nodeId)].map(async ([nodeId, hostedReplicas]) => {
    const names = hostedReplicas.map(({ topicId, index }) => ({ topicId, index }))
    const { brokerEpoch = -1, reports = [] } = (await describe(nodeId, names)) ?? {}
    if (isFaultAt('a log report is lost')) return
    for (const [i, replica] of hostedReplicas.entries()) {
      const report = reports[i] ?? null
      if (report !== null) reportsByReplica.set(keyOf(replica), { brokerEpoch, report })
    }
  })
  await Promise.all(requests)
  // A report stays valid until the partition has had another leader, or the broker has restarted.
  return (topicId, { index, leaderEpoch, replicas }) => {
    const reports = new Map<number, LogReport>()
    for (const nodeId of replicas.filter(isLive)) {
      const entry = reportsByReplica.get(keyOf({ nodeId, topicId, index, leaderEpoch }))
      if (entry !== undefined && entry.brokerEpoch === image.brokers.get(nodeId)?.epoch)
        reports.set(nodeId, entry.report)
    }
    return reports
  }
}

function keyOf(replica: PartitionName & { readonly nodeId: number; readonly leaderEpoch: number }): string {
  return `${replica.topicId}/${replica.index}/${replica.leaderEpoch}/${replica.nodeId}`
}
