// Backs up one broker by copying the files of its log directories, whether the broker is running or not.
import path from 'node:path'
import { makeDirectory, OWNER_ONLY_MODE } from '../files.ts'
import type { CopiedMetadata, TaskHost } from '../host.ts'
import { clusterIdOf } from '../log-directories.ts'
import { type BrokerManifest, writeManifest } from '../manifest.ts'
import { makePrivate, requireDiskSpace, requireOutside } from '../target-directory.ts'
import { completePendingRolls } from './copied-logs.ts'
import { LogsCopy, verifyLogDirs } from './copy-logs.ts'
import { emptyPartition } from './excluded-topics.ts'
import { omissionsOf } from './tiered-copy.ts'
import { cutTransactions } from './transaction-cut.ts'

export interface BrokerBackupOptions extends TaskHost {
  readonly target: string
  readonly shouldVerify: boolean
  readonly metadata: CopiedMetadata
}

export interface BrokerBackup {
  readonly manifest: BrokerManifest
  /** One message for each corruption that the copy shares with its source. */
  readonly damage: readonly string[]
}

export async function backupBroker(
  directories: readonly string[],
  options: BrokerBackupOptions
): Promise<BrokerBackup> {
  const { target, clock, metadata } = options
  requireOutside(target, directories)
  requireDiskSpace(target, directories)
  const directoryPairs = directories.map((from, index) => ({ from, to: `${target}/log-dir-${index}` }))
  const targets = directoryPairs.map(({ to }) => to)
  if (!makePrivate(target)) for (const each of targets) makeDirectory(each, OWNER_ONLY_MODE)
  const createdAt = new Date(clock.wallMs()).toISOString()
  return options.withProgress(async onBytes => {
    const copy = new LogsCopy(directoryPairs, onBytes)
    await copy.refresh()
    const cut = await cutTransactions(copy, clock)
    const totals = await copy.finish()
    // Verify the copy before opening its logs, because log recovery would repair corruption and so hide it.
    const damage = options.shouldVerify ? await verifyLogDirs(targets, onBytes) : []
    cut?.abortOpenTransactions(() => onBytes(0))
    completePendingRolls(copy, clock)
    const logDirs = directoryPairs.map(({ from, to }) => ({ name: path.basename(to), path: from }))
    const omissions = await omissionsOf(targets, `${target}/scratch`, metadata)
    const clusterId = clusterIdOf(directories[0] as string) ?? ''
    let { bytes } = totals
    for (const partition of copy.partitions)
      if (omissions.excludedTopics?.includes(partition.topic)) bytes -= emptyPartition(partition, clock)
    const manifest = { createdAt, clusterId, ...totals, bytes, logDirs, ...omissions }
    writeManifest(target, manifest)
    return { manifest, damage }
  })
}
