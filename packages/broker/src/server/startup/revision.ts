// Finds the Git commit of the running code, in a clone or an installed package.
import path from 'node:path'
import { type Disk, DiskError, readWhole } from '@streambus/base'

const COMMIT_HASH_PATTERN = /^[0-9a-f]{40}$/

/**
 * The commit that is checked out in `root`, without running Git. An installed package has no repository, so its build
 * records the commit in `dist/revision`. Returns '' if the commit is unknown.
 */
export function revisionIn(disk: Disk, root: string): string {
  const directory = gitDirectoryOf(disk, root)
  const head = readText(disk, path.join(directory, 'HEAD')) || readText(disk, path.join(root, 'dist/revision'))
  const reference = /^ref: (refs\/\S+)$/.exec(head)?.[1]
  const commit = reference === undefined ? head : commitOf(disk, directory, reference)
  return COMMIT_HASH_PATTERN.test(commit) ? commit : ''
}

/** In a linked worktree, `.git` is a file that points to the Git directory. */
function gitDirectoryOf(disk: Disk, root: string): string {
  const gitPath = path.join(root, '.git')
  const linkedGitDir = /^gitdir: (.+)$/.exec(readText(disk, gitPath))?.[1]
  return linkedGitDir === undefined ? gitPath : path.resolve(root, linkedGitDir)
}

function commitOf(disk: Disk, directory: string, reference: string): string {
  const commonDir = path.resolve(directory, readText(disk, path.join(directory, 'commondir')))
  const looseRef = readText(disk, path.join(commonDir, reference))
  if (looseRef !== '') return looseRef
  const packedRefs = readText(disk, path.join(commonDir, 'packed-refs')).split('\n')
  return packedRefs.find(line => line.endsWith(` ${reference}`))?.split(' ', 1)[0] ?? ''
}

function readText(disk: Disk, file: string): string {
  try {
    return readWhole(disk, file).toString('utf8').trim()
  } catch (error) {
    if (error instanceof DiskError) return ''
    throw error
  }
}
