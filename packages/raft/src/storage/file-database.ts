// Stores snapshots as plain files, when the `level` database is not wanted or cannot be installed.
import { type Disk, makeDurableDirectory, readWhole, synced, syncedDirectory } from '@streambus/base'
import type { SnapshotDatabase } from './snapshot-store.ts'

const TEMPORARY_SUFFIX = '.tmp'

/** Stores each key in its own file. Slashes in the key become dots in the file name. */
export class FileDatabase implements SnapshotDatabase {
  readonly #disk: Disk
  readonly #directory: string

  constructor(disk: Disk, directory: string) {
    this.#disk = disk
    this.#directory = directory
  }

  async open(): Promise<void> {
    if (!this.#disk.exists(this.#directory)) return
    for (const { name } of this.#disk.list(this.#directory)) {
      // A temporary file is left over from a write that a crash interrupted.
      if (name.endsWith(TEMPORARY_SUFFIX)) this.#disk.unlink(`${this.#directory}/${name}`)
    }
  }

  async close(): Promise<void> {}

  async get(key: string): Promise<Buffer | undefined> {
    const path = this.#pathOf(key)
    return this.#disk.exists(path) ? readWhole(this.#disk, path) : undefined
  }

  /** Durable when it resolves. After a crash each file has its old or its new content. */
  async batch(operations: Parameters<SnapshotDatabase['batch']>[0]): Promise<void> {
    makeDurableDirectory(this.#disk, this.#directory)
    for (const operation of operations) {
      const path = this.#pathOf(operation.key)
      if (operation.type === 'put') await this.#write(path, operation.value)
      else if (this.#disk.exists(path)) this.#disk.unlink(path)
    }
    await syncedDirectory(this.#disk, this.#directory)
  }

  keys({ gt, lt }: { readonly gt: string; readonly lt: string }): { all(): Promise<string[]> } {
    const all = async (): Promise<string[]> => {
      if (!this.#disk.exists(this.#directory)) return []
      const keys = this.#disk.list(this.#directory).map(({ name }) => name.replaceAll('.', '/'))
      return keys.filter(key => key > gt && key < lt).sort()
    }
    return { all }
  }

  #pathOf(key: string): string {
    return `${this.#directory}/${key.replaceAll('/', '.')}`
  }

  async #write(path: string, bytes: Buffer): Promise<void> {
    const temporaryPath = `${path}${TEMPORARY_SUFFIX}`
    if (this.#disk.exists(temporaryPath)) this.#disk.unlink(temporaryPath)
    const file = this.#disk.open(temporaryPath, { create: true })
    try {
      file.write([bytes], 0)
      await synced(file)
    } catch (error) {
      // Delete the partial file, which would waste space on a full disk.
      this.#disk.unlink(temporaryPath)
      throw error
    } finally {
      file.close()
    }
    this.#disk.rename(temporaryPath, path)
  }
}
