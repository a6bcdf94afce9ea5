// Opens the cluster's object store and verifies its owner. Also opens the stores that the cluster was restored from.
import type { Prng } from '@streambus/base'
import {
  CUTS_PREFIX,
  encodeOwner,
  type ObjectStore,
  type OpenStore,
  type Owner,
  readOwner,
  SEGMENTS_PREFIX,
  StoreError,
  writeOwner
} from '@streambus/tiered-storage'
import type { Commands } from '../controller/controller.ts'
import { claimStore, hasOwnSegments } from '../controller/remote-commands.ts'
import { urlsOf } from '../metadata/remote-table.ts'
import { randomUuid } from '../metadata/uuid.ts'
import { requireNoStaleCopy, StaleCopy, type StaleCopyOptions } from './stale-copy.ts'
import { mountedStore, notMountedError, STORE_ID_PREFIX, storeOptionsOf } from './store-identity.ts'

/** A store that was emptied or swapped under a running broker is noticed within this time. */
const OWNER_CHECK_INTERVAL_MS = 60_000
/** A failed owner check is cached for this long, so that callers' retries do not multiply the requests. */
const RETRY_MS = 1_000

const SHARED_STORE_HINT =
  'All brokers need the same remote.storage.url, and a file store must be on a shared file system'

export interface VerifiedStore {
  readonly store: ObjectStore
  readonly storeId: string
}

export interface StoresOptions extends StaleCopyOptions {
  readonly url: string
  /** `remote.storage.origin.url`, where restored segments are looked for first. */
  readonly originUrl?: string
  /** The cluster id, which is available here before a new cluster's metadata has it. */
  readonly clusterId: string
  readonly openStore: OpenStore
  readonly controller: Pick<Commands, 'image' | 'execute'>
  readonly isActiveController: () => boolean
  readonly prng: Prng
  /** Returns an error message if the cluster's metadata.version is too low, and otherwise null. */
  readonly versionProblem: () => string | null
}

/** The object store prefix belongs to another cluster. */
export class ForeignStore extends StoreError {
  constructor(url: string, { clusterId }: Owner) {
    const remedy = 'Use an unused prefix; `streambus restore` recovers the cluster that owns this one'
    super('misconfigured', `${url} belongs to another cluster, with the id ${clusterId}. ${remedy}`)
  }
}

/**
 * The active controller has not yet registered this cluster as the object store's owner, or this broker has not seen
 * that yet.
 */
export class UnclaimedStore extends StoreError {}

interface OwnerCheck {
  readonly result: Promise<VerifiedStore>
  storeId: string | undefined
  untilMs: number
}

export class Stores {
  readonly #options: StoresOptions
  readonly #openStores = new Map<string, Promise<ObjectStore>>()
  #check: OwnerCheck | null = null
  /** The check that the log directories are not a stale copy. Undefined until run as the active controller. */
  #staleCopyCheck: Promise<void> | undefined
  /** The store id that this broker has committed to the metadata, but not yet seen in the store. Retries reuse it. */
  #unwrittenId: string | undefined
  /**
   * True once the owner file of a `file:` store has been seen. This process then never writes a new one, because a
   * missing file may only mean that the file system is unmounted.
   */
  #wasMounted = false
  #isClosed = false

  constructor(options: StoresOptions) {
    this.#options = options
  }

  /** Returns this cluster's verified store. Call it per task, as the result can change. Rejects with StoreError. */
  async own(): Promise<VerifiedStore> {
    const verifiedStore = await this.#checkOwner()
    if (this.#options.isActiveController()) {
      this.#staleCopyCheck ??= requireNoStaleCopy(this.#options, verifiedStore.store).catch((error: unknown) => {
        if (!(error instanceof StaleCopy)) this.#staleCopyCheck = undefined
        throw error
      })
    }
    await this.#staleCopyCheck
    return verifiedStore
  }

  /** Checks only the store's owner. That suffices for reads, which a stale copy of the cluster may still make. */
  #checkOwner(): Promise<VerifiedStore> {
    const { clock, controller } = this.#options
    const lastCheck = this.#check
    const storeId = (): string | undefined => controller.image.remote.store?.storeId
    const isRunning = lastCheck?.untilMs === Number.POSITIVE_INFINITY
    if (
      lastCheck !== null &&
      (isRunning || (lastCheck.storeId === storeId() && clock.monotonicMs() < lastCheck.untilMs))
    )
      return lastCheck.result
    const check: OwnerCheck = { result: this.#verifyOwner(), storeId: undefined, untilMs: Number.POSITIVE_INFINITY }
    const settle = (validMs: number): void => {
      check.storeId = storeId()
      check.untilMs = clock.monotonicMs() + validMs
    }
    check.result.then(
      () => settle(OWNER_CHECK_INTERVAL_MS),
      () => settle(RETRY_MS)
    )
    this.#check = check
    return check.result
  }

  /**
   * Tries `read` on each store URL in `origin` (where a restored segment came from). Without `origin`, reads from this
   * cluster's store. Rejects with StoreError.
   */
  async readFrom<T>(origin: string | undefined, read: (store: ObjectStore) => Promise<T>): Promise<T> {
    if (origin === undefined) return read((await this.#checkOwner()).store)
    const errors: StoreError[] = []
    const { originUrl = '' } = this.#options
    for (const url of new Set([...(originUrl === '' ? [] : [originUrl]), ...urlsOf(origin)])) {
      try {
        return await read(await this.open(url))
      } catch (error) {
        errors.push(error as StoreError)
      }
    }
    // Prefer any other error to not-found, because only one of the stores needs to have the segment.
    throw errors.find(({ kind }) => kind !== 'not-found') ?? errors[0]
  }

  close(): void {
    this.#isClosed = true
    for (const opening of this.#openStores.values()) void opening.then(store => store.close()).catch(() => {})
  }

  /** Opens a store, without sending a request or checking the owner. */
  open(url = this.#options.url): Promise<ObjectStore> {
    if (this.#isClosed) return Promise.reject(new StoreError('unavailable', 'the broker is stopping'))
    const { controller, openStore } = this.#options
    const options = storeOptionsOf(controller.image.remote.store?.storeId)
    const key = `${options.ignoresImplicitProfile} ${url}`
    const storePromise = this.#openStores.get(key) ?? openStore(url, options)
    this.#openStores.set(key, storePromise)
    return storePromise
  }

  async #verifyOwner(): Promise<VerifiedStore> {
    const { controller, clusterId, isActiveController } = this.#options
    const store = await this.open()
    const owner = await this.#readOrClaim(store)
    this.#unwrittenId = undefined
    const { storeId } = owner
    const currentId = controller.image.remote.store?.storeId
    // Only the active controller can be sure that the cluster has never claimed a store.
    const isForeign = currentId === undefined ? isActiveController() : lineageOf(currentId) !== lineageOf(storeId)
    if (owner.clusterId !== clusterId || isForeign) throw new ForeignStore(store.url, owner)
    // Adopt a differing store id: it is that of an earlier store of this cluster, or an earlier `#claim` wrote it late.
    if (storeId !== currentId) await this.#commitStoreId(store, storeId)
    if (!store.url.startsWith('file:')) return { store, storeId }
    this.#wasMounted = true
    return { store: mountedStore(store, storeId, () => this.#expireOwnerCheck()), storeId }
  }

  /** If `cluster.json` is missing or corrupt and the store cannot be claimed, the error has the file's content. */
  async #readOrClaim(store: ObjectStore): Promise<Owner> {
    const { controller, clusterId } = this.#options
    const failWithRepair = (cause: StoreError): never => {
      const storeId = controller.image.remote.store?.storeId
      if (storeId === undefined) throw cause
      const content = encodeOwner({ clusterId, storeId }).toString().trim()
      const repair = `If this is the cluster's store and only cluster.json is lost, write that object again: ${content}`
      throw new StoreError(cause.kind, `${cause.message}. ${repair}`, { cause })
    }
    const owner = await readOwner(store).catch((error: StoreError) =>
      error.kind === 'corrupt' ? failWithRepair(error) : Promise.reject(error)
    )
    // A starting broker may have opened the store before its metadata had the store id.
    if (store !== (await this.open())) throw new UnclaimedStore('unavailable', `${store.url} is being reopened`)
    if (owner !== null) return owner
    this.#requireNoHiddenBackup(store)
    return this.#wasMounted || hasOwnSegments(controller.image)
      ? this.#claim(store).catch(failWithRepair)
      : this.#claim(store)
  }

  /**
   * Throws if an unowned file store may be the empty mount point of the store that has the cluster's backup. Only the
   * operator can tell, so the error has an owner file with a new store id, which the active controller would adopt.
   */
  #requireNoHiddenBackup(store: ObjectStore): void {
    const { controller, clusterId } = this.#options
    const current = controller.image.remote.store
    if (!store.url.startsWith('file:') || current?.lastCutMs === undefined || current.isCutExpired) return
    // A cluster with segments can adopt no other store.
    if (hasOwnSegments(controller.image)) return
    const owner = encodeOwner({ clusterId, storeId: `${lineageOf(current.storeId)}.${current.lastCutMs}` })
    const alternative = `To start a new backup in this directory instead, write that file: ${owner.toString().trim()}`
    throw notMountedError(store, `Mount it again. ${alternative}`)
  }

  #expireOwnerCheck(): void {
    if (this.#check !== null && Number.isFinite(this.#check.untilMs)) this.#check.untilMs = 0
  }

  /**
   * Makes this cluster the owner of an unowned store. The store id is committed to the metadata first, so that no two
   * stores get the same id.
   */
  async #claim(store: ObjectStore): Promise<Owner> {
    const { controller, prng, clusterId } = this.#options
    if (this.#wasMounted)
      throw notMountedError(store, 'Mount it again. If it was emptied on purpose, restart the brokers')
    let storeId = controller.image.remote.store?.storeId
    if (storeId === undefined && this.#options.isActiveController()) await requireUnused(store)
    if (storeId === undefined || storeId !== this.#unwrittenId) {
      storeId = `${storeId === undefined ? STORE_ID_PREFIX : `${lineageOf(storeId)}.`}${randomUuid(prng)}`
      await this.#commitStoreId(store, storeId)
      this.#unwrittenId = storeId
    }
    return writeOwner(store, { clusterId, storeId })
  }

  /** Records `storeId` in the metadata as the cluster's store. Rejects if the current store has segments. */
  async #commitStoreId({ url }: ObjectStore, storeId: string): Promise<void> {
    const { controller, isActiveController, versionProblem } = this.#options
    const { image } = controller
    if (hasOwnSegments(image))
      throw new StoreError('misconfigured', `${url} does not have this cluster's remote segments. ${SHARED_STORE_HINT}`)
    const versionMessage = versionProblem()
    if (versionMessage !== null) throw new UnclaimedStore('misconfigured', versionMessage)
    if (!isActiveController() || image.clusterId === '')
      throw new UnclaimedStore('unavailable', `the active controller has not claimed ${url}. ${SHARED_STORE_HINT}`)
    const rejection = await claimStore(controller, storeId, image.remote.store?.storeId ?? null)
    if (image.remote.store?.storeId !== storeId)
      throw new UnclaimedStore('unavailable', `${url} was not claimed: ${rejection?.errorMessage ?? 'retrying'}`)
  }
}

/** Rejects if another cluster has lost its `cluster.json` here. A new owner's collector would delete all its data. */
async function requireUnused(store: ObjectStore): Promise<void> {
  for (const prefix of [CUTS_PREFIX, SEGMENTS_PREFIX]) {
    for await (const { key } of store.list(prefix))
      throw new StoreError(
        'misconfigured',
        `${store.url} has objects of another cluster, such as ${key}. Use an unused prefix`
      )
  }
}

/** The cluster's first store id, which prefixes all later ones and distinguishes clusters with the same cluster id. */
function lineageOf(storeId: string): string {
  return storeId.replace(/\..*/, '')
}
