// Object stores in memory, on a simulated clock, with the faults of real ones.
import type { Clock } from '@streambus/base'
import {
  type ByteRange,
  type ObjectStore,
  type StoredObject,
  StoreError,
  type StoreOperation,
  type StoreOptions
} from '@streambus/tiered-storage'

/**
 * `lost-response`: the request takes effect and fails. `late`: it fails, and takes effect after `LATE_MS`. `corrupt`: a
 * GET returns a flipped bit. `unmounted`: reads find no objects, and writes fail.
 */
export type StoreFault = 'unavailable' | 'denied' | 'lost-response' | 'late' | 'corrupt' | 'unmounted'

export interface SimRequest {
  readonly operation: StoreOperation
  /** The store's URL, a slash and the key. */
  readonly path: string
}

export const STORE_URL = 's3://bucket/a'
const LATE_MS = 45_000

/** An object store that outlives the brokers. It accepts any URL, and treats it as a key prefix. */
export class SimStore {
  /** Keyed by store URL, a slash and the object key. */
  readonly objects = new Map<string, Buffer>()
  readonly requests: SimRequest[] = []
  latencyMs: (request: SimRequest) => number = () => 0
  faultOf: (request: SimRequest) => StoreFault | null = () => null
  readonly #clock: Pick<Clock, 'after'>

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** The sorted keys in the store `url` that begin with `prefix`. */
  keys(url: string, prefix = ''): string[] {
    const paths = [...this.objects.keys()].filter(path => path.startsWith(`${url}/${prefix}`))
    return paths.map(path => path.slice(url.length + 1)).sort()
  }

  /** `clock` belongs to the client's process. A request that was sent takes effect even if the client crashes. */
  open(url: string, { onRequest }: StoreOptions = {}, clock = this.#clock): ObjectStore {
    const pending = new Set<(error: StoreError) => void>()
    let isClosed = false
    const send = async <T>(operation: StoreOperation, key: string, run: (fault: StoreFault | null) => T) => {
      const closed = new StoreError('unavailable', `${url} is closed`)
      if (isClosed) throw closed
      const request = { operation, path: `${url}/${key}` }
      const durationMs = this.latencyMs(request)
      const { promise, resolve, reject } = Promise.withResolvers<T>()
      pending.add(reject)
      this.#serve(request, durationMs, run).then(
        value => clock.after(0, () => resolve(value)),
        (error: unknown) => clock.after(0, () => reject(error))
      )
      try {
        const value = await promise
        onRequest?.({ operation, outcome: 'ok', bytes: Buffer.isBuffer(value) ? value.length : 0, durationMs })
        return value
      } catch (error) {
        onRequest?.({ operation, outcome: (error as StoreError).kind, bytes: 0, durationMs })
        throw error
      } finally {
        pending.delete(reject)
      }
    }
    const sized = (key: string) => ({ key, sizeBytes: this.objects.get(`${url}/${key}`)?.length ?? 0 })
    const list = (prefix: string) =>
      send('list', prefix, fault => (fault === 'unmounted' ? [] : this.keys(url, prefix).map(sized)))
    return {
      url,
      put: async (key, parts, options) => {
        const bytes = Buffer.concat(parts)
        await send('put', key, () => this.#put(`${url}/${key}`, bytes, options?.ifAbsent === true))
      },
      get: (key, range) => send('get', key, fault => this.#get(`${url}/${key}`, range, fault === 'corrupt')),
      async *list(prefix) {
        yield* await list(prefix)
      },
      delete: async keys => {
        for (const key of keys) await send('delete', key, () => this.objects.delete(`${url}/${key}`))
      },
      close() {
        isClosed = true
        for (const reject of pending) reject(new StoreError('unavailable', `${url} is closed`))
      }
    }
  }

  async #serve<T>(request: SimRequest, latencyMs: number, run: (fault: StoreFault | null) => T): Promise<T> {
    this.requests.push(request)
    const fault = this.faultOf(request)
    await this.#sleep(latencyMs)
    if (fault === null || fault === 'corrupt') return run(fault)
    if (fault === 'unmounted' && request.operation === 'list') return run(fault)
    if (fault === 'unmounted' && request.operation === 'get')
      throw new StoreError('not-found', `${request.path} does not exist`)
    if (fault === 'lost-response' || fault === 'late') {
      void this.#sleep(fault === 'late' ? LATE_MS : 0)
        .then(() => run(null))
        .catch(() => {})
    }
    throw new StoreError(fault === 'denied' ? fault : 'unavailable', `${request.operation} ${request.path}: ${fault}`)
  }

  #sleep(ms: number): Promise<void> {
    return new Promise(resolve => void this.#clock.after(ms, resolve))
  }

  #put(path: string, bytes: Buffer, ifAbsent: boolean): Buffer {
    if (ifAbsent && this.objects.has(path)) throw new StoreError('exists', `${path} exists`)
    this.objects.set(path, bytes)
    return bytes
  }

  #get(path: string, range: ByteRange | undefined, isCorrupt: boolean): Buffer {
    const object = this.objects.get(path)
    if (object === undefined) throw new StoreError('not-found', `${path} does not exist`)
    const { start, length } = range ?? { start: 0, length: object.length }
    if (start + length > object.length) throw new StoreError('corrupt', `${path} is truncated`)
    const bytes = Buffer.from(object.subarray(start, start + length))
    const at = this.requests.length % Math.max(length, 1)
    if (isCorrupt && length > 0) bytes[at] = (bytes[at] as number) ^ 1
    return bytes
  }
}

export async function listAll(store: ObjectStore, prefix = ''): Promise<StoredObject[]> {
  const objects: StoredObject[] = []
  for await (const object of store.list(prefix)) objects.push(object)
  return objects
}
