// The interface of a simulated disk, which outlives its process.
import type { Entry } from '../../src/core/entry.ts'
import type { StoredState } from '../../src/core/raft.ts'
import type { RaftStorage } from '../../src/node/interfaces.ts'

export interface DiskWorld {
  /** Whether writes are delayed. They still run in order. */
  readonly isWriteLate: boolean
  /** Runs `run` in the process when the disk is done, unless the process has ended by then. */
  later(run: () => void): void
  /** Runs `run` as an event of the process that opened the disk, now or when it is no longer paused. */
  enter(run: () => void): void
  /** A kill point between two storage steps. Throws if the process is killed here. */
  point(name: string): void
  /** Reports newly durable entries to the checks. The entry before them has `previousTerm`. */
  synced(entries: readonly Entry[], previousTerm: number | null): void
  /** Reports a disk failure, which crashes the process. */
  failed(): void
}

export interface Opened {
  readonly stored: StoredState
  readonly pieces: readonly Uint8Array[]
  readonly storage: RaftStorage
}

export interface ProcessDisk {
  /** Entries that were durable are lost, and a leader has not sent them again. */
  readonly hasLostData: boolean
  open(world: DiskWorld, opened: (found: Opened) => void): void
  /** Simulates a power loss, which some unsynced writes may survive. */
  cutPower(keep: number): void
  endProcess(): void
  /** Corrupts durable entries at the fraction `share` of the log. */
  rot(share: number): void
}
