// Stores the offset below which compaction may have removed tombstones and transaction markers from a log.
import type { Disk } from '@streambus/base'
import { readCheckpoint, writeCheckpoint } from '../directory/checkpoints.ts'

/**
 * A file in the partition's directory, in checkpoint format with the single line "offset". Without it the offset is 0.
 */
export const PURGED_OFFSET_FILE = 'purged-offset'

/** The offset below which tombstones may be gone. Loaded lazily, because only replicated or compacted logs need it. */
export class PurgedOffset {
  readonly #disk: Disk
  readonly #directory: string
  #offset: number | null | undefined

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  get #path(): string {
    return `${this.#directory}/${PURGED_OFFSET_FILE}`
  }

  /** Returns the offset, or null if the file is corrupt. Throws DiskError. */
  get(): number | null {
    if (this.#offset !== undefined) return this.#offset
    const { rows, problem } = readCheckpoint(this.#disk, this.#path, 1)
    const offset = Number(rows[0]?.[0] ?? 0)
    this.#offset = problem === null && Number.isSafeInteger(offset) && offset >= 0 ? offset : null
    return this.#offset
  }

  /** Stores the offset durably. If it throws DiskError, the offset is unchanged. */
  set(offset: number): void {
    writeCheckpoint(this.#disk, this.#path, [String(offset)])
    this.#offset = offset
  }
}
