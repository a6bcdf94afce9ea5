// Copies log directories, even while their broker runs, so that another broker can start on the copy.
import fs from 'node:fs'
import { setTimeout as pause, setImmediate } from 'node:timers/promises'
import { nodeDisk } from '@streambus/base/node'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { SCHEMAS_TOPIC } from '@streambus/schema-registry/log'
import type { LogIssue } from '@streambus/storage-log'
import { METADATA_DIRECTORY, METADATA_LOG, parsePartitionDirectoryName } from '@streambus/storage-log'
import { classifyFileName, verifyLogDirectory } from '@streambus/storage-log/verify'
import { copyFile, makeDirectory, modeOf, syncPath, writeFile } from '../files.ts'
import type { OnBytes } from '../host.ts'
import { copySecure } from '../log-directories.ts'
import { type Change, PartitionMirror } from './partition-mirror.ts'

const SNAPSHOT_DIR = 'snapshots'
const VOTE_FILE = 'vote'
/**
 * Limits the attempts to copy the snapshots. An attempt fails if a new snapshot deletes the old ones, which is rare.
 */
const ATTEMPTS_MAX = 100
const PAUSE_MS = 20

export interface CopiedDirectory {
  readonly from: string
  readonly to: string
}

export interface CopyTotals {
  readonly partitions: number
  readonly bytes: number
}

export interface CopiedPartition {
  readonly topic: string
  readonly mirror: PartitionMirror
}

interface CheckpointFile {
  readonly path: string
  readonly content: Buffer
  readonly mode: number
}

/**
 * The order in which topics are copied; other topics have rank 0. Each is copied before what it refers to: transactions
 * and group offsets refer to records, records to schemas, and all to the metadata. The metadata is listed because
 * on-disk format 1 stored it like a partition.
 */
const COPY_ORDER: ReadonlyMap<string, number> = new Map([
  [TRANSACTIONS_TOPIC, -2],
  [OFFSETS_TOPIC, -1],
  [SCHEMAS_TOPIC, 1],
  [METADATA_DIRECTORY, 2]
])

/** An incremental copy of log directories, with their file modes. Targets are empty, or hold an unfinished restore. */
export class LogsCopy {
  readonly directories: readonly CopiedDirectory[]
  readonly #onBytes: OnBytes
  readonly #partitions = new Map<string, CopiedPartition>()
  #checkpointFiles: readonly CheckpointFile[] = []

  constructor(directories: readonly CopiedDirectory[], onBytes: OnBytes) {
    this.directories = directories
    this.#onBytes = onBytes
  }

  get partitions(): readonly CopiedPartition[] {
    return [...this.#partitions.values()]
  }

  /**
   * Brings all partitions up to date, or those of one topic. Everything that was acknowledged before the call is then
   * in the copy, and no partition has a gap. Returns the partitions that have changed. With `keepsCheckpoints`, the
   * records that this call adds can be truncated again.
   */
  async refresh(
    onlyTopic?: string,
    keepsCheckpoints = onlyTopic !== undefined
  ): Promise<ReadonlyMap<CopiedPartition, Change>> {
    // Read the checkpoints before the records, because a checkpoint that lags behind the log is harmless.
    if (!keepsCheckpoints) this.#checkpointFiles = this.directories.flatMap(checkpointFilesOf)
    const changes = new Map<CopiedPartition, Change>()
    // A partition that moves between log directories looks deleted, and the next round finds it in its new place.
    while (await this.#refreshOnce(onlyTopic, changes));
    return changes
  }

  /** Fsyncs the copy and adds the metadata. The metadata comes last, so that no broker can start on a partial copy. */
  async finish(): Promise<CopyTotals> {
    const mirrors = this.partitions.map(({ mirror }) => mirror)
    for (const mirror of mirrors) mirror.sync()
    let bytes = 0
    for (const { from, to } of this.directories) {
      if (fs.existsSync(`${from}/${METADATA_DIRECTORY}`))
        makeDirectory(`${to}/${METADATA_DIRECTORY}`, modeOf(`${from}/${METADATA_DIRECTORY}`))
      const log = new PartitionMirror(`${from}/${METADATA_LOG}`, `${to}/${METADATA_LOG}`)
      if ((await log.refresh(this.#onBytes)) !== 'deleted') {
        log.sync()
        mirrors.push(log)
      }
      bytes += copySecure(from, to) + (await copyMetadataState(from, to))
    }
    for (const { path, content, mode } of this.#checkpointFiles) writeFile(path, content, mode)
    for (const { to } of this.directories) syncPath(to)
    return { partitions: mirrors.length, bytes: mirrors.reduce((sum, mirror) => sum + mirror.bytes, bytes) }
  }

  /** Copies each partition once and adds to `changes`. Returns true if a partition may have changed log directory. */
  async #refreshOnce(onlyTopic: string | undefined, changes: Map<CopiedPartition, Change>): Promise<boolean> {
    // Scan twice, because one scan misses a partition that moves to a log directory that it has already listed.
    this.#findPartitions()
    if (this.directories.length > 1) this.#findPartitions()
    const countBefore = this.#partitions.size
    const selectedPartitions = this.partitions.filter(({ topic }) => topic === (onlyTopic ?? topic))
    for (const partition of selectedPartitions.sort(
      (a, b) => (COPY_ORDER.get(a.topic) ?? 0) - (COPY_ORDER.get(b.topic) ?? 0)
    )) {
      const change = await partition.mirror.refresh(this.#onBytes)
      if (change === 'deleted') this.#partitions.delete(partition.mirror.from)
      if (change !== 'none' && !(change === 'grown' && changes.has(partition))) changes.set(partition, change)
    }
    return this.directories.length > 1 && this.#partitions.size < countBefore
  }

  #findPartitions(): void {
    for (const { from, to } of this.directories) {
      makeDirectory(to, modeOf(from))
      for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
        const topicPartition = entry.isDirectory() ? parsePartitionDirectoryName(entry.name) : null
        const source = `${from}/${entry.name}`
        if (topicPartition === null || this.#partitions.has(source)) continue
        const mirror = new PartitionMirror(source, `${to}/${entry.name}`)
        this.#partitions.set(source, { topic: topicPartition.topic, mirror })
      }
    }
  }
}

/** Checkpoints and meta.properties. Locks and the clean-shutdown marker start with a dot and are not copied. */
function checkpointFilesOf({ from, to }: CopiedDirectory): CheckpointFile[] {
  return fs
    .readdirSync(from, { withFileTypes: true })
    .filter(entry => entry.isFile() && !entry.name.startsWith('.'))
    .filter(({ name }) => classifyFileName(name)?.suffixes.length === 0)
    .map(({ name }) => ({
      path: `${to}/${name}`,
      content: fs.readFileSync(`${from}/${name}`),
      mode: modeOf(`${from}/${name}`)
    }))
}

/**
 * Copies and fsyncs the metadata snapshots and the Raft vote file, and returns their size. Call it after copying the
 * metadata log: a snapshot that is newer than the log is safe, but an older one could leave a gap before the log's
 * first entry.
 */
async function copyMetadataState(from: string, to: string): Promise<number> {
  const [source, target] = [from, to].map(directory => `${directory}/${METADATA_DIRECTORY}`) as [string, string]
  if (!fs.existsSync(source)) return 0
  let bytes = 0
  // A new broker has no snapshot yet.
  if (fs.existsSync(`${source}/${SNAPSHOT_DIR}`)) {
    makeDirectory(`${target}/${SNAPSHOT_DIR}`, modeOf(`${source}/${SNAPSHOT_DIR}`))
    bytes += await copySnapshots(`${source}/${SNAPSHOT_DIR}`, `${target}/${SNAPSHOT_DIR}`)
  }
  // Copy the vote file last, because its term must not be older than any other copied term.
  if (fs.existsSync(`${source}/${VOTE_FILE}`)) bytes += copyFile(`${source}/${VOTE_FILE}`, `${target}/${VOTE_FILE}`)
  for (const directory of [target, to]) syncPath(directory)
  return bytes
}

async function copySnapshots(source: string, target: string): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      let bytes = 0
      for (const name of fs.readdirSync(source)) {
        if (!name.endsWith('.tmp')) bytes += copyFile(`${source}/${name}`, `${target}/${name}`)
      }
      syncPath(target)
      return bytes
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      for (const name of fs.readdirSync(target)) fs.rmSync(`${target}/${name}`)
      await pause(PAUSE_MS)
    }
  }
  throw new Error(`the snapshots in ${source} are replaced faster than they can be copied; retry`)
}

/** Reads log directories completely, as `verify-log` does. Returns one message for each corruption. */
export async function verifyLogDirs(directories: readonly string[], onBytes: OnBytes): Promise<string[]> {
  const problems: string[] = []
  const finding = ({ severity, path, message }: LogIssue): void => {
    if (severity === 'damage') problems.push(`${path}: ${message}`)
  }
  const progress = async (bytes: number): Promise<void> => {
    onBytes(bytes)
    await setImmediate()
  }
  const report = { finding, file() {}, progress }
  for (const directory of directories)
    await verifyLogDirectory({ disk: nodeDisk, directory, noGaps: false, isLive: false, report })
  return problems
}
