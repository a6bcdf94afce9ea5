// Replays recorded disk operations, and shows what a power loss after any of them would leave.
import { assert } from '@streambus/base'
import { MemoryDisk, type MemoryDiskOptions } from '../memory-disk.ts'
import type { MemoryInode } from './inode.ts'
import { type CrashChoice, NOTHING_SURVIVES, survivors } from './survival.ts'
import type { DiskOperation, DiskTrace, SyncOutcome } from './trace.ts'
import type { DiskTree, PendingChange } from './tree.ts'

/** Replays a trace forward, and can simulate a power loss after any operation. */
export class TraceReplay {
  readonly #trace: DiskTrace
  readonly #tree: DiskTree
  readonly #files: Map<number, MemoryInode>
  readonly #syncs = new Map<number, ReturnType<MemoryInode['capture']>>()
  #position = 0
  #pendingChanges: PendingChange[] | null = null

  constructor(trace: DiskTrace) {
    this.#trace = trace
    this.#tree = trace.baseTree()
    this.#files = this.#tree.files()
  }

  /** The number of operations replayed so far. */
  get at(): number {
    return this.#position
  }

  advanceTo(position: number): void {
    assert(
      position >= this.#position && position <= this.#trace.operations.length,
      `a replay at ${this.#position} cannot go to ${position}`
    )
    while (this.#position < position) this.#apply(this.#trace.operations[this.#position++] as DiskOperation)
    this.#pendingChanges = null
  }

  get pending(): readonly PendingChange[] {
    this.#pendingChanges ??= this.#tree.pending()
    return this.#pendingChanges
  }

  /** An independent copy of the disk, as a power loss at this point would leave it. */
  image(choice: CrashChoice, options: MemoryDiskOptions = {}): MemoryDisk {
    return new MemoryDisk(options, this.#tree.image(this.pending, survivors(choice, this.pending)))
  }

  #apply(operation: DiskOperation): void {
    switch (operation.kind) {
      case 'create': {
        const file = this.#tree.create(operation.path)
        this.#files.set(file.id, file)
        return
      }
      case 'write':
        return this.#file(operation.file).write(operation.bytes, operation.position)
      case 'truncate':
        return this.#file(operation.file).truncate(operation.sizeBytes)
      case 'syncBegin':
        this.#syncs.set(operation.sync, this.#file(operation.file).capture())
        return
      case 'syncEnd':
        return this.#endSync(operation.sync, operation.outcome)
      case 'rename':
        return this.#tree.rename(operation.path, operation.to)
      case 'removeDirectory':
        this.#tree.removeDirectory(operation.path)
        return
      case 'syncDirectory':
        return this.#tree.syncDirectory(operation.path, operation.until)
      case 'unlink':
      case 'makeDirectory':
        return this.#tree[operation.kind](operation.path)
    }
  }

  #endSync(sync: number, outcome: SyncOutcome): void {
    const pendingSync = this.#syncs.get(sync)
    this.#syncs.delete(sync)
    if (outcome === 'durable') pendingSync?.apply()
    else if (outcome === 'lost') pendingSync?.drop()
  }

  #file(id: number): MemoryInode {
    const file = this.#files.get(id)
    assert(file !== undefined, `the trace writes to file ${id}, which it never created`)
    return file
  }
}

/** The disk as a power loss would leave it after the first `position` operations of the trace. */
export function crashImage(
  trace: DiskTrace,
  position: number,
  choice: CrashChoice = NOTHING_SURVIVES,
  options: MemoryDiskOptions = {}
): MemoryDisk {
  const replay = new TraceReplay(trace)
  replay.advanceTo(position)
  return replay.image(choice, options)
}
