// The rules that the default file systems of macOS (APFS) and Windows (NTFS, through libuv) add to those of Linux.
import { inUseError } from './held-files.ts'
import { MemoryDirectory, type MemoryNode } from './inode.ts'
import { type DiskTree, failure } from './tree.ts'

export type DiskPlatform = 'linux' | 'darwin' | 'win32'

/** The default `platform` option. The test suite changes it to rerun the storage tests under other platforms' rules. */
export const diskDefaults: { platform: DiskPlatform } = { platform: 'linux' }

/**
 * Reserved characters, a trailing dot or space, and device names. A device name with a suffix, such as `nul.x-0`, is
 * allowed: Node passes paths with the `\\?\` prefix, which turns off device name parsing.
 */
const RESERVED_ON_WINDOWS = /[<>:"\\|?*\p{Cc}]|[. ]$|^(con|prn|aux|nul|com\d|lpt\d)$/iu

/** The path as it is stored on a file system that ignores case. Components that do not exist keep their spelling. */
export function storedPath(tree: DiskTree, path: string): string {
  if (tree.find(path) !== undefined) return path
  let node: MemoryNode | undefined = tree.root
  const storedName = (name: string): string => {
    if (name === '' || !(node instanceof MemoryDirectory)) return name
    const { entries } = node
    const lowerName = name.toLowerCase()
    const match = entries.has(name)
      ? name
      : ([...entries.keys()].find(entry => entry.toLowerCase() === lowerName) ?? name)
    node = entries.get(match)
    return match
  }
  return path.split('/').map(storedName).join('/')
}

export function checkWindowsName(operation: string, path: string): void {
  if (path.split('/').some(name => name !== '.' && RESERVED_ON_WINDOWS.test(name)))
    throw failure('EINVAL', operation, path)
}

/** MoveFileEx renames an open file, but cannot replace one or a directory, or move a directory with an open file. */
export function checkWindowsRename(
  tree: DiskTree,
  isOpen: (node: MemoryNode) => boolean,
  from: string,
  to: string
): void {
  checkWindowsName('rename', to)
  const isInUse = (node: MemoryNode): boolean =>
    isOpen(node) || (node instanceof MemoryDirectory && [...node.entries.values()].some(isInUse))
  const source = tree.find(from)
  const target = tree.find(to)
  const isSourceBlocked = source instanceof MemoryDirectory && isInUse(source)
  const isTargetBlocked = target instanceof MemoryDirectory || (target !== undefined && isOpen(target))
  if (isSourceBlocked || isTargetBlocked) throw inUseError('EPERM', 'rename', from)
}
