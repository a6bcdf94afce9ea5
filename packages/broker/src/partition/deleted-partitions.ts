/** Takes the files of deleted partitions off the disk, a few at a time, until nothing of them is left. */
import { type Clock, type Disk, DiskError, type Timer } from '@streambus/base'
import { SlicedWork } from '../scheduling/sliced-work.ts'

/** How soon a directory is tried again that could not be removed. */
const RETRY_MS = 10_000
/** So many files of a partition go at once: those of a small topic are gone when its deletion is answered. */
const AT_ONCE_FILES = 32

export interface DeletedPartitionsOptions {
  readonly clock: Clock
  readonly disk: Disk
  /** What blocks there would stop the event loop. */
  readonly isStalled: (directory: string) => boolean
}

/**
 * Network and FUSE file systems keep a file that is removed while somebody has it open, under a hidden name, and its
 * directory with it. So a directory that cannot be removed is tried again, here and by the next start.
 */
export class DeletedPartitions {
  readonly #options: DeletedPartitionsOptions
  readonly #sliced: SlicedWork
  readonly #left = new Map<string, string>()
  #timer: Timer | null = null

  constructor(options: DeletedPartitionsOptions) {
    this.#options = options
    this.#sliced = new SlicedWork({
      clock: options.clock,
      onError(error) {
        throw error
      }
    })
  }

  /** Directories that are still there, with the ids of their topics. */
  get left(): ReadonlyMap<string, string> {
    return this.#left
  }

  /** `directory` is nobody's any more. */
  add(directory: string, topicId: string): void {
    this.#left.set(directory, topicId)
    const work = this.#remove(directory)
    for (let step = 0; step < AT_ONCE_FILES; step++) if (work.next().done === true) return
    this.#sliced.add(directory, work)
  }

  /** What is left is found by the next start. */
  stop(): void {
    this.#timer?.cancel()
    this.#sliced.stop()
  }

  *#remove(directory: string): Generator<void, void> {
    const { disk, isStalled } = this.#options
    let isWhole = true
    for (const { name, isDirectory } of this.#attempt(() => disk.list(directory)) ?? []) {
      if (isStalled(directory)) return this.#retryLater()
      if (!isDirectory) isWhole = this.#attempt(() => disk.unlink(`${directory}/${name}`)) !== null && isWhole
      yield
    }
    if (isWhole && this.#attempt(() => disk.removeDirectory(directory)) !== null) this.#left.delete(directory)
    else this.#retryLater()
  }

  /** Null: the disk refused. */
  #attempt<T>(step: () => T): T | null {
    try {
      return step()
    } catch (error) {
      if (error instanceof DiskError) return null
      throw error
    }
  }

  #retryLater(): void {
    this.#timer ??= this.#options.clock.after(RETRY_MS, () => {
      this.#timer = null
      for (const directory of this.#left.keys()) this.#sliced.add(directory, this.#remove(directory))
    })
  }
}
