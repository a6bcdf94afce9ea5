// The directory tree of the simulated disk, with the changes that a power loss could still undo.
import { DiskError } from '@streambus/base'
import { MemoryDirectory, MemoryInode, type MemoryNode, type Sequence } from './inode.ts'

/** Adds or removes one directory entry. All updates of one change, such as a rename, reach the device atomically. */
interface EntryUpdate {
  readonly directory: MemoryDirectory
  readonly name: string
  readonly node: MemoryNode | null
}

interface DirectoryEntryChange {
  readonly sequence: number
  readonly text: string
  readonly effects: readonly EntryUpdate[]
}

/** One unsynced change, which a power loss keeps or drops independently. `cut` is a truncation. */
export interface PendingChange {
  readonly sequence: number
  readonly kind: 'name' | 'sector' | 'size' | 'cut'
  /** The file whose contents change, or null for a directory entry change. */
  readonly file: MemoryInode | null
  /** The directory whose entries change, or null for a change of file contents. */
  readonly directory: MemoryDirectory | null
  /** A description for failure messages. */
  readonly text: string
}

/**
 * The directories and files, in the cache and on the device. It throws only path errors; MemoryDisk adds faults,
 * handles and limits. A rename is atomic, as on journaling file systems. Any change may be lost independently until its
 * directory is fsynced.
 */
export class DiskTree {
  readonly root = new MemoryDirectory()
  readonly sequence: Sequence
  #changes: DirectoryEntryChange[] = []
  #fileCount: number

  constructor(fileCount = 0, sequence: Sequence = { next: 0 }) {
    this.#fileCount = fileCount
    this.sequence = sequence
  }

  find(path: string): MemoryNode | undefined {
    let node: MemoryNode | undefined = this.root
    for (const name of pathComponents(path)) {
      if (!(node instanceof MemoryDirectory)) return undefined
      node = node.entries.get(name)
    }
    return node
  }

  directory(path: string, operation: string): MemoryDirectory {
    const node = this.find(path)
    if (node === undefined) throw failure('ENOENT', operation, path)
    if (!(node instanceof MemoryDirectory)) throw failure('ENOTDIR', operation, path)
    return node
  }

  create(path: string): MemoryInode {
    const { directory, name } = this.#parent(path, 'open')
    checkName(name, 'open', path)
    const inode = new MemoryInode(this.#fileCount++, this.sequence)
    this.#change(`create ${path}`, [{ directory, name, node: inode }])
    return inode
  }

  makeDirectory(path: string): void {
    let node = this.root
    let currentPath = ''
    for (const name of pathComponents(path)) {
      currentPath = `${currentPath}/${name}`
      let next = node.entries.get(name)
      if (next === undefined) {
        checkName(name, 'mkdir', path)
        next = new MemoryDirectory()
        this.#change(`mkdir ${currentPath}`, [{ directory: node, name, node: next }])
      }
      if (!(next instanceof MemoryDirectory)) throw failure('ENOTDIR', 'mkdir', path)
      node = next
    }
  }

  rename(from: string, to: string): void {
    const source = this.#parent(from, 'rename')
    const target = this.#parent(to, 'rename')
    checkName(target.name, 'rename', to)
    const node = source.directory.entries.get(source.name)
    if (node === undefined) throw failure('ENOENT', 'rename', from)
    this.#change(`rename ${from} → ${to}`, [
      { ...source, node: null },
      { ...target, node }
    ])
  }

  unlink(path: string): void {
    const { directory, name } = this.#parent(path, 'unlink')
    if (!directory.entries.has(name)) throw failure('ENOENT', 'unlink', path)
    this.#change(`unlink ${path}`, [{ directory, name, node: null }])
  }

  /** Returns false if the directory does not exist. */
  removeDirectory(path: string): boolean {
    const names = pathComponents(path)
    const name = names.pop()
    const parent = this.find(`/${names.join('/')}`)
    if (name === undefined || !(parent instanceof MemoryDirectory) || !parent.entries.has(name)) return false
    this.#change(`rmdir ${path}`, [{ directory: parent, name, node: null }])
    return true
  }

  /** Makes the directory's changes with a sequence number below `until` durable. */
  syncDirectory(path: string, until = Number.POSITIVE_INFINITY): void {
    const directory = this.directory(path, 'fsync')
    this.#changes = this.#changes.filter(change => {
      if (change.sequence >= until || !change.effects.some(effect => effect.directory === directory)) return true
      for (const effect of change.effects) applyUpdate(effect.directory.durable, effect)
      return false
    })
  }

  /** All unsynced changes, oldest first. */
  pending(): PendingChange[] {
    const pending: PendingChange[] = this.#changes.map(({ sequence, text, effects }) => {
      return { sequence, kind: 'name', file: null, directory: (effects.at(-1) as EntryUpdate).directory, text }
    })
    for (const [path, file] of this.#reachableFiles()) {
      for (const { sequence, kind, value } of file.changes()) {
        pending.push({ sequence, kind, file, directory: null, text: `${kind} ${value} of ${path}` })
      }
    }
    return pending.sort((a, b) => a.sequence - b.sequence)
  }

  /** The tree after a power loss. `survivors[i]` is true if `pending[i]` reached the device. */
  image(pending: readonly PendingChange[], survivors: readonly boolean[]): DiskTree {
    const flags = new Map<MemoryInode, boolean[]>()
    const survivingNames = new Set<number>()
    pending.forEach(({ file, sequence }, i) => {
      const survives = survivors[i] === true
      if (file === null) {
        if (survives) survivingNames.add(sequence)
        return
      }
      const fileFlags = flags.get(file)
      if (fileFlags === undefined) flags.set(file, [survives])
      else fileFlags.push(survives)
    })
    const names = this.#changes.filter(change => survivingNames.has(change.sequence))
    return this.#copy(names, (file, _path, sequence) => file.image(sequence, flags.get(file)))
  }

  /**
   * The tree after a power loss that drops all unsynced directory entries. `keep` selects how many appended bytes
   * survive.
   */
  imageWithTails(keep: (path: string, unsyncedBytes: number) => number): DiskTree {
    return this.#copy([], (file, path, sequence) => file.imageWithTail(sequence, bytes => keep(path, bytes)))
  }

  /** All files by inode number. */
  files(): Map<number, MemoryInode> {
    return new Map(this.#reachableFiles().map(([, file]) => [file.id, file]))
  }

  #copy(
    survivingNames: readonly DirectoryEntryChange[],
    copyFile: (file: MemoryInode, path: string, sequence: Sequence) => MemoryInode
  ): DiskTree {
    const next = new DiskTree(this.#fileCount, { next: this.sequence.next })
    const names = new Map<MemoryDirectory, Map<string, MemoryNode>>()
    for (const { effects } of survivingNames) {
      for (const effect of effects) {
        let entries = names.get(effect.directory)
        if (entries === undefined) names.set(effect.directory, (entries = new Map(effect.directory.durable)))
        // Remove the file's other names in this directory, which remain if the power loss dropped an earlier rename.
        for (const [name, node] of entries) if (node === effect.node) entries.delete(name)
        applyUpdate(entries, effect)
      }
    }
    const copyDirectory = (from: MemoryDirectory, to: MemoryDirectory, path: string): void => {
      for (const [name, node] of names.get(from) ?? from.durable) {
        const child = `${path}/${name}`
        const isDirectory = node instanceof MemoryDirectory
        const copy = isDirectory ? new MemoryDirectory() : copyFile(node, child, next.sequence)
        if (isDirectory) copyDirectory(node, copy as MemoryDirectory, child)
        to.entries.set(name, copy)
        to.durable.set(name, copy)
      }
    }
    copyDirectory(this.root, next.root, '')
    return next
  }

  /** The files that a cached, durable or pending directory entry refers to. */
  #reachableFiles(): [path: string, file: MemoryInode][] {
    const files: [string, MemoryInode][] = []
    const visitedNodes = new Set<MemoryNode>()
    const visit = (path: string, node: MemoryNode | null): void => {
      if (node === null || visitedNodes.has(node)) return
      visitedNodes.add(node)
      if (node instanceof MemoryInode) files.push([path, node])
      else
        for (const names of [node.entries, node.durable])
          for (const [name, child] of names) visit(`${path}/${name}`, child)
    }
    visit('', this.root)
    for (const { text, effects } of this.#changes)
      for (const { node } of effects) visit(text.split(' ')[1] as string, node)
    return files
  }

  #change(text: string, effects: readonly EntryUpdate[]): void {
    for (const effect of effects) applyUpdate(effect.directory.entries, effect)
    this.#changes.push({ sequence: this.sequence.next++, text, effects })
  }

  #parent(path: string, operation: string): { directory: MemoryDirectory; name: string } {
    const names = pathComponents(path)
    const name = names.pop()
    if (name === undefined) throw failure('EISDIR', operation, path)
    return { directory: this.directory(`/${names.join('/')}`, operation), name }
  }
}

export function failure(code: string, operation: string, path: string): DiskError {
  return new DiskError({ code, operation, path })
}

function applyUpdate(names: Map<string, MemoryNode>, { name, node }: EntryUpdate): void {
  if (node === null) names.delete(name)
  else names.set(name, node)
}

function pathComponents(path: string): string[] {
  return path.split('/').filter(name => name !== '')
}

/** The longest file name on ext4, XFS, APFS and NTFS. */
const NAME_BYTES_MAX = 255

function checkName(name: string, operation: string, path: string): void {
  if (Buffer.byteLength(name) > NAME_BYTES_MAX) throw failure('ENAMETOOLONG', operation, path)
}
