// A history backend in memory, with failures on demand.
import type { HistoryBackend, HistoryDatabase, KeyRange } from '../../../src/http/history/history-store.ts'

export class MemoryBackend implements HistoryBackend {
  readonly data = new Map<string, Uint8Array>()
  /** Rejects every open and every write. */
  failure: Error | null = null
  opens = 0

  exists = (): boolean => this.data.size > 0

  destroy(): void {
    this.data.clear()
    this.failure = null
  }

  async open(): Promise<HistoryDatabase> {
    this.opens++
    if (this.failure !== null) throw this.failure
    const { data } = this
    const entries = ({ gte, lt }: KeyRange) => [...data].filter(([key]) => key >= gte && key < lt)
    return {
      getMany: async keys => keys.map(key => data.get(key)),
      entries: async range => entries(range),
      write: async changes => {
        if (this.failure !== null) throw this.failure
        for (const [key, value] of changes) {
          if (value === null) data.delete(key)
          else data.set(key, Uint8Array.from(value))
        }
      },
      async compact() {},
      async clear(range) {
        for (const [key] of entries(range)) data.delete(key)
      },
      sizeBytes: async range => entries(range).reduce((sum, [, value]) => sum + value.length, 0),
      async close() {}
    }
  }
}
