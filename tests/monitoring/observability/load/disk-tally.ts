// Measures a broker's files on disk, to compare them with its storage metrics.
import fs from 'node:fs'
import path from 'node:path'
import { readBatches } from './record-batches.ts'

/** The metadata log, which is not a topic partition. */
export const METADATA_TOPIC = '__cluster_metadata'

/** One partition directory. */
export interface PartitionOnDisk {
  readonly topic: string
  readonly partition: number
  readonly segments: number
  /** The total size of the segment files. */
  readonly bytes: number
  /** The total size of the index files. */
  readonly indexBytes: number
  readonly batches: number
  readonly records: number
}

/** Measures a broker with one log directory, including the topics deleted since its start. */
export class DiskTally {
  /** The last measurements of deleted partitions. */
  readonly gone: PartitionOnDisk[] = []
  readonly #directory: string

  constructor(directory: string) {
    this.#directory = directory
  }

  /** Measures the existing partitions and the metadata log. */
  read(): readonly PartitionOnDisk[] {
    const partitions: PartitionOnDisk[] = []
    for (const entry of fs.readdirSync(this.#directory, { withFileTypes: true })) {
      const [, topic = '', partition = ''] = /^(.+)-(\d+)$/.exec(entry.name) ?? []
      if (!entry.isDirectory() || topic === '') continue
      const directory = path.join(this.#directory, entry.name)
      partitions.push({ topic, partition: Number(partition), ...readPartition(directory) })
    }
    const metadata = path.join(this.#directory, METADATA_TOPIC, 'log')
    return [...partitions, { topic: METADATA_TOPIC, partition: 0, ...readPartition(metadata) }]
  }

  /** Saves a topic's measurements. Call it after the last write, before deleting the topic. */
  keep(topic: string): void {
    this.gone.push(...this.read().filter(each => each.topic === topic))
  }
}

function readPartition(directory: string): Omit<PartitionOnDisk, 'topic' | 'partition'> {
  const sums = { segments: 0, bytes: 0, indexBytes: 0, batches: 0, records: 0 }
  for (const name of fs.readdirSync(directory)) {
    if (/\.(index|timeindex|txnindex)$/.test(name)) sums.indexBytes += fs.statSync(path.join(directory, name)).size
    if (!name.endsWith('.log')) continue
    const content = fs.readFileSync(path.join(directory, name))
    const batches = readBatches(content)
    sums.segments++
    sums.batches += batches.length
    for (const { records, bytes } of batches) {
      sums.records += records
      sums.bytes += bytes
    }
  }
  return sums
}
