// Copies log directories, even while their broker runs, so that another broker can start on the copy.
import fs from 'node:fs'
import { METADATA_DIRECTORY, METADATA_LOG, parsePartitionDirectoryName } from '@streambus/storage-log'
import { classifyFileName } from '@streambus/storage-log/verify'
import { copyMetadataState } from './copy-metadata-state.ts'
import { copySecure } from './copy-secure.ts'
import { makeDirectory, modeOf, syncPath, writeFile } from './files.ts'
import { type Change, type CopyHost, PartitionMirror } from './partition-mirror.ts'
import { OFFSETS_TOPIC, SCHEMAS_TOPIC, TRANSACTIONS_TOPIC } from './topic-names.ts'

export interface CopiedDirectory {
  readonly from: string
  readonly to: string
}

export interface Copied {
  readonly partitions: number
  readonly bytes: number
}

export interface CopiedPartition {
  readonly topic: string
  readonly mirror: PartitionMirror
}

interface SmallFile {
  readonly path: string
  readonly content: Buffer
  readonly mode: number
}

/**
 * Each is copied before what it refers to: transactions and group offsets refer to records, records to schemas, and all
 * to the metadata, which format 1 kept in a log that looked like a partition.
 */
const RANKS: ReadonlyMap<string, number> = new Map([
  [TRANSACTIONS_TOPIC, -2],
  [OFFSETS_TOPIC, -1],
  [SCHEMAS_TOPIC, 1],
  [METADATA_DIRECTORY, 2]
])

/** Each target directory must be empty or not there. Files and directories keep their modes. */
export class LogsCopy {
  readonly directories: readonly CopiedDirectory[]
  readonly #host: CopyHost
  readonly #partitions = new Map<string, CopiedPartition>()
  #small: readonly SmallFile[] = []

  constructor(directories: readonly CopiedDirectory[], host: CopyHost) {
    this.directories = directories
    this.#host = host
  }

  get partitions(): readonly CopiedPartition[] {
    return [...this.#partitions.values()]
  }

  /**
   * Brings all partitions up to date, or those of one topic. Everything that was acknowledged before the call is then
   * in the copy, and of each partition nothing behind a gap. Returns the partitions that have changed.
   */
  async refresh(onlyTopic?: string): Promise<ReadonlyMap<CopiedPartition, Change>> {
    // Before the records: a checkpoint that promises less than there is does no harm.
    if (onlyTopic === undefined) this.#small = this.directories.flatMap(smallFilesOf)
    const changes = new Map<CopiedPartition, Change>()
    // A partition that moves between log directories looks deleted, and the next round finds it in its new place.
    while (await this.#refreshOnce(onlyTopic, changes));
    return changes
  }

  /** The metadata comes last: without it no broker starts on half a copy. Durable when it resolves. */
  async finish(): Promise<Copied> {
    const mirrors = this.partitions.map(({ mirror }) => mirror)
    for (const mirror of mirrors) mirror.sync()
    let bytes = 0
    for (const { from, to } of this.directories) {
      if (fs.existsSync(`${from}/${METADATA_DIRECTORY}`))
        makeDirectory(`${to}/${METADATA_DIRECTORY}`, modeOf(`${from}/${METADATA_DIRECTORY}`))
      const log = new PartitionMirror(`${from}/${METADATA_LOG}`, `${to}/${METADATA_LOG}`)
      if ((await log.refresh(this.#host)) !== 'deleted') {
        log.sync()
        mirrors.push(log)
      }
      bytes += copySecure(from, to) + (await copyMetadataState(from, to))
    }
    for (const { path, content, mode } of this.#small) writeFile(path, content, mode)
    for (const { to } of this.directories) syncPath(to)
    return { partitions: mirrors.length, bytes: mirrors.reduce((sum, mirror) => sum + mirror.bytes, bytes) }
  }

  /** Adds to `changes`. True: a partition has disappeared. */
  async #refreshOnce(onlyTopic: string | undefined, changes: Map<CopiedPartition, Change>): Promise<boolean> {
    // Twice, because one scan misses a partition that moves to a log directory that it has already listed.
    this.#findPartitions()
    if (this.directories.length > 1) this.#findPartitions()
    const countBefore = this.#partitions.size
    const chosen = this.partitions.filter(({ topic }) => topic === (onlyTopic ?? topic))
    for (const partition of chosen.sort((a, b) => (RANKS.get(a.topic) ?? 0) - (RANKS.get(b.topic) ?? 0))) {
      const change = await partition.mirror.refresh(this.#host)
      if (change === 'deleted') this.#partitions.delete(partition.mirror.from)
      if (change !== 'none' && !(change === 'grown' && changes.has(partition))) changes.set(partition, change)
    }
    return this.directories.length > 1 && this.#partitions.size < countBefore
  }

  #findPartitions(): void {
    for (const { from, to } of this.directories) {
      makeDirectory(to, modeOf(from))
      for (const entry of fs.readdirSync(from, { withFileTypes: true })) {
        const parsed = entry.isDirectory() ? parsePartitionDirectoryName(entry.name) : null
        const source = `${from}/${entry.name}`
        if (parsed === null || this.#partitions.has(source)) continue
        const mirror = new PartitionMirror(source, `${to}/${entry.name}`)
        this.#partitions.set(source, { topic: parsed.topic, mirror })
      }
    }
  }
}

/** Checkpoints and meta.properties. Locks and the clean-shutdown marker start with a dot and are not copied. */
function smallFilesOf({ from, to }: CopiedDirectory): SmallFile[] {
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
