// Injects faults into the simulated disk: I/O errors, bad sectors, and syncs that stall or do nothing.
export type FaultyOperation = 'open' | 'write' | 'read' | 'sync' | 'truncate' | 'rename' | 'unlink' | 'syncDirectory'

export interface Fault {
  /** The operating system's code, such as ENOSPC or EIO. */
  readonly code: string
  /** The fault affects only paths that contain this text. Default: every path. */
  readonly path?: string
  /** For `write`: this many bytes reach the file first, as on a nearly full disk. Default 0. */
  readonly shortBytes?: number
  /** Limits a `read` or `write` fault to accesses that overlap this byte range. Default: all accesses. */
  readonly range?: ByteRange
  /**
   * For `sync`: marks the unwritten pages clean, as Linux does. Reads still return the new data and a later fsync
   * succeeds, but a power loss restores the old data. Default: false, so the pages stay dirty.
   */
  readonly marksClean?: boolean
}

interface ArmedFault {
  readonly operation: FaultyOperation
  readonly fault: Fault
  readonly isOnce: boolean
}

/** Which bytes an operation touches. */
export interface ByteRange {
  readonly from: number
  readonly until: number
}

/** The injected faults of one disk. A process kill clears one-time faults, but not bad sectors. */
export class Faults {
  #armedFaults: ArmedFault[] = []
  readonly #skippedSyncs = new Set<{ path: string }>()
  readonly #stalls = new Set<{ path: string; waiting: (() => void)[] }>()

  /** Adds a fault, and returns a function that removes it. */
  add(operation: FaultyOperation, fault: Fault, isOnce: boolean): () => void {
    const armedFault = { operation, fault, isOnce }
    this.#armedFaults.push(armedFault)
    return () => {
      this.#armedFaults = this.#armedFaults.filter(candidate => candidate !== armedFault)
    }
  }

  takeMatching(operation: FaultyOperation, path: string, access?: ByteRange): Fault | null {
    const index = this.#armedFaults.findIndex(
      armedFault =>
        armedFault.operation === operation &&
        path.includes(armedFault.fault.path ?? '') &&
        overlaps(armedFault.fault, access)
    )
    const match = this.#armedFaults[index]
    if (match === undefined) return null
    if (match.isOnce) this.#armedFaults.splice(index, 1)
    return match.fault
  }

  clearOneTimeFaults(): void {
    this.#armedFaults = this.#armedFaults.filter(armedFault => !armedFault.isOnce)
    for (const stall of this.#stalls) stall.waiting = []
  }

  skipSyncs(path: string): () => void {
    const rule = { path }
    this.#skippedSyncs.add(rule)
    return () => void this.#skippedSyncs.delete(rule)
  }

  skipsSync(path: string): boolean {
    return [...this.#skippedSyncs].some(rule => path.includes(rule.path))
  }

  /** Stalls matching fsyncs. Returns a function that ends the stall and completes them. */
  stall(path: string): () => void {
    const stall = { path, waiting: [] as (() => void)[] }
    this.#stalls.add(stall)
    return () => {
      this.#stalls.delete(stall)
      for (const finish of stall.waiting.splice(0)) finish()
    }
  }

  /** If fsyncs of `path` are stalled, defers `finish` until the stall ends and returns true. */
  deferIfStalled(path: string, finish: () => void): boolean {
    const stall = [...this.#stalls].find(candidate => path.includes(candidate.path))
    stall?.waiting.push(finish)
    return stall !== undefined
  }
}

function overlaps({ range }: Fault, access: ByteRange | undefined): boolean {
  return range === undefined || access === undefined || (access.from < range.until && access.until > range.from)
}
