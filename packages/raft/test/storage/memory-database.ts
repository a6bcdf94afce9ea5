// A snapshot database in memory, whose values can be corrupted.
import type { SnapshotDatabase } from '../../src/storage/snapshot-store.ts'

export class MemoryDatabase implements SnapshotDatabase {
  readonly values = new Map<string, Buffer>()

  async open(): Promise<void> {}
  async close(): Promise<void> {}

  async get(key: string): Promise<Buffer | undefined> {
    return this.values.get(key)
  }

  async batch(operations: Parameters<SnapshotDatabase['batch']>[0]): Promise<void> {
    for (const operation of operations) {
      if (operation.type === 'put') this.values.set(operation.key, operation.value)
      else this.values.delete(operation.key)
    }
  }

  keys({ gt, lt }: { readonly gt: string; readonly lt: string }): { all(): Promise<string[]> } {
    return { all: async () => [...this.values.keys()].filter(key => key > gt && key < lt).sort() }
  }

  /** Flips one bit of the last value whose key has this prefix. */
  rot(prefix: string): void {
    const key = [...this.values.keys()].sort().findLast(each => each.startsWith(prefix)) as string
    const value = Buffer.from(this.values.get(key) as Buffer)
    value.writeUInt8(value.readUInt8(value.length - 1) ^ 1, value.length - 1)
    this.values.set(key, value)
  }
}
