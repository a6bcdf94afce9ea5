// The contents of one file on the simulated disk, as cached in memory and as stored on the device.
/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512

/** A counter that orders the changes of all files and directories on one disk. */
export interface Sequence {
  next: number
}

/** One unsynced change of a file, which a power loss keeps or drops independently. `cut` is a truncation. */
export interface FileChange {
  readonly sequence: number
  readonly kind: 'sector' | 'size' | 'cut'
  /** The sector number for `sector`; otherwise the new file size in bytes. */
  readonly value: number
}

/** The dirty sectors after a write, as a write-back would store them. */
interface PendingWrite {
  readonly sequence: number
  readonly from: number
  readonly bytes: Buffer
  /** The size of the file afterwards, or −1 when the write did not change it. */
  readonly newSize: number
}

interface PendingTruncation {
  readonly sequence: number
  readonly truncateTo: number
}

type UnsyncedChange = PendingWrite | PendingTruncation

/**
 * A file's contents in the page cache and on the device, and the ordered list of unsynced changes. After a power loss,
 * an unwritten sector has its old contents, or zeros beyond the old end of the file.
 */
export class MemoryInode {
  readonly id: number
  readonly #sequence: Sequence
  #pageCache: Buffer
  #deviceBytes: Buffer
  #durableSize: number
  #unsyncedChanges: UnsyncedChange[] = []
  size: number

  /** `content` is the initial data, which counts as durable. */
  constructor(id: number, sequence: Sequence, content: Buffer = Buffer.alloc(0)) {
    this.id = id
    this.#sequence = sequence
    this.#pageCache = content
    this.#deviceBytes = content
    this.#durableSize = content.length
    this.size = content.length
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    const oldSize = this.size
    const end = position + bytes.length
    this.#copyOnWrite(end)
    this.#pageCache.fill(0, oldSize, Math.max(oldSize, position))
    this.#pageCache.set(bytes, position)
    this.size = Math.max(oldSize, end)
    const from = floorToSector(position)
    const until = Math.min(this.size, floorToSector(end + SECTOR_BYTES - 1))
    const pages = Buffer.from(this.#pageCache.subarray(from, until))
    const newSize = this.size > oldSize ? this.size : -1
    this.#unsyncedChanges.push({ sequence: this.#sequence.next++, from, bytes: pages, newSize })
  }

  read(target: Uint8Array, position: number): number {
    const end = Math.min(this.size, position + target.length)
    if (end <= position) return 0
    target.set(this.#pageCache.subarray(position, end))
    return end - position
  }

  truncate(size: number): void {
    if (size > this.size) return this.write(Buffer.alloc(size - this.size), this.size)
    if (size === this.size) return
    this.size = size
    this.#unsyncedChanges.push({ sequence: this.#sequence.next++, truncateTo: size })
  }

  /** Simulates bit rot: flips one bit in both the page cache and the device. */
  flipBit(position: number, bit: number): void {
    const mask = 1 << bit
    this.#copyOnWrite(0)
    if (position < this.size) this.#pageCache[position] = (this.#pageCache[position] as number) ^ mask
    if (position < this.#durableSize) this.#deviceBytes[position] = (this.#deviceBytes[position] as number) ^ mask
  }

  /** Starts an fsync of the changes so far. `apply` makes them durable; `drop` only marks them clean. */
  capture(): { apply(): void; drop(): void } {
    const until = this.#sequence.next
    return { apply: () => this.#completeSync(until, true), drop: () => this.#completeSync(until, false) }
  }

  /** Marks the changes below sequence number `until` clean, unless another fsync has already covered them. */
  #completeSync(until: number, isWritten: boolean): void {
    let count = 0
    for (const change of this.#unsyncedChanges) {
      if (change.sequence >= until) break
      if (isWritten) this.#writeBack(change)
      count++
    }
    this.#unsyncedChanges.splice(0, count)
  }

  #writeBack(change: UnsyncedChange): void {
    if ('truncateTo' in change) {
      this.#durableSize = Math.min(this.#durableSize, change.truncateTo)
      return
    }
    const end = change.from + change.bytes.length
    const image = this.#deviceBytes === this.#pageCache ? Buffer.from(this.#deviceBytes) : this.#deviceBytes
    this.#deviceBytes = growBuffer(image, end)
    this.#deviceBytes.fill(0, this.#durableSize, Math.max(this.#durableSize, change.from))
    this.#deviceBytes.set(change.bytes, change.from)
    this.#durableSize = Math.max(this.#durableSize, end)
  }

  /** The file's unsynced changes, oldest first. */
  changes(): FileChange[] {
    const changes: FileChange[] = []
    for (const change of this.#unsyncedChanges) {
      const { sequence } = change
      if ('truncateTo' in change) changes.push({ sequence, kind: 'cut', value: change.truncateTo })
      else {
        const firstSector = change.from / SECTOR_BYTES
        const count = Math.ceil(change.bytes.length / SECTOR_BYTES)
        for (let i = 0; i < count; i++) changes.push({ sequence, kind: 'sector', value: firstSector + i })
        if (change.newSize >= 0) changes.push({ sequence, kind: 'size', value: change.newSize })
      }
    }
    return changes
  }

  /**
   * The file after a power loss. `survivors[i]` is true if `changes()[i]` reached the device. A surviving sector
   * extends the file as needed, and a size change that survives without its data appends zeros. As on a journaling file
   * system, a truncation survives if any later change does.
   */
  image(sequence: Sequence, survivors: readonly boolean[] = []): MemoryInode {
    const lastSurvivor = survivors.lastIndexOf(true)
    const content = new ImageContent(this.#deviceBytes.subarray(0, this.#durableSize))
    let index = 0
    for (const change of lastSurvivor < 0 ? [] : this.#unsyncedChanges) {
      if (index > lastSurvivor) break
      if ('truncateTo' in change) {
        content.truncate(change.truncateTo)
        index++
        continue
      }
      for (let position = 0; position < change.bytes.length; position += SECTOR_BYTES) {
        if (survivors[index++] === true) {
          content.put(change.bytes.subarray(position, position + SECTOR_BYTES), change.from + position)
        }
      }
      if (change.newSize >= 0 && survivors[index++] === true) content.grow(change.newSize)
    }
    return new MemoryInode(this.id, sequence, content.finish())
  }

  /** The file after a power loss that keeps `keepBytes` of the unsynced appended bytes, and no unsynced overwrite. */
  imageWithTail(sequence: Sequence, keepBytes: (unsyncedBytes: number) => number): MemoryInode {
    const tailBytes = Math.max(0, this.size - this.#durableSize)
    const survivingBytes = Math.min(tailBytes, Math.max(0, keepBytes(tailBytes)))
    const content = Buffer.alloc(this.#durableSize + survivingBytes)
    this.#pageCache.copy(content, 0, 0, Math.min(this.size, content.length))
    this.#deviceBytes.copy(content, 0, 0, this.#durableSize)
    return new MemoryInode(this.id, sequence, content)
  }

  /** Copy on write: the cached and the durable contents share one buffer until the first change. */
  #copyOnWrite(size: number): void {
    if (this.#pageCache === this.#deviceBytes) this.#pageCache = Buffer.from(this.#pageCache)
    this.#pageCache = growBuffer(this.#pageCache, size)
  }
}

class ImageContent {
  #bytes: Buffer
  #size: number

  constructor(deviceBytes: Buffer) {
    this.#bytes = Buffer.from(deviceBytes)
    this.#size = deviceBytes.length
  }

  put(sector: Buffer, position: number): void {
    this.grow(position + sector.length)
    this.#bytes.set(sector, position)
  }

  grow(size: number): void {
    if (size <= this.#size) return
    this.#bytes = growBuffer(this.#bytes, size)
    this.#bytes.fill(0, this.#size, size)
    this.#size = size
  }

  truncate(size: number): void {
    this.#size = Math.min(this.#size, size)
  }

  finish(): Buffer {
    return this.#bytes.subarray(0, this.#size)
  }
}

/** A directory's entries, in the cache and on the device. */
export class MemoryDirectory {
  readonly entries = new Map<string, MemoryNode>()
  readonly durable = new Map<string, MemoryNode>()

  usedBytes(): number {
    let total = 0
    for (const node of this.entries.values()) total += node instanceof MemoryDirectory ? node.usedBytes() : node.size
    return total
  }
}

export type MemoryNode = MemoryDirectory | MemoryInode

function floorToSector(position: number): number {
  return position - (position % SECTOR_BYTES)
}

function growBuffer(buffer: Buffer, size: number): Buffer {
  if (size <= buffer.length) return buffer
  const next = Buffer.alloc(Math.max(size, buffer.length * 2, 256))
  buffer.copy(next)
  return next
}
