// Gives the broker its object store once that is proven to be the cluster's, and the stores that it was restored from.
import type { Clock, Prng } from '@streambus/base'
import {
  type ObjectStore,
  type OpenStore,
  type Owner,
  readOwner,
  StoreError,
  writeOwner
} from '@streambus/tiered-storage'
import type { Commands } from '../controller/controller.ts'
import { claimStore, hasOwnSegments } from '../controller/remote-commands.ts'
import { randomUuid } from '../metadata/uuid.ts'

/** A store that was emptied or swapped under a running broker is noticed within this time. */
const CHECK_MS = 60_000
/** Callers share a failure for this long, so that their retries do not multiply the requests. */
const RETRY_MS = 1_000

export interface OwnStore {
  readonly store: ObjectStore
  readonly storeId: string
}

export interface StoresOptions {
  readonly url: string
  /** Known before the metadata of a new cluster has it. */
  readonly clusterId: string
  readonly openStore: OpenStore
  readonly controller: Pick<Commands, 'image' | 'execute'>
  readonly isActiveController: () => boolean
  readonly clock: Clock
  readonly prng: Prng
  /** The outcome of each check; null: the store is usable. */
  readonly onChecked: (problem: StoreError | null) => void
}

/** The prefix belongs to another cluster. */
export class ForeignStore extends StoreError {
  constructor(url: string, { clusterId }: Owner) {
    super('misconfigured', `${url} belongs to cluster ${clusterId}: set remote.storage.url to an unused prefix`)
  }
}

/** The store is reachable, but has no owner yet. Normal during a cluster's first seconds. */
export class UnclaimedStore extends StoreError {
  constructor(message: string) {
    super('unavailable', message)
  }
}

interface Check {
  readonly result: Promise<OwnStore>
  storeId: string | undefined
  untilMs: number
}

export class Stores {
  readonly #options: StoresOptions
  readonly #opened = new Map<string, Promise<ObjectStore>>()
  #check: Check | null = null
  #disowned: StoreError | null = null
  #isClosed = false

  constructor(options: StoresOptions) {
    this.#options = options
  }

  /** Rejects with StoreError. Call it for each piece of work: it is cheap, and the store can be replaced. */
  own(): Promise<OwnStore> {
    return this.#disowned === null ? this.#checked() : Promise.reject(this.#disowned)
  }

  /** Another cluster uses the store under the same ids. Until this broker restarts, it only reads there. */
  disown(problem: StoreError): void {
    this.#disowned = problem
    this.#options.onChecked(problem)
  }

  #checked(): Promise<OwnStore> {
    const { clock, controller, onChecked } = this.#options
    const last = this.#check
    const storeId = (): string | undefined => controller.image.remote.store?.storeId
    const isRunning = last?.untilMs === Number.POSITIVE_INFINITY
    if (last !== null && (isRunning || (last.storeId === storeId() && clock.monotonicMs() < last.untilMs)))
      return last.result
    const check: Check = { result: this.#verify(), storeId: undefined, untilMs: Number.POSITIVE_INFINITY }
    const settle = (validMs: number, problem: StoreError | null): void => {
      check.storeId = storeId()
      check.untilMs = clock.monotonicMs() + validMs
      if (!this.#isClosed) onChecked(this.#disowned ?? problem)
    }
    check.result.then(
      () => settle(CHECK_MS, null),
      (error: StoreError) => settle(RETRY_MS, error)
    )
    this.#check = check
    return check.result
  }

  /** The store that holds a segment with this `origin`. Rejects with StoreError. */
  async holding(origin: string | undefined): Promise<ObjectStore> {
    return origin === undefined ? (await this.#checked()).store : this.#open(origin)
  }

  close(): void {
    this.#isClosed = true
    for (const opening of this.#opened.values()) void opening.then(store => store.close()).catch(() => {})
  }

  #open(url: string): Promise<ObjectStore> {
    if (this.#isClosed) return Promise.reject(new StoreError('unavailable', 'the broker is stopping'))
    const opening = this.#opened.get(url) ?? this.#options.openStore(url)
    this.#opened.set(url, opening)
    return opening
  }

  async #verify(): Promise<OwnStore> {
    const { image } = this.#options.controller
    const store = await this.#open(this.#options.url)
    const owner = (await readOwner(store)) ?? (await this.#claim(store))
    const { storeId } = owner
    if (owner.clusterId !== this.#options.clusterId) throw new ForeignStore(store.url, owner)
    if (storeId === image.remote.store?.storeId) return { store, storeId }
    const why = 'it is an earlier store of this cluster, or belongs to another cluster with the same id'
    const remedy = 'Set remote.storage.url as on the other brokers, or to an unused prefix'
    throw new StoreError('misconfigured', `${store.url} is not this cluster's store: ${why}. ${remedy}`)
  }

  /** The id is committed before it is written, so an owner file with another id is never the current one. */
  async #claim(store: ObjectStore): Promise<Owner> {
    const { controller, prng, isActiveController } = this.#options
    const { image } = controller
    const shared = 'All brokers need the same remote.storage.url, and a file store must be on a shared file system'
    if (hasOwnSegments(image))
      throw new StoreError('misconfigured', `${store.url} does not have this cluster's remote segments. ${shared}`)
    if (!isActiveController() || image.clusterId === '')
      throw new UnclaimedStore(`the active controller has not claimed ${store.url}. ${shared}`)
    const storeId = randomUuid(prng)
    const refusal = await claimStore(controller, storeId, image.remote.store?.storeId ?? null)
    if (image.remote.store?.storeId !== storeId)
      throw new UnclaimedStore(`${store.url} was not claimed: ${refusal?.errorMessage ?? 'retrying'}`)
    return writeOwner(store, { clusterId: image.clusterId, storeId })
  }
}
