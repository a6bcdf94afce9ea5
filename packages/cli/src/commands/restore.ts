// `streambus restore`: copies a backup, or a cut in an object store, into empty log directories and checks the copy.
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import { foundOwnCluster, type OwnCluster, type PartitionRemoteLog } from '@streambus/broker/copied-metadata'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { damageIn } from '../backup/check-copy.ts'
import { restoreCluster } from '../backup/cluster/restore-cluster.ts'
import { OWN_STORE_FLAG, printDamage, printStoreNotes, remoteSummary } from '../backup/cluster/restore-output.ts'
import { savedDirectory } from '../backup/cluster/saved-directory.ts'
import { verifyCluster } from '../backup/cluster/verify-cluster.ts'
import { type CopiedDirectory, LogsCopy } from '../backup/copy-logs.ts'
import { clearAway, modeOf, PRIVATE, restrictTree } from '../backup/files.ts'
import { namedDirectories } from '../backup/log-directories.ts'
import { longWork } from '../backup/long-work.ts'
import { type BrokerManifest, readManifest } from '../backup/manifest.ts'
import { checkOptions, type RestoreOptions } from '../backup/restore-options.ts'
import { requireRoom } from '../backup/room.ts'
import { startHint } from '../backup/start-hint.ts'
import { requireEmpty } from '../backup/targets.ts'
import { keptRemoteLogs, NO_STORE, requireStoreChoice } from '../backup/tiered-copy.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call, Io } from '../io.ts'
import { formatBytes } from '../output/format.ts'
import { printJson } from '../output/table.ts'
import { UsageError } from '../usage-error.ts'

const NAMED_MAX = 10
const URL_SCHEME = /^[a-z][a-z\d]+:\/\//i

/** Copies a backup into empty log directories and verifies them. Does not start a broker. */
export async function restore(call: Call<RestoreOptions>): Promise<number> {
  const { args, options } = call
  const given = args[0] as string
  if (URL_SCHEME.test(given)) {
    checkOptions(options, 'bucket')
    return (await import('../backup/bucket/restore-bucket.ts')).restoreBucket(call, given)
  }
  const source = path.resolve(given)
  if (fs.existsSync(path.join(source, 'cluster.json')))
    throw new UsageError(`${source} is an object store: give its URL, ${pathToFileURL(source).href}`)
  const manifest = readManifest(source)
  checkOptions(options, 'logDirs' in manifest ? 'broker' : 'cluster')
  if ('logDirs' in manifest) return (options.verify === true ? verifyBroker : restoreBroker)(call, source, manifest)
  return (options.verify === true ? verifyCluster : restoreCluster)(call, savedDirectory(nodeDisk, source, manifest))
}

async function verifyBroker(call: Call<RestoreOptions>, source: string, manifest: BrokerManifest): Promise<number> {
  const { io, options } = call
  const { createdAt, partitions, bytes, tieredPartitions } = manifest
  const directories = manifest.logDirs.map(({ name }) => `${source}/${name}`)
  const damage = await longWork(call, onBytes => damageIn(directories, onBytes))
  if (options.json) printJson(io.stdout, { backup: source, createdAt, partitions, bytes, tieredPartitions, damage })
  else {
    io.stdout.line(`${source}: ${partitions} partitions as of ${createdAt}, ${formatBytes(bytes)}`)
    printDamage(io, damage)
    if (tieredPartitions !== undefined)
      io.stdout.line(`not checked: the remote segments of ${tieredPartitions.length} tiered partitions`)
    if (damage.length === 0) io.stdout.line('no damage found: it can be restored')
  }
  return damage.length > 0 ? ExitCode.damaged : ExitCode.ok
}

async function restoreBroker(call: Call<RestoreOptions>, source: string, manifest: BrokerManifest): Promise<number> {
  const { io, options } = call
  const targets = targetsOf(manifest, options.logDirs)
  const copies = manifest.logDirs.map(({ name }, index) => ({
    from: `${source}/${name}`,
    to: targets[index] as string
  }))
  requireRoom(
    targets[0] as string,
    copies.map(({ from }) => from)
  )
  const url = await requireStoreChoice(manifest, options.remoteStorageUrl)
  const { copied, damage, own, remote } = await longWork(call, async onBytes => {
    const copy = new LogsCopy(copies, { onBytes })
    await copy.refresh()
    const done = await copy.finish()
    const found = await damageIn(targets, onBytes)
    const kept = await keptRemoteLogs({ directories: targets, url, onBytes })
    const ownCluster = await ownClusterOf(targets, kept?.logs, found)
    for (const each of copies) keepMetadataModes(each)
    return { copied: done, damage: found, own: ownCluster, remote: kept }
  }).catch((error: unknown) => {
    // Leave the directories empty for the next attempt.
    clearAway(targets)
    throw error
  })
  const summary = remoteSummary({ remoteLogs: remote?.logs ?? [] })
  if (options.json) {
    const tiered = manifest.tieredPartitions !== undefined && { ...summary, shortened: remote?.shortened ?? [] }
    const { createdAt } = manifest
    printJson(io.stdout, { backup: source, createdAt, ...copied, logDirs: targets, damage, ...own, ...tiered })
  } else {
    const what = `${copied.partitions} partitions, ${formatBytes(copied.bytes)}, as of ${manifest.createdAt}`
    io.stdout.line(`${targets.join(', ')}: ${what}`)
    printDamage(io, damage)
    if (own !== null) tellOfOthers(io, own)
    if (url === NO_STORE) io.stdout.line('tiering is disabled, and tiered partitions have only their local records')
    for (const { partition, startOffset } of remote?.shortened ?? [])
      io.stdout.line(
        `${partition}: the object store no longer has all records below offset ${startOffset}, so they are dropped`
      )
    const needsStore = remote?.hadStore === true || summary.remoteSegments > 0
    io.stdout.line(needsStore ? `${startHint(targets)} ${OWN_STORE_FLAG}` : startHint(targets))
    if (needsStore) printStoreNotes(io, summary)
  }
  return damage.length > 0 ? ExitCode.damaged : ExitCode.ok
}

/** Returns null and adds to `damage` if the metadata is unreadable; the broker prints the remedy on startup. */
async function ownClusterOf(
  directories: readonly string[],
  remoteLogs: readonly PartitionRemoteLog[] | undefined,
  damage: string[]
): Promise<OwnCluster | null> {
  try {
    return await foundOwnCluster({ disk: nodeDisk, clock: nodeClock, prng: nodePrng, directories, remoteLogs })
  } catch (error) {
    damage.push(`metadata: ${(error as Error).message}`)
    return null
  }
}

/** The metadata, which contains credentials, and meta.properties were rewritten with this process's umask. */
function keepMetadataModes({ from, to }: CopiedDirectory): void {
  for (const name of [METADATA_DIRECTORY, 'meta.properties', 'meta.properties.copy'].filter(each =>
    fs.existsSync(`${from}/${each}`)
  )) {
    const mode = modeOf(`${from}/${name}`)
    fs.chmodSync(`${to}/${name}`, mode | (name === METADATA_DIRECTORY ? PRIVATE : 0o600))
    if (name === METADATA_DIRECTORY) restrictTree(`${to}/${name}`, mode)
  }
}

function tellOfOthers({ stdout }: Io, { clusterId, others, missing, missingId }: OwnCluster): void {
  if (others.length === 0) return
  stdout.line(
    `restored as the new single-broker cluster ${clusterId}; broker ${others.join(', ')} can join it with empty log directories`
  )
  if (missing.length === 0) return
  const some = missing.length > NAMED_MAX ? ', …' : ''
  stdout.line(
    `${missing.length} partitions had replicas only on other brokers: ${missing.slice(0, NAMED_MAX).join(', ')}${some}`
  )
  stdout.line(`they are offline; to recreate them empty, start with --set log.dirs.lost=${missingId}`)
}

/** One empty target per log directory in the backup. Throws UsageError. */
function targetsOf({ logDirs }: BrokerManifest, given: string | undefined): readonly string[] {
  const targets = given === undefined ? logDirs.map(each => each.path) : namedDirectories(given)
  if (targets.length !== logDirs.length || new Set(targets).size !== targets.length) {
    const places = logDirs.map(each => each.path).join(', ')
    throw new UsageError(
      `--log-dirs: the backup has ${logDirs.length} log directories (${places}); specify the same number`
    )
  }
  requireEmpty(targets)
  return targets
}
