// Records every change to a simulated disk, with marks for what the test expects to be durable at that point.
import type { DiskTree } from './tree.ts'

/** One change of a disk. Files are identified by inode number, because they can be renamed or unlinked. */
export type DiskOperation =
  | {
      readonly kind: 'create' | 'unlink' | 'makeDirectory' | 'removeDirectory'
      readonly path: string
    }
  /** `until` is the sequence number of the first change that the fsync does not cover. */
  | { readonly kind: 'syncDirectory'; readonly path: string; readonly until?: number }
  | { readonly kind: 'rename'; readonly path: string; readonly to: string }
  | {
      readonly kind: 'write'
      readonly path: string
      readonly file: number
      readonly position: number
      readonly bytes: Buffer
    }
  | { readonly kind: 'truncate'; readonly path: string; readonly file: number; readonly sizeBytes: number }
  | { readonly kind: 'syncBegin'; readonly path: string; readonly file: number; readonly sync: number }
  | { readonly kind: 'syncEnd'; readonly path: string; readonly sync: number; readonly outcome: SyncOutcome }

/** `lost`: the fsync failed and marked its pages clean. `nothing`: it failed or was skipped, and they stay dirty. */
export type SyncOutcome = 'durable' | 'lost' | 'nothing'

/**
 * The operations on a disk, in order. A test adds marks between them: values that describe what had been acknowledged
 * by then, and so must survive a crash.
 */
export class DiskTrace<Mark = unknown> {
  readonly operations: DiskOperation[] = []
  readonly #marks: { at: number; mark: Mark }[] = []
  readonly #base: DiskTree

  /** Starts a trace from a copy of `base`, which must have no unsynced changes. */
  constructor(base: DiskTree) {
    this.#base = base.image([], [])
  }

  add(operation: DiskOperation): void {
    this.operations.push(operation)
  }

  /** Records the test's expected state from this operation on. It replaces an earlier mark at the same position. */
  mark(mark: Mark): void {
    this.#marks.push({ at: this.operations.length, mark })
  }

  /**
   * The latest expected state (see `mark`) after the first `at` operations, with its position; null if there is none.
   */
  markAt(at: number): { readonly at: number; readonly mark: Mark } | null {
    return this.#marks.findLast(entry => entry.at <= at) ?? null
  }

  /** A disk as it was when the recording began. */
  baseTree(): DiskTree {
    return this.#base.image([], [])
  }
}
