// Restores the backup of one broker's log directories, as a new single-broker cluster.

import fs from 'node:fs'
import { DiskError } from '@streambus/base'
import { nodeDisk } from '@streambus/base/node'
import { isResourceExhausted, METADATA_DIRECTORY } from '@streambus/storage-log'
import type { PartitionRemoteLog } from '@streambus/tiered-storage'
import { BackupUsageError } from '../errors.ts'
import { makeDirectory, modeOf, OWNER_ONLY_MODE, restrictTree } from '../files.ts'
import type { CopiedMetadata, OnBytes, TaskHost } from '../host.ts'
import { namedDirectories } from '../log-directories.ts'
import type { BrokerManifest } from '../manifest.ts'
import { bytesIn, requireDiskSpace } from '../target-directory.ts'
import { requireResumable, runResumable } from '../unfinished-restore.ts'
import { type CopiedDirectory, type CopyTotals, LogsCopy, verifyLogDirs } from './copy-logs.ts'
import { requireStoreChoice, restoredRemoteLogs } from './tiered-copy.ts'

export interface BrokerRestoreOptions<Cluster> extends TaskHost {
  /** Comma-separated target directories. Default: the original paths. */
  readonly logDirs?: string | undefined
  readonly remoteStorageUrl?: string | undefined
  readonly metadata: CopiedMetadata
  /** Rewrites the copied metadata as that of a separate cluster. Without `remoteLogs`, it disables tiering. */
  detach(directories: readonly string[], remoteLogs?: readonly PartitionRemoteLog[]): Promise<Cluster | null>
}

export interface RestoredBroker<Cluster> {
  readonly targets: readonly string[]
  readonly copied: CopyTotals
  /** One message for each corruption in the copy. */
  readonly damage: readonly string[]
  readonly cluster: Cluster | null
  /** The restored remote logs; null if only the local segments were restored, and tiering is disabled. */
  readonly remote: Awaited<ReturnType<typeof restoredRemoteLogs>>
}

/** Restores the backup into the target directories, or resumes the unfinished restore in them. */
export async function restoreBroker<Cluster>(
  source: string,
  manifest: BrokerManifest,
  options: BrokerRestoreOptions<Cluster>
): Promise<RestoredBroker<Cluster>> {
  const targets = targetsOf(manifest, options.logDirs)
  const sources = manifest.logDirs.map(({ name }) => `${source}/${name}`)
  const directoryPairs = sources.map((from, index) => ({ from, to: targets[index] as string }))
  const identity = { backupId: `${manifest.clusterId} ${manifest.createdAt}`, directories: targets }
  const isResumed = requireResumable(nodeDisk, identity) !== null
  const sizeOf = (paths: readonly string[]): number => paths.reduce((sum, path) => sum + bytesIn(path), 0)
  const copiedBytes = isResumed ? sizeOf(targets.filter(path => fs.existsSync(path))) : 0
  requireDiskSpace(targets[0] as string, sources, sizeOf(sources) - copiedBytes)
  const url = await requireStoreChoice(manifest, options.remoteStorageUrl)
  const run = async (onBytes: OnBytes): Promise<RestoredBroker<Cluster>> => {
    const copy = new LogsCopy(directoryPairs, onBytes)
    await copy.refresh()
    const copied = await copy.finish()
    const damage = await verifyLogDirs(targets, onBytes)
    const remote = await restoredRemoteLogs({ ...options, directories: targets, url, onBytes })
    const cluster = await options.detach(targets, remote?.logs).catch((error: unknown) => {
      // A full disk is not corruption of the backup, and the next run can finish.
      if (error instanceof DiskError && isResourceExhausted(error)) throw error
      // The metadata is unreadable. The broker prints the remedy on startup.
      damage.push(`metadata: ${(error as Error).message}`)
      return null
    })
    for (const each of directoryPairs) keepMetadataModes(each)
    return { targets, copied, damage, cluster, remote }
  }
  for (const { from, to } of directoryPairs) makeDirectory(to, modeOf(from))
  // Each byte is copied, and then verified.
  const size = { totalBytes: 2 * manifest.bytes }
  return runResumable({ disk: nodeDisk, source: { location: source }, identity }, () => options.withProgress(run, size))
}

/** Restores the file modes of the rewritten metadata, which contains credentials, and of meta.properties. */
function keepMetadataModes({ from, to }: CopiedDirectory): void {
  for (const name of [METADATA_DIRECTORY, 'meta.properties', 'meta.properties.copy']) {
    if (!fs.existsSync(`${from}/${name}`)) continue
    const mode = modeOf(`${from}/${name}`)
    fs.chmodSync(`${to}/${name}`, mode | (name === METADATA_DIRECTORY ? OWNER_ONLY_MODE : 0o600))
    if (name === METADATA_DIRECTORY) restrictTree(`${to}/${name}`, mode)
  }
}

/** One target per log directory in the backup. Throws BackupUsageError. */
function targetsOf({ logDirs }: BrokerManifest, option: string | undefined): readonly string[] {
  const targets = option === undefined ? logDirs.map(each => each.path) : namedDirectories(option)
  if (targets.length !== logDirs.length || new Set(targets).size !== targets.length) {
    const paths = logDirs.map(each => each.path).join(', ')
    throw new BackupUsageError(
      `--log-dirs: the backup has ${logDirs.length} log directories (${paths}); specify the same number`
    )
  }
  return targets
}
