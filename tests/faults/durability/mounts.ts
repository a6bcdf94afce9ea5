// Mounts small test file systems, including an ext4 disk whose power can be cut.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { tempDir } from '@streambus/testkit'
import type { Cleanup } from './cleanup.ts'

/** Returns why a test cannot run here, or null if it has its tools and permissions. */
export function reasonToSkip(tools: readonly string[], mustMount: boolean): string | null {
  if (process.platform !== 'linux') return `this rig needs Linux, not ${process.platform}`
  if (mustMount && process.getuid?.() !== 0) return 'only root may mount'
  const folders = (process.env['PATH'] ?? '').split(':').concat('/usr/sbin', '/sbin')
  const missing = tools.filter(tool => !folders.some(folder => fs.existsSync(`${folder}/${tool}`)))
  return missing.length === 0
    ? null
    : `${missing.join(', ')} not found: install util-linux, e2fsprogs, xfsprogs, strace, nftables`
}

function run(command: string, ...rest: readonly string[]): void {
  const env = { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin:/sbin` }
  execFileSync(command, rest, { stdio: ['ignore', 'ignore', 'pipe'], env })
}

/** Mounts a tmpfs until `cleanup` runs. `files` limits the inodes. Throws the error of mount(8). */
export function mountTmpfs(sizeBytes: number, cleanup: Cleanup, files?: number): string {
  const home = tempDir('tmpfs')
  cleanup.add('mount point', () => home.remove())
  const options = `size=${sizeBytes}${files === undefined ? '' : `,nr_inodes=${files}`}`
  run('mount', '-t', 'tmpfs', '-o', options, 'tmpfs', home.path)
  cleanup.add(`tmpfs ${home.path}`, () => run('umount', home.path))
  return home.path
}

/**
 * ext4 on a loop device, with simulated power loss. Shutting down the file system stops all write-back, so data that is
 * only in the page cache or in an uncommitted journal transaction is lost. A device that loses or reorders completed
 * writes is not modeled: the image keeps every write that reached it, flushed or not.
 */
export class LoopDisk {
  readonly path: string
  readonly #image: string
  #isMounted = false

  /** Creates and mounts the file system until `cleanup` runs. Throws the error of mkfs(8) or mount(8). */
  constructor(sizeBytes: number, cleanup: Cleanup) {
    const home = tempDir('loop')
    cleanup.add('loop image', () => home.remove())
    this.#image = `${home.path}/image`
    this.path = `${home.path}/mounted`
    fs.mkdirSync(this.path)
    fs.writeFileSync(this.#image, '')
    fs.truncateSync(this.#image, sizeBytes)
    run('mkfs.ext4', '-q', this.#image)
    this.#mount()
    cleanup.add(`loop device at ${this.path}`, () => this.#unmount())
  }

  /**
   * Simulates a power loss. With `commitsJournal`, ext4 first commits its running transaction, and data=ordered then
   * also writes the data up to the new file sizes.
   */
  cut(options: { readonly commitsJournal: boolean }): void {
    run('xfs_io', '-x', '-c', options.commitsJournal ? 'shutdown -f' : 'shutdown', this.path)
  }

  /** Simulates the reboot after a power loss. No file may be open. */
  remount(): void {
    this.#unmount()
    this.#mount()
  }

  #mount(): void {
    run('mount', '-o', 'loop', this.#image, this.path)
    this.#isMounted = true
  }

  #unmount(): void {
    if (!this.#isMounted) return
    run('umount', this.path)
    this.#isMounted = false
  }
}

/** Writes only these bytes of a file back, as the kernel may at any time, in any order. */
export function writeBack(file: string, ranges: readonly { readonly at: number; readonly bytes: number }[]): void {
  // Pass one flag per command, because xfs_io 6.1 uses only the last flag.
  const steps = ['-w', '-a'].flatMap(flag => ranges.map(({ at, bytes }) => `sync_range ${flag} ${at} ${bytes}`))
  run('xfs_io', ...steps.flatMap(step => ['-c', step]), file)
}
