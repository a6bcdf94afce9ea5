// The interface of an object store, and its errors.

export interface StoredObject {
  /** The object's key, relative to the store's prefix. */
  readonly key: string
  readonly sizeBytes: number
}

export interface ByteRange {
  readonly start: number
  readonly length: number
}

/** What a versioned bucket does with noncurrent versions, the copies that it retains of deleted objects. */
export interface Versioning {
  /** Whether a lifecycle rule expires them; `unknown` if the rules cannot be read. */
  readonly lifecycle: 'expires' | 'keeps' | 'unknown'
  /** The days after which the rule expires them. */
  readonly days: number | null
}

/** The objects below one prefix. Each method has a deadline and bounded retries, and rejects with StoreError. */
export interface ObjectStore {
  /** The store's URL, which contains no secrets. */
  readonly url: string
  /** Stores the concatenated parts. Resolves when the store has verified them and they are durable. */
  put(key: string, parts: readonly Uint8Array[], options?: { readonly ifAbsent?: boolean }): Promise<void>
  /** Reads an object, or exactly the bytes of `range`. Rejects as `corrupt` if the object is too short. */
  get(key: string, range?: ByteRange): Promise<Buffer>
  /** Lists objects in ascending key order. `prefix` is empty or ends with a slash. */
  list(prefix: string): AsyncIterable<StoredObject>
  /** Deletes the objects. A missing key is not an error. */
  delete(keys: readonly string[]): Promise<void>
  /** Resolves with null unless an earlier `delete` has shown that the bucket is versioned. Never rejects. */
  versioning?(): Promise<Versioning | null>
  /** Rejects the requests in flight and all later ones. */
  close(): void
}

export type StoreErrorKind = 'not-found' | 'exists' | 'denied' | 'misconfigured' | 'unavailable' | 'corrupt'

/** A failed store operation. If its kind is `unavailable`, a write may or may not have taken effect. */
export class StoreError extends Error {
  override readonly name = 'StoreError'
  readonly kind: StoreErrorKind

  constructor(kind: StoreErrorKind, message: string, options?: ErrorOptions) {
    super(message, options)
    this.kind = kind
  }
}

export type StoreOperation = 'put' | 'get' | 'list' | 'delete'

/** One request to the store. Each retry counts separately, as the provider bills it. */
export interface StoreRequest {
  readonly operation: StoreOperation
  readonly outcome: 'ok' | 'throttled' | StoreErrorKind
  /** The size of the payload that was sent or received. */
  readonly bytes: number
  readonly durationMs: number
}

export interface StoreOptions {
  readonly onRequest?: (request: StoreRequest) => void
  /** If true, an AWS profile that the URL does not name supplies only credentials. */
  readonly ignoresImplicitProfile?: boolean
}

/** Opens a store without sending a request. Rejects with a `misconfigured` StoreError if the URL is malformed. */
export type OpenStore = (url: string, options?: StoreOptions) => Promise<ObjectStore>

/** A store that forwards every method to `store`, except those in `overrides`. */
export function wrapStore(store: ObjectStore, overrides: Partial<ObjectStore>): ObjectStore {
  return {
    url: store.url,
    put: (key, parts, options) => store.put(key, parts, options),
    get: (key, range) => store.get(key, range),
    list: prefix => store.list(prefix),
    delete: keys => store.delete(keys),
    ...(store.versioning && { versioning: store.versioning.bind(store) }),
    close: () => store.close(),
    ...overrides
  }
}
