// Lists a log directory's unreplicated partitions, so that a lost partition is not mistaken for a new one.
import { type Disk, readWhole, replaceWhole, unlessHeld, withFile } from '@streambus/base'
import { isTransient } from '../errors.ts'

/** One line per partition, "index topicId". It needs no checksum, because a corrupt line matches no topic. */
export const SOLE_REPLICAS_FILE = '.sole-replicas'

export interface PartitionId {
  readonly topicId: string
  readonly index: number
}

/**
 * A partition is listed only after its directory is durable, so a listed partition without a directory was lost. One
 * that is not listed may be new: the broker can crash between the creation of a topic and that of its directories.
 */
export class SoleReplicas {
  readonly #disk: Disk
  readonly #path: string
  #partitionsByLine = new Map<string, PartitionId>()
  /** Whether the list has a change that may not be durable in the file yet. */
  #isUnsaved = false

  /** Throws DiskError. */
  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#path = `${directory}/${SOLE_REPLICAS_FILE}`
    const text = disk.exists(this.#path) ? readWhole(disk, this.#path).toString('latin1') : ''
    for (const [line, index, topicId = ''] of text.matchAll(/^(\d+) (\S+)$/gm)) {
      this.#partitionsByLine.set(line, { topicId, index: Number(index) })
    }
  }

  has(partition: PartitionId): boolean {
    return this.#partitionsByLine.has(lineOf(partition))
  }

  all(): PartitionId[] {
    return [...this.#partitionsByLine.values()]
  }

  /** Appends without an fsync, which would slow topic creation; the next `save` makes it durable. Throws DiskError. */
  add({ topicId, index }: PartitionId): void {
    const line = lineOf({ topicId, index })
    if (this.#partitionsByLine.has(line)) return
    this.#partitionsByLine.set(line, { topicId, index })
    this.#isUnsaved = true
    try {
      withFile(this.#disk, this.#path, { create: true }, file => {
        // Start with a newline, in case a crash left the previous line incomplete.
        file.write([Buffer.from(`\n${line}\n`)], file.sizeBytes())
      })
    } catch (error) {
      if (!isTransient(error)) throw error
    }
  }

  /**
   * Durably removes a partition from the list when the broker deletes its directory on purpose. If the file is held,
   * the next `save` does it; a crash before that only keeps the partition offline. Throws DiskError.
   */
  remove(partition: PartitionId): void {
    if (!this.has(partition)) return
    if (unlessHeld(() => this.save(this.all().filter(entry => lineOf(entry) !== lineOf(partition))))) return
    this.#partitionsByLine.delete(lineOf(partition))
    this.#isUnsaved = true
  }

  /** Replaces the list, and writes only if it has changed. Durable when it returns. Throws DiskError. */
  save(partitions: readonly PartitionId[]): void {
    if (!this.#isUnsaved && this.#hasInOrder(partitions)) return
    const byLine = new Map(partitions.map(({ topicId, index }) => [lineOf({ topicId, index }), { topicId, index }]))
    const lines = [...byLine.keys()]
    const isSame = byLine.size === this.#partitionsByLine.size && lines.every(line => this.#partitionsByLine.has(line))
    if (this.#isUnsaved || !isSame)
      replaceWhole(this.#disk, this.#path, Buffer.from(lines.map(line => `${line}\n`).join('')))
    this.#partitionsByLine = byLine
    this.#isUnsaved = false
  }

  /** The usual case of an unchanged list, which needs no lookup by line. */
  #hasInOrder(partitions: readonly PartitionId[]): boolean {
    if (partitions.length !== this.#partitionsByLine.size) return false
    return this.all().every(
      ({ topicId, index }, at) => partitions[at]?.index === index && partitions[at].topicId === topicId
    )
  }
}

function lineOf({ topicId, index }: PartitionId): string {
  return `${index} ${topicId}`
}
