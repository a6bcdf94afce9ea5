// `streambus txn find-hanging`: finds open transactions that no coordinator knows.
import {
  everyPartition,
  findHanging,
  type HangingSearchResult,
  type OpenTransaction,
  offlineNotice
} from '@streambus/admin'
import { formatTimestamp } from '@streambus/admin/format'
import type { ClusterClient } from '@streambus/wire-client'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { parseTopics, resolveTopics } from '../options/topic-selection.ts'
import { type Column, printJson, printTable } from '../output/table.ts'

export interface HangingOptions {
  readonly topic?: readonly string[]
}

export async function txnFindHanging(call: Call<HangingOptions>): Promise<number> {
  const { io, options } = call
  const { hanging, offline } = await withCluster(call, cluster => hangingOf(call, cluster))
  if (options.json) printJson(io.stdout, hanging)
  else if (hanging.length > 0) printTable(io.stdout, HANGING_COLUMNS, hanging)
  else if (offline.length === 0) io.stderr.line('no hanging transactions')
  return ExitCode.ok
}

/** Names the offline partitions on stderr. Throws UsageError, BrokerError. */
export async function hangingOf(
  { io, options }: Call<HangingOptions>,
  cluster: ClusterClient
): Promise<HangingSearchResult> {
  const { topic } = options
  const searched = topic === undefined ? everyPartition(cluster) : resolveTopics(cluster, parseTopics(topic))
  const found = await findHanging(cluster, await searched)
  for (const notice of offlineNotice(found.offline)) io.stderr.line(`streambus: ${notice}`)
  return found
}

export const HANGING_COLUMNS: readonly Column<OpenTransaction>[] = [
  { title: 'TOPIC', value: row => row.topic, canTruncate: true },
  { title: 'PARTITION', value: row => row.partition, align: 'right' },
  { title: 'FROM OFFSET', value: row => row.startOffset, align: 'right' },
  { title: 'LAST RECORD', value: row => formatTimestamp(row.lastTimestampMs) },
  { title: 'PRODUCER', value: row => row.producerId, align: 'right' },
  { title: 'EPOCH', value: row => row.producerEpoch, align: 'right', canOmit: true }
]
