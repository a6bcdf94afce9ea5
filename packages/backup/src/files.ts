// File operations of backup and restore: fsync, and modes that keep secrets from other users.
import fs from 'node:fs'
import path from 'node:path'
import { nodeDisk } from '@streambus/base/node'

export const OWNER_ONLY_MODE = 0o700

/** Fsyncs a file or a directory. */
export function syncPath(target: string): void {
  if (fs.statSync(target).isDirectory()) return nodeDisk.syncDirectory(target)
  // Windows cannot fsync a read-only handle.
  const descriptor = fs.openSync(target, process.platform === 'win32' ? 'r+' : 'r')
  try {
    fs.fsyncSync(descriptor)
  } finally {
    fs.closeSync(descriptor)
  }
}

export function modeOf(target: string): number {
  return fs.statSync(target).mode & 0o777
}

/** Creates a directory with this mode and fsyncs its parent. An existing one, such as a mount point, is kept as is. */
export function makeDirectory(target: string, mode: number): void {
  if (fs.existsSync(target)) return
  fs.mkdirSync(path.dirname(target), { recursive: true })
  fs.mkdirSync(target, { mode })
  // The owner needs write access, even if the original directory is read-only.
  fs.chmodSync(target, mode | OWNER_ONLY_MODE)
  syncPath(path.dirname(target))
}

/** Writes and fsyncs a file, but not its directory. The umask does not affect the mode. Returns the file's size. */
export function writeFile(target: string, content: Uint8Array, mode: number): number {
  fs.writeFileSync(target, content, { mode, flush: true })
  fs.chmodSync(target, mode | 0o600)
  return content.length
}

/** Copies a file that the broker replaces atomically and never modifies in place. Returns its size. */
export function copyFile(source: string, target: string): number {
  return writeFile(target, fs.readFileSync(source), modeOf(source))
}

/** Copies a file or a directory without an fsync. Unlike `fs.cpSync`, it creates directories for the owner only. */
export function copyToScratch(source: string, target: string): void {
  const isDirectory = fs.statSync(source).isDirectory()
  fs.mkdirSync(isDirectory ? target : path.dirname(target), { recursive: true, mode: OWNER_ONLY_MODE })
  if (isDirectory) for (const name of fs.readdirSync(source)) copyToScratch(`${source}/${name}`, `${target}/${name}`)
  else fs.copyFileSync(source, target)
}

/** Removes the permissions that `mode` lacks from a whole tree, for files created with this process's umask. */
export function restrictTree(directory: string, mode: number): void {
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    if (entry.name === 'lost+found') continue
    const target = `${directory}/${entry.name}`
    fs.chmodSync(target, modeOf(target) & (mode | OWNER_ONLY_MODE))
    if (entry.isDirectory()) restrictTree(target, mode)
  }
}
