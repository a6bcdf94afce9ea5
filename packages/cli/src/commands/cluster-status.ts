// `streambus cluster status`: says whether all is well with the brokers of a cluster, and what to do when it is not.
import type { ClusterClient } from '@streambus/wire-client'
import {
  type BrokerState,
  type ClusterState,
  type MoveState,
  nameOf,
  type ReplicaSizes,
  readClusterState,
  readSizes
} from '../brokers/cluster-state.ts'
import { type ClusterFinding, counted, judgeCluster, topicsOnOneBroker } from '../brokers/judge-cluster.ts'
import { shareCopied } from '../brokers/moves.ts'
import { type PendingUpgrade, readPendingUpgrade } from '../brokers/pending-upgrade.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { bold, printFacts, printIndented, printJson, printTable } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from '../watch-cluster.ts'

interface Status {
  readonly state: ClusterState
  readonly findings: readonly ClusterFinding[]
  /** Of the partitions that move. */
  readonly sizes: ReplicaSizes
  /** Not a finding: the cluster is healthy, and operators wait with it while they may want to roll back. */
  readonly pendingUpgrade: PendingUpgrade | null
}

const MOVES_MAX = 10

/** Once, or with --watch until interrupted. */
export async function clusterStatus(call: Call<WatchOptions>): Promise<number> {
  const { io, options } = call
  if (isWatching(call)) {
    await watchCluster(call, {
      what: 'the cluster',
      frame: async cluster => {
        const status = await look(cluster)
        return printedLines(io.stdout, sink => print(sink, status))
      }
    })
    return ExitCode.ok
  }
  const status = await withCluster(call, look)
  if (options.json) printJson(io.stdout, toJson(status))
  else print(io.stdout, status)
  return ExitCode.ok
}

async function look(cluster: ClusterClient): Promise<Status> {
  const state = await readClusterState(cluster)
  const sizes: ReplicaSizes = state.moves.length === 0 ? () => 0 : await readSizes(cluster, state.brokers)
  return {
    state,
    findings: judgeCluster(state),
    sizes,
    pendingUpgrade: await readPendingUpgrade(cluster, state.brokers)
  }
}

function rowOf({ partitions, quorum }: ClusterState, { id, ...broker }: BrokerState) {
  const own = partitions.filter(({ replicas }) => replicas.includes(id))
  const has = (members: readonly { readonly id: number }[] = []): boolean => members.some(each => each.id === id)
  const follows = has(quorum?.observers) ? 'follows' : null
  return {
    id,
    ...broker,
    leads: own.filter(({ leader }) => leader === id).length,
    replicas: own.length,
    notInSync: own.filter(({ inSync }) => !inSync.includes(id)).length,
    metadata: quorum?.leaderId === id ? 'leads' : has(quorum?.voters) ? 'votes' : follows
  }
}

function toJson({ state, findings, sizes, pendingUpgrade }: Status) {
  return {
    clusterId: state.clusterId,
    isHealthy: findings.length === 0,
    findings,
    brokers: state.brokers.map(broker => rowOf(state, broker)),
    metadataLeader: state.quorum?.leaderId ?? null,
    moves: state.moves.map(move => ({ ...move, copied: shareCopied(state, sizes, move) })),
    topicsOnOneBroker: topicsOnOneBroker(state),
    pendingUpgrade
  }
}

function print(sink: Sink, status: Status): void {
  const { state, findings } = status
  const { clusterId, brokers, partitions } = state
  // Nobody notices any more who comes and goes.
  const isOld = state.quorum !== null && state.quorum.leaderId < 0
  const topics = new Set(partitions.map(({ topic }) => topic)).size
  printFacts(sink, [
    ['cluster', clusterId],
    ['holds', `${counted(topics, 'topic')} with ${counted(partitions.length, 'partition')}`],
    ['state', findings.length === 0 ? 'all is well' : `${counted(findings.length, 'thing')} to look at, see below`]
  ])
  printTable(
    sink,
    [
      { title: 'BROKER', value: row => row.id, align: 'right' },
      { title: 'STATE', value: row => (isOld ? '?' : row.isThere ? 'up' : 'AWAY') },
      { title: 'LEADS', value: row => row.leads, align: 'right' },
      { title: 'COPIES', value: row => row.replicas, align: 'right' },
      { title: 'NOT IN SYNC', value: row => row.notInSync, align: 'right' },
      { title: 'METADATA', value: row => row.metadata ?? '-' },
      { title: 'ADDRESS', value: row => `${row.host}:${row.port}`, cuts: true },
      { title: 'RACK', value: row => row.rack ?? '-', cuts: true, drops: true }
    ],
    brokers.map(broker => rowOf(state, broker))
  )
  printMoves(sink, status)
  for (const { problem, wayOut } of findings) {
    sink.line('')
    sink.line(bold(sink, problem))
    printIndented(sink, wayOut)
  }
  printPendingUpgrade(sink, status)
  if (brokers.length === 1 && findings.length === 0) {
    sink.line('')
    sink.line('One broker alone: what it stores is lost with its disk. Others that join it make copies.')
  }
}

function printPendingUpgrade(sink: Sink, { pendingUpgrade }: Status): void {
  if (pendingUpgrade === null) return
  const { level, supportedLevel } = pendingUpgrade
  sink.line('')
  sink.line(bold(sink, `metadata.version is ${level}, and all brokers support ${supportedLevel}`))
  const command = `streambus feature set metadata.version=${supportedLevel}`
  printIndented(sink, `\`${command}\` finishes the upgrade; after that, no broker can be rolled back`)
}

function printMoves(sink: Sink, { state, sizes }: Status): void {
  const { moves } = state
  if (moves.length === 0) return
  const shown = moves.slice(0, MOVES_MAX)
  const ids = (brokers: readonly number[]): string => brokers.join(',') || '-'
  sink.line('')
  printTable<MoveState>(
    sink,
    [
      { title: 'MOVING', value: nameOf, cuts: true },
      { title: 'TO', value: ({ adding }) => ids(adding) },
      { title: 'AWAY FROM', value: ({ removing }) => ids(removing) },
      { title: 'COPIED', value: move => `${Math.floor(shareCopied(state, sizes, move) * 100)} %`, align: 'right' }
    ],
    shown
  )
  const copied = moves.reduce((sum, move) => sum + shareCopied(state, sizes, move), 0) / moves.length
  sink.line(`${counted(moves.length, 'partition')} to move, ${Math.floor(copied * 100)} % copied`)
}
