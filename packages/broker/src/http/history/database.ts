// The ordered key-value store under the console history. It is injected, so that simulations need no real disk.

export interface KeyRange {
  readonly gte: string
  readonly lt: string
}

/** Writes are not fsynced. Any method may reject. */
export interface HistoryDatabase {
  getMany(keys: readonly string[]): Promise<readonly (Uint8Array | undefined)[]>
  entries(range: KeyRange): Promise<readonly (readonly [string, Uint8Array])[]>
  /** Atomic. A null value deletes its key. */
  write(changes: Iterable<readonly [string, Uint8Array | null]>): Promise<void>
  clear(range: KeyRange): Promise<void>
  /** Frees the disk space of deleted and overwritten values. */
  compact(range: KeyRange): Promise<void>
  /** An estimate, which may omit the latest writes. */
  sizeBytes(range: KeyRange): Promise<number>
  close(): Promise<void>
}

export interface HistoryBackend {
  exists(directory: string): boolean
  /** Creates the database if it is missing. */
  open(directory: string): Promise<HistoryDatabase>
  /** The database must be closed. */
  destroy(directory: string): void
}

/** The stored data is unusable, and a new database would work. */
export class HistoryCorrupt extends Error {
  override readonly name = 'HistoryCorrupt'
}

/** This installation cannot store history, so a retry is pointless. */
export class HistoryUnsupported extends Error {
  override readonly name = 'HistoryUnsupported'
}
