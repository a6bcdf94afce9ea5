// `streambus backup`: copies a broker's log directories, or a whole cluster, into a new directory and checks the copy.
import fs from 'node:fs'
import path from 'node:path'
import { damageIn } from '../backup/check-copy.ts'
import { backupCluster } from '../backup/cluster/backup-cluster.ts'
import { LogsCopy } from '../backup/copy-logs.ts'
import { clearAway, makeDirectory, PRIVATE } from '../backup/files.ts'
import { clusterOf, type LogDirsOption, logDirectories, nodeOf } from '../backup/log-directories.ts'
import { longWork } from '../backup/long-work.ts'
import { type BrokerManifest, writeManifest } from '../backup/manifest.ts'
import { requireOutside, requireRoom } from '../backup/room.ts'
import { tieredPartitionsIn } from '../backup/tiered-copy.ts'
import { cutTransactions } from '../backup/transaction-cut.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { formatBytes } from '../output/format.ts'
import { shellArguments } from '../output/shell.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

export interface BackupOptions extends LogDirsOption {
  readonly cluster?: boolean
  readonly progress?: boolean
  /** `--no-verify` */
  readonly verify?: boolean
}

export async function backup(call: Call<BackupOptions>): Promise<number> {
  const { args, options } = call
  const target = path.resolve(args[0] as string)
  if (options.cluster === true && options.logDirs !== undefined)
    throw new UsageError(
      "--cluster and --log-dirs are mutually exclusive: the first reads from running brokers, the second from one broker's files"
    )
  requireNothingAt(target)
  try {
    return await (options.cluster === true ? ofCluster(call, target) : ofBroker(call, target))
  } catch (error) {
    // Remove a partial backup, which an operator might otherwise rely on.
    clearAway([target])
    throw error
  }
}

function requireNothingAt(target: string): void {
  const found = fs.statSync(target, { throwIfNoEntry: false })
  if (found === undefined) return
  if (found.isDirectory() && fs.readdirSync(target).length === 0) return
  throw new UsageError(`${target} already exists; use a new directory for each backup`)
}

/** The originals may be protected by a parent directory only. False: it exists, and belongs to another user. */
function makePrivate(target: string): boolean {
  makeDirectory(target, PRIVATE)
  try {
    fs.chmodSync(target, PRIVATE)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EPERM') return false
    throw error
  }
}

async function ofCluster(call: Call<BackupOptions>, target: string): Promise<number> {
  const { io, options } = call
  const { manifest, hasSecure } = await backupCluster(call, target, () => makePrivate(target))
  const { createdAt, clusterId, partitions, bytes, brokerIds } = manifest
  if (options.json) {
    printJson(io.stdout, { backup: target, createdAt, clusterId, partitions, bytes, brokerIds, hasSecure, damage: [] })
    return ExitCode.ok
  }
  const whose = `all data of cluster ${clusterId} acknowledged before ${createdAt}`
  io.stdout.line(`${target}: ${partitions} partitions, ${formatBytes(bytes)}; ${whose}`)
  if (!hasSecure && options.security != null)
    io.stdout.line('the backup does not contain keys, certificates or scram.users.file; back them up separately')
  io.stdout.line(`to restore: streambus restore ${shellArguments([target])} --log-dirs DIRECTORY [--brokers N]`)
  return ExitCode.ok
}

async function ofBroker(call: Call<BackupOptions>, target: string): Promise<number> {
  const { io, options } = call
  const directories = await logDirectories(call)
  requireOutside(target, directories)
  requireRoom(target, directories)
  const copies = directories.map((from, index) => ({ from, to: `${target}/log-dir-${index}` }))
  const targets = copies.map(({ to }) => to)
  if (!makePrivate(target)) for (const each of targets) makeDirectory(each, PRIVATE)
  const createdAt = new Date(io.clock.wallMs()).toISOString()
  const { manifest, damage } = await longWork(call, async onBytes => {
    const copy = new LogsCopy(copies, { onBytes })
    await copy.refresh()
    const cut = await cutTransactions(copy, io.clock)
    const copied = await copy.finish()
    // Verify first, because opening a log repairs it.
    const found = options.verify === false ? [] : await damageIn(targets, onBytes)
    cut?.settle(() => onBytes(0))
    const logDirs = copies.map(({ from, to }) => ({ name: path.basename(to), path: from }))
    const tieredPartitions = await tieredPartitionsIn(targets, `${target}/scratch`)
    const clusterId = clusterOf(directories[0] as string) ?? ''
    const written = {
      createdAt,
      clusterId,
      ...copied,
      logDirs,
      ...(tieredPartitions.length > 0 && { tieredPartitions })
    }
    writeManifest(target, written)
    return { manifest: written, damage: found }
  })
  print(call, { target, manifest, damage })
  return damage.length > 0 ? ExitCode.damaged : ExitCode.ok
}

function print(
  { io, options }: Call<BackupOptions>,
  { target, manifest, damage }: { target: string; manifest: BrokerManifest; damage: readonly string[] }
): void {
  if (options.json) return printJson(io.stdout, { backup: target, ...manifest, damage })
  const { partitions, bytes, createdAt, logDirs, tieredPartitions } = manifest
  const whose = `all ${tieredPartitions === undefined ? '' : 'local '}data of broker ${nodeOf(`${target}/${logDirs[0]?.name}`)}`
  io.stdout.line(
    `${target}: ${partitions} partitions, ${formatBytes(bytes)}; ${whose} acknowledged before ${createdAt}`
  )
  for (const each of damage) io.stdout.line(`DAMAGED: ${each}`)
  if (damage.length > 0) {
    io.stdout.line('the source was already corrupt; run `streambus verify-log` on its log directories for details')
  }
  const restore = `to restore: streambus restore ${shellArguments([target])} --log-dirs DIRECTORY`
  if (tieredPartitions === undefined) return io.stdout.line(restore)
  io.stdout.line(
    `INCOMPLETE: the older records of ${tieredPartitions.length} tiered partitions are only in the object store; backup --cluster copies them too`
  )
  io.stdout.line(`${restore} --remote-storage-url URL`)
}
