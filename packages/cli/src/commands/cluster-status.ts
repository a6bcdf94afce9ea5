// `streambus cluster status`: shows the state of the brokers, with a remedy for each problem.

import {
  type Balance,
  type BrokerState,
  type ClusterFinding,
  type ClusterState,
  describePendingUpgrade,
  diagnoseCluster,
  fractionCopied,
  leavingIdsOf,
  type OngoingReassignment,
  type PendingUpgrade,
  partitionName,
  type ReplicaSizes,
  readBalance,
  readClusterState,
  readMirrorInventory,
  readPendingUpgrade,
  readReplicaSizes,
  remainingText,
  topicsOnOneBroker,
  viaAnyBroker
} from '@streambus/admin'
import { stoppedTopicFindings } from '@streambus/admin/requests'
import { counted, countedWithInternal } from '@streambus/base/format'
import { countedPartitions, userPartitions } from '@streambus/diagnosis'
import type { ClusterClient } from '@streambus/wire-client'
import type { AdminOption } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { bold, printFields, printIndented, printJson, printTable } from '../output/table.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from '../output/watch.ts'
import {
  hasUnreadableRecords,
  type RemoteStatus,
  type RemoteStatusReader,
  remoteFindings,
  remoteStatusFields,
  remoteStatusReader
} from '../remote-storage.ts'
import type { Sink } from '../sink.ts'
import { clientSoftware } from '../version.ts'

interface Status {
  readonly state: ClusterState
  readonly findings: readonly ClusterFinding[]
  /** Replica sizes of the partitions being reassigned. */
  readonly sizes: ReplicaSizes
  /** An upgrade that is not finalized. This is not a problem: operators delay that step to allow a rollback. */
  readonly pendingUpgrade: PendingUpgrade | null
  /** Null if the cluster has no object store. */
  readonly remoteStorage: RemoteStatus | null
  /** Null if the cluster does not report it. */
  readonly balance: Balance | null
  /** The names of the mirrors. Null if they could not be read. */
  readonly mirrors: readonly string[] | null
}

const REASSIGNMENT_ROWS_MAX = 10
/** Raft's terms for the values of the JSON field `metadata`. */
const QUORUM_ROLES: Readonly<Record<string, string>> = { leads: 'leader', votes: 'voter', follows: 'observer' }

export async function clusterStatus(call: Call<WatchOptions & AdminOption>): Promise<number> {
  const { io, options } = call
  const readRemote = remoteStatusReader(call)
  if (isWatching(call)) {
    return watchCluster(call, 'the cluster', async cluster => {
      const status = await readStatus(cluster, readRemote)
      return printedLines(io.stdout, sink => printStatus(sink, status))
    })
  }
  const status = await withCluster(call, cluster => readStatus(cluster, readRemote))
  if (options.json) printJson(io.stdout, toJson(status))
  else printStatus(io.stdout, status)
  // Scripts poll this command during restarts and reassignments, so other findings do not change the exit code.
  return hasUnreadableRecords(status.remoteStorage) ? ExitCode.failure : ExitCode.ok
}

async function readStatus(cluster: ClusterClient, readRemote: RemoteStatusReader): Promise<Status> {
  const state = await readClusterState(cluster)
  const sizes: ReplicaSizes = state.moves.length === 0 ? () => 0 : await readReplicaSizes(cluster, state.brokers)
  const [pendingUpgrade, remoteStorage, balance, inventory] = await Promise.all([
    readPendingUpgrade(cluster, clientSoftware(), state.brokers),
    readRemote(cluster, state),
    // The rest of the status must be shown even if the controller fails meanwhile.
    readBalance(cluster, state).catch(() => null),
    readMirrorInventory(viaAnyBroker(cluster)).catch(() => null)
  ])
  return {
    state,
    findings: [
      ...diagnoseCluster(state),
      ...remoteFindings(remoteStorage),
      ...(inventory === null ? [] : stoppedTopicFindings(inventory))
    ],
    sizes,
    pendingUpgrade,
    remoteStorage,
    balance,
    mirrors: inventory?.mirrors.map(({ name }) => name) ?? null
  }
}

function rowOf({ partitions, quorum }: ClusterState, { id, ...broker }: BrokerState) {
  const hostedPartitions = partitions.filter(({ replicas }) => replicas.includes(id))
  const isMemberOf = (members: readonly { readonly id: number }[] = []): boolean => members.some(each => each.id === id)
  const observerRole = isMemberOf(quorum?.observers) ? 'follows' : null
  return {
    id,
    ...broker,
    leads: hostedPartitions.filter(({ leader }) => leader === id).length,
    replicas: hostedPartitions.length,
    notInSync: hostedPartitions.filter(({ inSync }) => !inSync.includes(id)).length,
    metadata: quorum?.leaderId === id ? 'leads' : isMemberOf(quorum?.voters) ? 'votes' : observerRole
  }
}

function toJson({ state, findings, sizes, pendingUpgrade, remoteStorage, balance }: Status) {
  return {
    clusterId: state.clusterId,
    isHealthy: findings.length === 0,
    findings,
    brokers: state.brokers.map(broker => rowOf(state, broker)),
    metadataLeader: state.quorum?.leaderId ?? null,
    moves: state.moves.map(move => ({ ...move, copied: fractionCopied(state, sizes, move) })),
    topicsOnOneBroker: topicsOnOneBroker(state),
    pendingUpgrade,
    balance,
    ...(remoteStorage && { remoteStorage })
  }
}

function printStatus(sink: Sink, status: Status): void {
  const { state, findings, mirrors } = status
  const { clusterId, brokers, partitions } = state
  const topicCount = (some: ClusterState['partitions']): number => new Set(some.map(({ topic }) => topic)).size
  const userTopics = topicCount(userPartitions(partitions))
  const topics = countedWithInternal(userTopics, topicCount(partitions) - userTopics, 'topic')
  printFields(sink, [
    ['cluster', clusterId],
    ['holds', `${topics} with ${countedPartitions(partitions)}`],
    ...remoteStatusFields(status.remoteStorage),
    ...(mirrors?.length === 0
      ? []
      : [['mirrors', `${mirrors?.join(', ') ?? '?'}; \`streambus mirror status\` shows their health`] as const]),
    ['state', findings.length === 0 ? 'healthy' : `${counted(findings.length, 'problem')}, see below`]
  ])
  printBrokers(sink, status)
  printReassignments(sink, status)
  printBalancing(sink, status)
  for (const { problem, wayOut } of findings) {
    sink.line('')
    sink.line(bold(sink, problem))
    printIndented(sink, wayOut)
  }
  printPendingUpgrade(sink, status)
  if (brokers.length === 1 && findings.length === 0) {
    sink.line('')
    sink.line('Single broker: data is not replicated and is lost if its disk fails. Add brokers for replication.')
  }
}

function printBrokers(sink: Sink, { state, balance }: Status): void {
  // Without an active controller, broker liveness is stale.
  const isStale = state.quorum !== null && state.quorum.leaderId < 0
  const liveState = (id: number): string => (leavingIdsOf(balance).includes(id) ? 'leaving' : 'up')
  const userState = { ...state, partitions: userPartitions(state.partitions) }
  const countOf = (row: ReturnType<typeof rowOf>, key: 'leads' | 'replicas' | 'notInSync'): string => {
    const count = rowOf(userState, row)[key]
    return count === row[key] ? `${count}` : `${count} (+${row[key] - count})`
  }
  printTable(
    sink,
    state.brokers.map(broker => rowOf(state, broker)),
    [
      { title: 'BROKER', value: row => row.id, align: 'right' },
      {
        title: 'STATE',
        value: row => (!row.isThere || state.unreachable?.includes(row.id) ? 'DOWN' : isStale ? '?' : liveState(row.id))
      },
      { title: 'LEADERS', value: row => countOf(row, 'leads'), align: 'right' },
      { title: 'REPLICAS', value: row => countOf(row, 'replicas'), align: 'right' },
      { title: 'OUT OF SYNC', value: row => countOf(row, 'notInSync'), align: 'right' },
      { title: 'QUORUM', value: row => QUORUM_ROLES[row.metadata ?? ''] ?? '-' },
      { title: 'ADDRESS', value: row => `${row.host}:${row.port}`, canTruncate: true },
      { title: 'RACK', value: row => row.rack ?? '-', canTruncate: true, canOmit: true }
    ]
  )
  if (userState.partitions.length < state.partitions.length) sink.line('(+N): partitions of internal topics')
}

/** Prints nothing unless balancing has work left. */
function printBalancing(sink: Sink, { balance }: Status): void {
  if (balance === null || balance.movesLeft === 0) return
  sink.line('')
  sink.line(bold(sink, `balancing is ${balance.state}; remaining: ${remainingText(balance)}`))
  printIndented(sink, balance.message)
}

function printPendingUpgrade(sink: Sink, { pendingUpgrade, state }: Status): void {
  if (pendingUpgrade === null) return
  const { summary, remedy } = describePendingUpgrade(pendingUpgrade, state.brokers.length)
  sink.line('')
  sink.line(bold(sink, summary))
  printIndented(sink, remedy)
}

function printReassignments(sink: Sink, { state, sizes }: Status): void {
  const { moves } = state
  if (moves.length === 0) return
  const rows = moves.slice(0, REASSIGNMENT_ROWS_MAX)
  const ids = (brokers: readonly number[]): string => brokers.join(',') || '-'
  const percent = (fraction: number): string => (Number.isNaN(fraction) ? '?' : `${Math.floor(fraction * 100)} %`)
  sink.line('')
  printTable<OngoingReassignment>(sink, rows, [
    { title: 'REASSIGNING', value: partitionName, canTruncate: true },
    { title: 'ADDING', value: ({ adding }) => ids(adding) },
    { title: 'REMOVING', value: ({ removing }) => ids(removing) },
    { title: 'COPIED', value: move => percent(fractionCopied(state, sizes, move)), align: 'right' }
  ])
  const copiedFraction = moves.reduce((sum, move) => sum + fractionCopied(state, sizes, move), 0) / moves.length
  const progress = Number.isNaN(copiedFraction) ? 'progress unknown' : `${percent(copiedFraction)} copied`
  sink.line(`${counted(moves.length, 'partition')} being reassigned, ${progress}`)
}
