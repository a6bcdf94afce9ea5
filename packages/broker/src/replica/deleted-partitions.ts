/** Deletes the files of deleted partitions in the background, a few at a time. */
import { type Clock, type Disk, DiskError, type Timer } from '@streambus/base'
import { SlicedWork } from '@streambus/base/scheduling'

/** The retry interval for a directory that could not be removed. */
const RETRY_MS = 10_000
/** Files deleted synchronously, so that a small topic is gone when the DeleteTopics response is sent. */
const AT_ONCE_FILES = 32

export interface DeletedPartitionsOptions {
  readonly clock: Clock
  readonly disk: Disk
  /** I/O on a stalled disk would block the event loop. */
  readonly isStalled: (directory: string) => boolean
}

/**
 * Network and FUSE file systems keep a deleted file under a hidden name while it is open, and with it its directory. So
 * a failed removal is retried, also by the next start.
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

  /** The directories that still exist, with their topic ids. */
  get left(): ReadonlyMap<string, string> {
    return this.#left
  }

  /** Starts deleting `directory`, which must no longer be in use. */
  add(directory: string, topicId: string): void {
    this.#left.set(directory, topicId)
    const work = this.#remove(directory)
    for (let step = 0; step < AT_ONCE_FILES; step++) if (work.next().done === true) return
    this.#sliced.add(directory, work)
  }

  /** The next start finds the remaining directories. */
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

  /** Runs `step`, and returns null if it fails with a DiskError. */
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
