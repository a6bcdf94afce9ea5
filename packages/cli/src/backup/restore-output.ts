// Prints the results of `streambus restore`.
import fs from 'node:fs'
import path from 'node:path'
import { nameList } from '@streambus/admin/requests'
import {
  type BrokerManifest,
  type RestoredBroker,
  type RestoredCluster,
  type RestorePlan,
  type SavedCluster,
  SECURE_DIRECTORY,
  startDirectories,
  startsTogether
} from '@streambus/backup'
import { formatBytes, printable, shellWord } from '@streambus/base/format'
import type { OwnCluster } from '@streambus/broker/copied-metadata'
import { urlsOf } from '@streambus/broker/restored-metadata'
import { ADMIN } from '@streambus/broker/secure'
import type { Call, Io } from '../io.ts'
import { printJson } from '../output/table.ts'
import type { ClusterPlan } from './broker-metadata.ts'
import { excludedTopicsOf, printExcludedTopics } from './excluded-topics.ts'
import type { RestoreOptions } from './restore-options.ts'
import { printSettings } from './settings-output.ts'

const CORRUPTION_LINES_MAX = 20
const PARTITION_NAMES_MAX = 10
const NEW_STORE_FLAG = '--set remote.storage.url=NEW_URL'

interface RemoteSummary {
  readonly remoteSegments: number
  readonly remoteBytes: number
  /** The URLs of the object store prefixes that hold the remote segments. */
  readonly origins: readonly string[]
}

function remoteSummary({ remoteLogs }: Pick<RestorePlan, 'remoteLogs'>): RemoteSummary {
  const segments = remoteLogs.flatMap(({ log }) => log.segments)
  return {
    remoteSegments: segments.length,
    remoteBytes: segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    origins: [...new Set(segments.flatMap(({ origin }) => (origin === undefined ? [] : urlsOf(origin))))]
  }
}

/** The fields of the JSON output that describe the restored backup. */
function summaryOf({ location, createdAt, logs, cut }: SavedCluster, plan: RestorePlan): object {
  const cutFields = cut !== undefined && { cut: cut.name, ...remoteSummary(plan) }
  return { backup: location, createdAt, partitions: logs.length, excludedTopics: excludedTopicsOf(logs), ...cutFields }
}

export function printCorruption({ stdout }: Io, corruptions: readonly string[]): void {
  for (const each of corruptions) stdout.line(`DAMAGED: ${printable(each)}`)
}

/** Explains to the user that the restored cluster needs a new object store prefix. */
function printStoreNotes({ stdout }: Io, { remoteSegments, origins }: RemoteSummary): void {
  stdout.line('NEW_URL must be an unused prefix: a restored cluster never writes to the old one')
  if (remoteSegments === 0) return
  const originUrls = printable(origins.join(' and '))
  stdout.line(
    `keep ${originUrls} readable until the brokers have copied its ${remoteSegments} remote segments to NEW_URL`
  )
}

/** The command that starts the restored broker. A secured broker needs --secure to keep TLS and authentication. */
function startHint(
  directories: readonly string[],
  isSecured = fs.existsSync(path.join(directories[0] as string, SECURE_DIRECTORY))
): string {
  return `to start: streambus start ${isSecured ? '--secure ' : ''}--log-dirs ${shellWord(directories.join(','))}`
}

export function printClusterCheck(
  { io, options }: Call<RestoreOptions>,
  backup: SavedCluster,
  plan: RestorePlan,
  damage: readonly string[]
): void {
  const { location, cut, logs, createdAt } = backup
  const bytes = logs.reduce((sum, log) => sum + log.bytes, 0)
  if (options.json) printJson(io.stdout, { ...summaryOf(backup, plan), bytes, damage })
  else {
    const { remoteSegments, remoteBytes } = remoteSummary(plan)
    const remoteText = remoteSegments > 0 ? `, and ${remoteSegments} remote segments, ${formatBytes(remoteBytes)}` : ''
    const summary = `${logs.length} partitions as of ${createdAt}, ${formatBytes(bytes)}${remoteText}`
    io.stdout.line(`${location}${cut === undefined ? '' : `, cut ${cut.name}`}: ${summary}`)
    printExcludedTopics(io, excludedTopicsOf(logs))
    printCorruption(io, damage)
    if (damage.length === 0) io.stdout.line('no damage found: it can be restored')
    else if (cut !== undefined) io.stdout.line(cut.alternatives)
  }
}

export function printClusterRestore(
  { io, options }: Call<RestoreOptions>,
  restoredCluster: RestoredCluster<ClusterPlan>
): void {
  const { saved, plan, layout, bytes, damage, skipped } = restoredCluster
  const { clusterId, reducedCount, droppedSettings } = plan
  const { brokerIds, roots, logDirs } = layout
  if (options.json) {
    const brokers = [...logDirs].map(([nodeId, directories]) => ({ nodeId, logDirs: directories }))
    const summaryFields = {
      ...summaryOf(saved, plan),
      bytes,
      logDirs: roots,
      damage: [...skipped, ...damage],
      clusterId
    }
    return printJson(io.stdout, {
      ...summaryFields,
      brokerIds,
      brokers,
      untieredTopics: plan.untieredTopics,
      settings: plan.settings,
      removedMirrors: plan.removedMirrors,
      reducedPartitions: reducedCount,
      droppedSettings
    })
  }
  const brokersText = `broker ${[...logDirs.keys()].join(', ')} of the new cluster ${clusterId}`
  const timeText = `${saved.createdAt}${saved.cut === undefined ? '' : ` (${saved.cut.name})`}`
  io.stdout.line(
    `${roots.join(', ')}: ${brokersText}; ${saved.logs.length} partitions as of ${timeText}, ${formatBytes(bytes)}`
  )
  printExcludedTopics(io, excludedTopicsOf(saved.logs))
  printSkipped(io, skipped)
  printCorruption(io, damage.slice(0, CORRUPTION_LINES_MAX))
  if (damage.length > CORRUPTION_LINES_MAX) io.stdout.line(`--verify lists all ${damage.length} damaged segments`)
  if (damage.length > 0) io.stdout.line('the cluster can start, but reads of these offsets will fail')
  if (reducedCount > 0)
    io.stdout.line(`partitions whose replication factor is reduced to ${brokerIds.length}: ${reducedCount}`)
  if (droppedSettings.length > 0)
    io.stdout.line(
      `the dynamic settings of broker ${droppedSettings.join(', ')} were dropped: the new cluster has no such broker`
    )
  if (plan.untieredTopics.length > 0) {
    io.stdout.line(`all records of these tiered topics are now on the disks: ${plan.untieredTopics.join(', ')}`)
    io.stdout.line('to tier them again, set remote.storage.url to an unused prefix, and remote.storage.enable=true')
  }
  printSettings(io, plan.settings)
  printRemovedMirrors(io, plan.removedMirrors)
  printStart(io, restoredCluster)
  if (saved.cut === undefined) return
  printStoreNotes(io, remoteSummary(plan))
  printSecurityNotes(io, restoredCluster)
}

function printRemovedMirrors({ stdout }: Io, mirrors: OwnCluster['removedMirrors']): void {
  for (const { name, topics } of mirrors) {
    stdout.line(`mirror ${name} is not restored`)
    if (topics.length > 0)
      stdout.line(`read-only until you run \`streambus mirror promote ${name} --force\`: ${nameList(topics)}`)
  }
}

function printSkipped(io: Io, skippedRanges: readonly string[]): void {
  if (skippedRanges.length === 0) return
  printCorruption(io, skippedRanges)
  io.stdout.line('these records are left out. In their partitions, transactions may be torn, and aborted records and')
  io.stdout.line('deleted keys may return; in _schemas, the ids of lost schemas may be assigned again')
}

function printStart({ stdout }: Io, { saved, plan, layout }: RestoredCluster<ClusterPlan>): void {
  const { brokerIds, roots, logDirs } = layout
  // A backup in an object store has no `.secure` directory, so detect a secured cluster by the admin user that
  // `--secure` creates.
  const hintFor = (directories: readonly string[]): string =>
    saved.cut === undefined
      ? startHint(directories)
      : `${startHint(directories, plan.users.has(ADMIN))} ${NEW_STORE_FLAG}`
  if (brokerIds.length === 1) {
    stdout.line(hintFor(roots))
    return stdout.line('if the broker is embedded, start its application instead')
  }
  if (startsTogether(layout)) return stdout.line(`${hintFor(roots)} --brokers ${brokerIds.length}`)
  for (const directories of logDirs.values()) stdout.line(`${hintFor(directories)} --join HOST:PORT,…`)
  stdout.line(`--join lists each broker's cluster.listener; the other brokers wait for broker ${plan.founder.nodeId}`)
}

function printSecurityNotes({ stdout }: Io, { plan, layout }: RestoredCluster<ClusterPlan>): void {
  stdout.line('a bucket holds no configuration files, TLS keys or certificates')
  if (plan.users.size > 0) stdout.line('users are restored, but clients authenticate only on SASL listeners')
  if (plan.hasAcls) stdout.line('ACLs are restored, but enforced only if you set authorizer.class.name again')
  if (!plan.users.has(ADMIN)) return
  const directories = startDirectories(layout).map(([first]) => first)
  stdout.line(`first copy your saved ${SECURE_DIRECTORY} directory into ${directories.join(' and ')}`)
  stdout.line(
    `without it, --secure creates a new CA, and ${ADMIN} keeps the old password unless --drop-user ${ADMIN} is used`
  )
}

export function printBrokerRestore(
  { io, options }: Call<RestoreOptions>,
  source: string,
  manifest: BrokerManifest,
  { targets, copied, damage, cluster, remote }: RestoredBroker<OwnCluster>
): void {
  const summary = remoteSummary({ remoteLogs: remote?.logs ?? [] })
  if (options.json) {
    const tieringFields = manifest.tieredPartitions !== undefined && { ...summary, shortened: remote?.shortened ?? [] }
    const { createdAt } = manifest
    printJson(io.stdout, {
      backup: source,
      createdAt,
      ...copied,
      excludedTopics: manifest.excludedTopics,
      logDirs: targets,
      damage,
      ...cluster,
      ...tieringFields
    })
  } else {
    const contentsText = `${copied.partitions} partitions, ${formatBytes(copied.bytes)}, as of ${manifest.createdAt}`
    io.stdout.line(`${targets.join(', ')}: ${contentsText}`)
    printExcludedTopics(io, manifest.excludedTopics)
    printCorruption(io, damage)
    if (cluster !== null) printOtherBrokers(io, cluster)
    if (remote === null) io.stdout.line('tiering is disabled, and tiered partitions have only their local records')
    for (const { partition, startOffset } of remote?.shortened ?? [])
      io.stdout.line(
        `${partition}: the object store no longer has all records below offset ${startOffset}, so they are dropped`
      )
    if (cluster === null)
      io.stdout.line('WARNING: retention is not paused: start with the old log.retention.* settings')
    else printSettings(io, cluster.settings)
    printRemovedMirrors(io, cluster?.removedMirrors ?? [])
    const needsStore = remote?.hadStore === true || summary.remoteSegments > 0
    io.stdout.line(needsStore ? `${startHint(targets)} ${NEW_STORE_FLAG}` : startHint(targets))
    if (needsStore) printStoreNotes(io, summary)
  }
}

function printOtherBrokers({ stdout }: Io, { clusterId, others, missing, missingId }: OwnCluster): void {
  if (others.length === 0) return
  stdout.line(
    `restored as the new single-broker cluster ${clusterId}; broker ${others.join(', ')} can join it with empty log directories`
  )
  if (missing.length === 0) return
  const names = missing.slice(0, PARTITION_NAMES_MAX).join(', ')
  const ellipsis = missing.length > PARTITION_NAMES_MAX ? ', …' : ''
  stdout.line(`${missing.length} partitions had replicas only on other brokers: ${names}${ellipsis}`)
  stdout.line(`they are offline; to recreate them empty, start with --set log.dirs.lost=${missingId}`)
}
