// Backs up all partitions and the metadata of a running cluster, over the network.
import { nodeDisk } from '@streambus/base/node'
import { describeLogDirsApi } from '@streambus/protocol'
import { SECURE_DIRECTORY } from '@streambus/storage-log'
import type { ClusterClient } from '@streambus/wire-client'
import { RetriableCutError } from '../cut/protocol.ts'
import { CorruptBackupError } from '../errors.ts'
import { restrictTree } from '../files.ts'
import type { OnBytes, TaskHost } from '../host.ts'
import { clusterIdOf, copySecure } from '../log-directories.ts'
import { type ClusterManifest, writeManifest } from '../manifest.ts'
import { savedDirectory } from '../restore/saved-directory.ts'
import { verifyLogs } from '../restore/verify-logs.ts'
import { makePrivate, requireDiskSpace, requireOutside } from '../target-directory.ts'
import type { CutOptions } from './cut.ts'
import { CorruptBatchError } from './partition-copy.ts'
import { saveCluster } from './save.ts'
import { isAddressError, WireSource } from './wire-source.ts'

/** The default retry timeout. It covers a failover by session timeout, and the loading of a coordinator. */
const RETRY_TIMEOUT_MS = 60_000
/** The backup's size is unknown in advance, so free disk space is checked each time this many bytes are written. */
const SPACE_CHECK_BYTES = 64 * 1024 * 1024

export interface ClusterBackup {
  readonly manifest: ClusterManifest
  /** Whether the backup has the keys and passwords of `start --secure`, which are readable only on a broker's host. */
  readonly hasSecure: boolean
}

export interface ClusterBackupOptions extends TaskHost, Pick<CutOptions, 'onRetry'> {
  readonly target: string
  readonly shouldVerify: boolean
  /** How long attempts may fail without progress. */
  readonly retryTimeoutMs?: number | undefined
}

/** Rejects with CorruptBackupError if the cluster serves, or the disk stores, corrupt data. */
export async function backupCluster(cluster: ClusterClient, options: ClusterBackupOptions): Promise<ClusterBackup> {
  const { target, clock, onRetry, retryTimeoutMs = RETRY_TIMEOUT_MS } = options
  const localDirectories = await localLogDirs(cluster)
  requireOutside(target, localDirectories)
  makePrivate(target)
  return options.withProgress(async report => {
    let uncheckedBytesLeft = 0
    const onBytes = (bytes: number): void => {
      report(bytes)
      uncheckedBytesLeft -= bytes
      if (uncheckedBytesLeft >= 0 || localDirectories.length === 0) return
      requireDiskSpace(target, localDirectories, SPACE_CHECK_BYTES)
      uncheckedBytesLeft = SPACE_CHECK_BYTES
    }
    const manifest = await saveCluster({
      source: new WireSource(cluster),
      disk: nodeDisk,
      clock,
      directory: target,
      retryTimeoutMs,
      onRetry,
      onBytes
    }).catch(rethrowWithRemedy)
    const hasSecure = localDirectories.some(directory => copySecureIfReadable(directory, target))
    if (options.shouldVerify) await verifyBackup(target, manifest, report)
    restrictTree(target, 0)
    writeManifest(target, manifest)
    return { manifest, hasSecure }
  })
}

/** Copies the secure directory if it is readable, which it may not be for a user other than the broker's. */
function copySecureIfReadable(directory: string, target: string): boolean {
  try {
    return copySecure(directory, target) > 0
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EACCES') throw error
    nodeDisk.removeDirectory(`${target}/${SECURE_DIRECTORY}`)
    return false
  }
}

function rethrowWithRemedy(error: unknown): never {
  if (error instanceof CorruptBatchError) throw new CorruptBackupError(`${error.message}; no backup was made`)
  if (!(error instanceof RetriableCutError)) throw error
  // This error has its own remedy and exit code.
  if (isAddressError(error.cause)) throw error.cause
  const remedy = 'run `streambus cluster status` to diagnose the cluster'
  throw new Error(`no backup was made: ${error.message}; ${remedy}`, { cause: error })
}

async function verifyBackup(backup: string, manifest: ClusterManifest, onBytes: OnBytes): Promise<void> {
  const [problem] = await verifyLogs(savedDirectory(nodeDisk, backup, manifest), onBytes)
  if (problem !== undefined) throw new CorruptBackupError(problem)
}

/** The log directories of the bootstrap broker, if it runs on this machine. */
async function localLogDirs(cluster: ClusterClient): Promise<readonly string[]> {
  const { clusterId } = await cluster.retry(() => cluster.metadata([]))
  const { results } = await cluster.sendToAny(describeLogDirsApi, { topics: [] })
  return results.map(({ logDir }) => logDir).filter(directory => clusterIdOf(directory) === clusterId)
}
