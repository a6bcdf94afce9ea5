// An in-memory disk that loses unsynced data in a simulated power loss, and can inject I/O errors.
import {
  type DirectoryEntry,
  type Disk,
  DiskError,
  type DiskFile,
  type DiskSpace,
  microtask,
  type OpenOptions
} from '@streambus/base'
import { type ByteRange, type Fault, Faults, type FaultyOperation } from './sim-disk/faults.ts'
import { allows, HeldFiles, inUseError, type ShareMode } from './sim-disk/held-files.ts'
import { HiddenFiles } from './sim-disk/hidden-files.ts'
import { MemoryDirectory, type MemoryInode, type MemoryNode } from './sim-disk/inode.ts'
import {
  checkWindowsName,
  checkWindowsRename,
  type DiskPlatform,
  diskDefaults,
  storedPath
} from './sim-disk/platform-rules.ts'
import { type CrashChoice, survivors } from './sim-disk/survival.ts'
import { type DiskOperation, DiskTrace, type SyncOutcome } from './sim-disk/trace.ts'
import { DiskTree, failure } from './sim-disk/tree.ts'

export type { Fault, FaultyOperation } from './sim-disk/faults.ts'

export interface MemoryDiskOptions {
  /** When asynchronous fsyncs complete: in the next microtask (`auto`, the default), or in `completeSyncs()`. */
  readonly syncs?: 'auto' | 'manual'
  /** The disk's capacity. A write that exceeds it fails with ENOSPC after a short write. Default: no limit. */
  readonly capacityBytes?: number
  /**
   * As on NFS and some FUSE file systems, a file that is removed while it is open keeps a hidden name until it is
   * closed, and its directory cannot be removed. Default false.
   */
  readonly hidesOpenFiles?: boolean
  /**
   * `darwin` ignores case. `win32` also rejects reserved names, an fsync or truncation of a read-only handle, and a
   * rename that replaces an open file or moves a directory that contains one. Default `linux`.
   */
  readonly platform?: DiskPlatform | undefined
}

export interface CrashOptions {
  /** How many of the unsynced bytes at the end of a file survive (0 … unsyncedBytes). Default: none. */
  readonly keep?: (path: string, unsyncedBytes: number) => number
  /** Selects the unsynced changes that survive, including directory entries. Takes precedence over `keep`. */
  readonly choice?: CrashChoice
}

/** The system call that a real disk's error names for each operation. */
const SYSTEM_CALLS: Record<FaultyOperation, string> = {
  open: 'open',
  write: 'write',
  read: 'read',
  sync: 'fdatasync',
  truncate: 'ftruncate',
  rename: 'rename',
  unlink: 'unlink',
  syncDirectory: 'fsync'
}

/**
 * A disk with real durability rules: a write is durable after an fsync that began after it, and a directory entry after
 * an fsync of its directory. `crash` (power loss) drops all or some of the other changes. `kill` (kill −9) keeps them,
 * because the page cache outlives the process. Both invalidate every open handle.
 */
export class MemoryDisk implements Disk {
  readonly #options: MemoryDiskOptions
  readonly platform: DiskPlatform
  readonly #identities = new WeakMap<object, number>()
  #lastIdentity = 0
  readonly #locks = new Set<string>()
  readonly #faults = new Faults()
  #tree: DiskTree
  #trace: DiskTrace | null = null
  /** The function that completes each fsync in flight. */
  #pendingSyncs: (() => void)[] = []
  #syncCount = 0
  /** Counts kills and crashes. Handles that were opened before the last one are invalid. */
  #bootCount = 0
  readonly #hiddenFiles = new HiddenFiles()
  readonly #heldFiles = new HeldFiles()
  /** The number of open files, for tests of descriptor limits. */
  openFiles = 0
  /** Completed operations since creation, for tests that count syncs. */
  readonly counts = { open: 0, write: 0, read: 0, sync: 0, syncDirectory: 0 }

  constructor(options: MemoryDiskOptions = {}, tree = new DiskTree()) {
    this.#options = options
    this.platform = options.platform ?? diskDefaults.platform
    this.#tree = tree
  }

  get boot(): number {
    return this.#bootCount
  }

  /** Makes the next matching operation fail. Several faults may be pending; each fires once. */
  failNext(operation: FaultyOperation, fault: Fault): void {
    this.#faults.add(operation, fault, true)
  }

  /** Makes every matching operation fail, even after `kill` or `crash`, until the returned function is called. */
  failAlways(operation: FaultyOperation, fault: Fault): () => void {
    return this.#faults.add(operation, fault, false)
  }

  /** Fsyncs of paths that contain `path` report success without persisting. Returns a function that ends this. */
  lieAboutSyncs(path = ''): () => void {
    return this.#faults.skipSyncs(path)
  }

  /** Asynchronous syncs of files whose path contains `path` do not end before the returned function is called. */
  stallSyncs(path = ''): () => void {
    return this.#faults.stall(path)
  }

  /**
   * Simulates another program that opens a file or directory on Windows, and allows others what `share` names. The hold
   * outlasts `kill`. Returns a function that ends it, or null if the file is missing or is open with more access.
   */
  hold(path: string, share: ShareMode): (() => void) | null {
    if (this.platform !== 'win32') throw new Error('only a disk with the platform win32 has held files')
    const node = this.#tree.find(this.#canonicalPath(path))
    if (node === undefined || (!allows(share, 'read') && this.#hiddenFiles.isOpen(node))) return null
    if (!allows(share, 'write') && this.#hiddenFiles.isOpenForWriting(node)) return null
    return this.#heldFiles.add(node, share)
  }

  throwIfHeld(path: string): void {
    this.#checkAccess('rename', path, 'delete')
  }

  /** Simulates bit rot in both the page cache and the device. `bit` is 0 … 7. Throws ENOENT. */
  flipBit(path: string, position: number, bit: number): void {
    const node = this.#tree.find(path)
    if (node === undefined || node instanceof MemoryDirectory) throw failure('ENOENT', 'open', path)
    node.flipBit(position, bit)
  }

  /** Ends the oldest `count` asynchronous syncs that are in flight (all by default). Only for `syncs: 'manual'`. */
  completeSyncs(count = Number.POSITIVE_INFINITY): void {
    for (const finish of this.#pendingSyncs.splice(0, count)) finish()
  }

  get pendingSyncs(): number {
    return this.#pendingSyncs.length
  }

  /** Starts a trace of every disk change until the next `crash`. Throws if the disk has unsynced changes. */
  record<Mark>(): DiskTrace<Mark> {
    if (this.#tree.pending().length > 0) throw new Error('a recording begins on a disk with nothing unsynced')
    const trace = new DiskTrace<Mark>(this.#tree)
    this.#trace = trace
    return trace
  }

  /** Simulates power loss: drops locks, handles, and the unsynced changes that `options` does not keep. */
  crash(options: CrashOptions = {}): void {
    this.kill()
    this.#heldFiles.clear()
    this.#trace = null
    const tree = this.#tree
    if (options.choice === undefined) {
      this.#tree = options.keep === undefined ? tree.image([], []) : tree.imageWithTails(options.keep)
      return
    }
    const pendingChanges = tree.pending()
    this.#tree = tree.image(pendingChanges, survivors(options.choice, pendingChanges))
  }

  /** Simulates kill −9: all writes are kept, and fsyncs in flight never complete. */
  kill(): void {
    this.#bootCount++
    this.#pendingSyncs = []
    this.#faults.clearOneTimeFaults()
    this.#locks.clear()
    this.#hiddenFiles.clear()
    this.openFiles = 0
  }

  open(path: string, options: OpenOptions = {}): DiskFile {
    this.hit('open', path)
    const canonicalPath = this.#canonicalPath(path)
    let node = this.#tree.find(canonicalPath)
    if (node instanceof MemoryDirectory) throw failure('EISDIR', 'open', path)
    this.#checkAccess('open', path, options.readOnly === true ? 'read' : 'write')
    if (node === undefined) {
      if (options.create !== true || options.readOnly === true) throw failure('ENOENT', 'open', path)
      if (this.platform === 'win32') checkWindowsName('open', path)
      node = this.#tree.create(canonicalPath)
      this.note({ kind: 'create', path: canonicalPath })
    }
    this.openFiles++
    this.#hiddenFiles.onOpened(node, options.readOnly !== true)
    this.counts.open++
    return new MemoryFile(this, { path, inode: node, readOnly: options.readOnly === true, heldFiles: this.#heldFiles })
  }

  exists(path: string): boolean {
    return this.#tree.find(this.#canonicalPath(path)) !== undefined
  }

  sizeOf(path: string): number | null {
    const node = this.#tree.find(this.#canonicalPath(path))
    return node === undefined || node instanceof MemoryDirectory ? null : node.size
  }

  identityOf(directory: string): string | null {
    const node = this.#tree.find(this.#canonicalPath(directory))
    if (node === undefined) return null
    if (!this.#identities.has(node)) this.#identities.set(node, ++this.#lastIdentity)
    return String(this.#identities.get(node))
  }

  list(directory: string): readonly DirectoryEntry[] {
    const node = this.#tree.directory(this.#canonicalPath(directory), 'readdir')
    return [...node.entries]
      .map(([name, entry]) => ({ name, isDirectory: entry instanceof MemoryDirectory }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  makeDirectory(path: string): void {
    if (this.platform === 'win32') checkWindowsName('mkdir', path)
    path = this.#canonicalPath(path)
    this.#tree.makeDirectory(path)
    this.note({ kind: 'makeDirectory', path })
  }

  rename(from: string, to: string): void {
    this.hit('rename', from)
    from = this.#canonicalPath(from)
    to = this.#canonicalPath(to)
    this.#checkAccess('rename', from, 'delete')
    const isOpen = (node: MemoryNode): boolean => this.#hiddenFiles.isOpen(node) || this.#heldFiles.has(node)
    if (this.platform === 'win32') checkWindowsRename(this.#tree, isOpen, from, to)
    this.#tree.rename(from, to)
    this.note({ kind: 'rename', path: from, to })
  }

  unlink(path: string): void {
    this.hit('unlink', path)
    this.#checkAccess('unlink', path, 'delete')
    path = this.#canonicalPath(path)
    const node = this.#tree.find(path)
    const hiddenPath = this.#options.hidesOpenFiles === true ? this.#hiddenFiles.hide(path, node) : null
    if (hiddenPath !== null) return this.rename(path, hiddenPath)
    this.#tree.unlink(path)
    this.note({ kind: 'unlink', path })
  }

  removeDirectory(path: string): void {
    this.#checkAccess('rmdir', path, 'delete')
    path = this.#canonicalPath(path)
    if (this.#options.hidesOpenFiles === true && this.exists(path)) {
      const files = this.list(path).filter(({ isDirectory }) => !isDirectory)
      for (const { name } of files) this.unlink(`${path}/${name}`)
      if (this.list(path).length > 0) throw failure('ENOTEMPTY', 'rmdir', path)
    }
    if (this.#tree.removeDirectory(path)) this.note({ kind: 'removeDirectory', path })
  }

  syncDirectory(path: string): void {
    this.hit('syncDirectory', path)
    path = this.#canonicalPath(path)
    if (!this.#faults.skipsSync(path)) {
      this.#tree.syncDirectory(path)
      this.note({ kind: 'syncDirectory', path })
    }
    this.counts.syncDirectory++
  }

  syncDirectorySoon(path: string, done: (error: DiskError | null) => void): void {
    path = this.#canonicalPath(path)
    const until = this.#tree.sequence.next
    this.enqueueSync(path, () => {
      const fault = this.takeFault('syncDirectory', path)
      if (fault !== null) return done(failure(fault.code, SYSTEM_CALLS.syncDirectory, path))
      if (!this.exists(path)) return done(failure('ENOENT', 'open', path))
      if (!this.#faults.skipsSync(path)) {
        this.#tree.syncDirectory(path, until)
        this.note({ kind: 'syncDirectory', path, until })
      }
      this.counts.syncDirectory++
      done(null)
    })
  }

  space(_directory: string): DiskSpace {
    const totalBytes = this.#options.capacityBytes ?? 2 ** 40
    const availableBytes = Math.max(0, totalBytes - this.#tree.root.usedBytes())
    return { device: 'memory', totalBytes, availableBytes, inodes: null }
  }

  lock(path: string): { release(): void } {
    path = this.#canonicalPath(path)
    if (this.#locks.has(path)) {
      const message = `${path} is held: another broker uses this directory`
      throw new DiskError({ code: 'ELOCKED', operation: 'lock', path, message })
    }
    this.#locks.add(path)
    return { release: () => void this.#locks.delete(path) }
  }

  /** Throws the injected fault for this operation, if there is one. Called by the files of this disk. */
  hit(operation: FaultyOperation, path: string, range?: ByteRange): void {
    const fault = this.takeFault(operation, path, range)
    if (fault !== null) throw failure(fault.code, SYSTEM_CALLS[operation], path)
  }

  takeFault(operation: FaultyOperation, path: string, range?: ByteRange): Fault | null {
    return this.#faults.takeMatching(operation, path, range)
  }

  note(operation: DiskOperation): void {
    this.#trace?.add(operation)
  }

  closed(inode: MemoryInode, isWritable = true): void {
    this.openFiles--
    const path = this.#hiddenFiles.onClosed(inode, isWritable)
    if (path !== null && this.exists(path)) this.unlink(path)
  }

  availableBytes(): number {
    return this.#options.capacityBytes === undefined ? Number.POSITIVE_INFINITY : this.space('/').availableBytes
  }

  /** Starts an fsync of `inode`. The returned function completes it, and returns the injected error or null. */
  beginSync(path: string, inode: MemoryInode): (isOpen: boolean) => DiskError | null {
    const fault = this.takeFault('sync', path)
    const sync = this.#syncCount++
    const pendingSync = inode.capture()
    this.note({ kind: 'syncBegin', path, file: inode.id, sync })
    return isOpen => {
      let outcome: SyncOutcome = 'nothing'
      if (fault !== null && fault.marksClean === true) outcome = 'lost'
      else if (fault === null && isOpen && !this.#faults.skipsSync(path)) outcome = 'durable'
      if (outcome === 'durable') pendingSync.apply()
      else if (outcome === 'lost') pendingSync.drop()
      this.note({ kind: 'syncEnd', path, sync, outcome })
      if (fault === null && isOpen) this.counts.sync++
      // On a real disk, closing the descriptor during an fdatasync causes EBADF.
      return fault === null && isOpen ? null : failure(fault?.code ?? 'EBADF', 'fdatasync', path)
    }
  }

  enqueueSync(path: string, end: () => void): void {
    const bootCount = this.#bootCount
    const finish = (): void => {
      if (bootCount === this.#bootCount) end()
    }
    if (this.#faults.deferIfStalled(path, finish)) return
    if (this.#options.syncs === 'manual') this.#pendingSyncs.push(finish)
    else microtask(finish)
  }

  #checkAccess(operation: string, path: string, access: ShareMode): void {
    if (this.#heldFiles.isEmpty) return
    if (this.#heldFiles.denies(this.#tree.find(this.#canonicalPath(path)), access))
      throw inUseError('EBUSY', operation, path)
  }

  #canonicalPath(path: string): string {
    return this.platform === 'linux' ? path : storedPath(this.#tree, path)
  }
}

class MemoryFile implements DiskFile {
  readonly path: string
  readonly #disk: MemoryDisk
  readonly #inode: MemoryInode
  readonly #readOnly: boolean
  readonly #heldFiles: HeldFiles
  readonly #bootCount: number
  #isOpen = true

  constructor(
    disk: MemoryDisk,
    options: { path: string; inode: MemoryInode; readOnly: boolean; heldFiles: HeldFiles }
  ) {
    this.path = options.path
    this.#disk = disk
    this.#inode = options.inode
    this.#readOnly = options.readOnly
    this.#heldFiles = options.heldFiles
    this.#bootCount = disk.boot
  }

  write(chunks: readonly Uint8Array[], position: number): void {
    this.#check('write', position)
    if (this.#readOnly) throw failure('EBADF', 'write', this.path)
    let bytes = 0
    for (const chunk of chunks) bytes += chunk.length
    const fault = this.#disk.takeFault('write', this.path, { from: position, until: position + bytes })
    const { writableBytes, code } = this.#writableBytes(fault, position)
    let writtenBytes = 0
    for (const chunk of chunks) {
      const part = chunk.subarray(0, Math.min(chunk.length, writableBytes - writtenBytes))
      this.#write(part, position + writtenBytes)
      writtenBytes += part.length
      if (part.length < chunk.length) break
    }
    if (fault !== null || writtenBytes < bytes) throw failure(code, 'write', this.path)
    this.#disk.counts.write++
  }

  read(target: Uint8Array, position: number): number {
    this.#check('read', position)
    this.#disk.hit('read', this.path, { from: position, until: position + target.length })
    this.#disk.counts.read++
    return this.#inode.read(target, position)
  }

  sync(done: (error: DiskError | null) => void): void {
    this.#check('fdatasync')
    if (this.#lacksWriteAccess)
      return this.#disk.enqueueSync(this.path, () => done(failure('EPERM', 'fdatasync', this.path)))
    const end = this.#disk.beginSync(this.path, this.#inode)
    this.#disk.enqueueSync(this.path, () => done(end(this.#isOpen)))
  }

  syncNow(): void {
    this.#check('fdatasync')
    if (this.#lacksWriteAccess) throw failure('EPERM', 'fdatasync', this.path)
    const error = this.#disk.beginSync(this.path, this.#inode)(true)
    if (error !== null) throw error
  }

  truncate(sizeBytes: number): void {
    this.#check('ftruncate', sizeBytes)
    if (this.#lacksWriteAccess) throw failure('EPERM', 'ftruncate', this.path)
    this.#disk.hit('truncate', this.path)
    if (sizeBytes < this.#inode.size && this.#heldFiles.denies(this.#inode, 'truncate'))
      throw inUseError('UNKNOWN', 'ftruncate', this.path)
    this.#inode.truncate(sizeBytes)
    this.#disk.note({ kind: 'truncate', path: this.path, file: this.#inode.id, sizeBytes })
  }

  sizeBytes(): number {
    this.#check('fstat')
    return this.#inode.size
  }

  close(): void {
    this.#check('close')
    this.#isOpen = false
    this.#disk.closed(this.#inode, !this.#readOnly)
  }

  get #lacksWriteAccess(): boolean {
    return this.#readOnly && this.#disk.platform === 'win32'
  }

  /** How many bytes are written, and the error code for the rest. Overwrites need no free space. */
  #writableBytes(fault: Fault | null, position: number): { writableBytes: number; code: string } {
    if (fault === null) {
      const overwrittenBytes = Math.max(0, this.#inode.size - position)
      return { writableBytes: overwrittenBytes + this.#disk.availableBytes(), code: 'ENOSPC' }
    }
    const beforeRange = fault.range === undefined ? 0 : Math.max(0, fault.range.from - position)
    return { writableBytes: fault.shortBytes ?? beforeRange, code: fault.code }
  }

  #write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    this.#inode.write(bytes, position)
    const { id } = this.#inode
    this.#disk.note({ kind: 'write', path: this.path, file: id, position, bytes: Buffer.from(bytes) })
  }

  #check(operation: string, position = 0): void {
    if (!(Number.isSafeInteger(position) && position >= 0)) throw failure('EINVAL', operation, this.path)
    if (!this.#isOpen || this.#bootCount !== this.#disk.boot) throw failure('EBADF', operation, this.path)
  }
}
