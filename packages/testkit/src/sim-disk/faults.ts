// Injects faults into the simulated disk: I/O errors, bad sectors, and syncs that stall or do nothing.
export type FaultyOperation = 'open' | 'write' | 'read' | 'sync' | 'truncate' | 'rename' | 'unlink' | 'syncDirectory'

export interface Fault {
  /** The operating system's code, such as ENOSPC or EIO. */
  readonly code: string
  /** The fault affects only paths that contain this text. Default: every path. */
  readonly path?: string
  /** For `write`: this many bytes reach the file first, as on a nearly full disk. Default 0. */
  readonly shortBytes?: number
  /** For `read` and `write`: only an access that touches these bytes, `until` exclusive, is hit. Default: every one. */
  readonly range?: ByteRange
  /**
   * For `sync`: the pages that could not be written count as clean afterwards, as on Linux. Reads show them, a later
   * sync succeeds, and a power loss restores the old contents. Default false: they stay dirty.
   */
  readonly marksClean?: boolean
}

interface Armed {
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
  #armed: Armed[] = []
  readonly #skippedSyncs = new Set<{ path: string }>()
  readonly #stalls = new Set<{ path: string; waiting: (() => void)[] }>()

  /** Adds a fault, and returns a function that removes it. */
  arm(operation: FaultyOperation, fault: Fault, isOnce: boolean): () => void {
    const armed = { operation, fault, isOnce }
    this.#armed.push(armed)
    return () => {
      this.#armed = this.#armed.filter(each => each !== armed)
    }
  }

  take(operation: FaultyOperation, path: string, touched?: ByteRange): Fault | null {
    const index = this.#armed.findIndex(
      armed => armed.operation === operation && path.includes(armed.fault.path ?? '') && overlaps(armed.fault, touched)
    )
    const armed = this.#armed[index]
    if (armed === undefined) return null
    if (armed.isOnce) this.#armed.splice(index, 1)
    return armed.fault
  }

  clearOneTimeFaults(): void {
    this.#armed = this.#armed.filter(armed => !armed.isOnce)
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

  /** True when `finish` will be called at the end of a stall. */
  isStalled(path: string, finish: () => void): boolean {
    const stall = [...this.#stalls].find(each => path.includes(each.path))
    stall?.waiting.push(finish)
    return stall !== undefined
  }
}

function overlaps({ range }: Fault, touched: ByteRange | undefined): boolean {
  return range === undefined || touched === undefined || (touched.from < range.until && touched.until > range.from)
}
