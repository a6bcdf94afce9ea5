// Keeps a cut (restore point) from expiring while a restore reads it, and distinguishes an expired cut from corruption.
import type { Prng } from '@streambus/base'
import { nodePrng } from '@streambus/base/node'
import { Sleeper, waitAtMost } from '@streambus/base/scheduling'
import {
  LEASE_MS,
  type ListedCut,
  leaseKey,
  listCuts,
  type ObjectStore,
  readOwner,
  StoreError,
  wrapStore
} from '@streambus/tiered-storage'
import { BackupUsageError, CorruptBackupError, ExpiredCutError } from '../errors.ts'
import type { RemoteCheck, SavedCluster } from '../restore/saved-cluster.ts'
import { chooseCut, cutName, requireCuts } from './choose-cut.ts'
import {
  FIRST_RESPONSE_WAIT_MS,
  isOutage,
  type RetryOptions,
  retryingStore,
  retryThroughOutage
} from './retrying-store.ts'
import { type SavedCutOptions, savedCut } from './saved-cut.ts'

const RENEWAL_MS = LEASE_MS / 12
/** The delay before the next PUT of a lease, if the store was unavailable. */
const RETRY_MS = 5_000
const QUIET_RETRIES = 12
/** The longest wait for a lease's PUT or DELETE. A restore must also work on a store that accepts no writes. */
const WRITE_WAIT_MS = 10_000
const CONTENT = Buffer.from('A StreamBus restore is reading this cut.\n')
const REMEDY =
  'Allow PutObject and DeleteObject on cuts/*.lease-*, or use --at with a cut that is older than 20 minutes, which stays for remote.backup.retention.ms'

export interface LeasedCutOptions extends SavedCutOptions {
  readonly prng?: Prng
  /** Called at most once, if the store rejects the lease. The restore continues without it. */
  readonly onWarning: (message: string) => void
}

/**
 * Selects a cut like `savedCut`, and holds a lease on it until `run` ends. After a failure that a second run may
 * overcome, the lease is left to expire, so that the cut is still there. Rejects with ExpiredCutError instead of
 * reporting the missing objects of a deleted cut.
 */
export async function withLeasedCut<T>(
  options: LeasedCutOptions,
  run: (saved: SavedCluster) => Promise<T>
): Promise<T> {
  const { store, clock } = options
  const cut = chooseCut(await requireCuts(retryingStore(store, options, FIRST_RESPONSE_WAIT_MS)), options)
  const lease = new Lease(options, cut)
  const requireCut = (): Promise<void> => lease.requireCut()
  try {
    await waitAtMost(clock, WRITE_WAIT_MS, lease.renew())
    const saved = await savedCut({ ...options, store: checkedStore(store, requireCut), at: cutName(cut) })
    const result = await run(checkedSegments(saved, requireCut, options))
    await lease.release()
    return result
  } catch (error) {
    const isCorrupt = error instanceof CorruptBackupError || isNotFound(error)
    if (isCorrupt || error instanceof BackupUsageError) await lease.release()
    if (isCorrupt) await retryThroughOutage(requireCut, options)
    throw error
  } finally {
    lease.stop()
  }
}

class Lease {
  readonly #options: LeasedCutOptions
  readonly #cut: ListedCut
  readonly #sleeper: Sleeper
  readonly #keys: string[] = []
  #hasFailed = false
  #failureCount = 0

  constructor(options: LeasedCutOptions, cut: ListedCut) {
    this.#options = options
    this.#cut = cut
    this.#sleeper = new Sleeper(options.clock)
  }

  /** Writes a lease object and schedules the next. The previous one stays, as a listing in progress could miss both. */
  async renew(): Promise<void> {
    if (this.#sleeper.isStopped) return
    const { store, prng = nodePrng } = this.#options
    const key = leaseKey(this.#cut.key, Buffer.from(prng.bytes(8)).toString('hex'))
    try {
      await store.put(key, [CONTENT])
      this.#keys.push(key)
      this.#failureCount = 0
    } catch (error) {
      // A store that is full or mounted read-only is also unavailable, so a lasting outage gets the warning too.
      const isRetried = isOutage(error)
      if (!isRetried || ++this.#failureCount > QUIET_RETRIES) this.#warn(error as Error)
      if (isRetried) return this.#renewAfter(RETRY_MS)
    }
    this.#renewAfter(RENEWAL_MS)
  }

  #renewAfter(delayMs: number): void {
    void this.#sleeper.sleep(delayMs).then(() => this.renew())
  }

  #warn({ message }: Error): void {
    if (this.#hasFailed || this.#sleeper.isStopped) return
    this.#hasFailed = true
    const risk = `${cutName(this.#cut)} has no lease, so it may expire if its cluster is still running`
    this.#options.onWarning(`${risk}. ${REMEDY} (${message})`)
  }

  stop(): void {
    this.#sleeper.stop()
  }

  /** Never rejects, because a lease expires anyway. */
  async release(): Promise<void> {
    const { store, clock } = this.#options
    this.stop()
    if (this.#keys.length > 0) await waitAtMost(clock, WRITE_WAIT_MS, store.delete(this.#keys)).catch(() => {})
  }

  /** The collector deletes a cut before its objects, so a missing object is lost only if the cut still exists. */
  async requireCut(): Promise<void> {
    const { store } = this.#options
    const cuts = await listCuts(store)
    if (cuts.some(({ key }) => key === this.#cut.key)) return
    if (cuts.length === 0 && (await readOwner(store)) === null)
      throw new StoreError('unavailable', `${store.url} has neither cuts nor cluster.json any more. Check its mount`)
    const remedy = this.#hasFailed ? REMEDY : 'Start over with a cut that --list shows'
    throw new ExpiredCutError(`${cutName(this.#cut)} expired while it was being read. ${remedy}`)
  }
}

/** Calls `requireCut` before `get` reports a missing object. */
function checkedStore(store: ObjectStore, requireCut: () => Promise<void>): ObjectStore {
  return wrapStore(store, {
    get: (key, range) =>
      store.get(key, range).catch(async (error: unknown) => {
        if (isNotFound(error)) await requireCut()
        throw error
      })
  })
}

/** Calls `requireCut` before `checkRemote` reports a missing segment. */
function checkedSegments(saved: SavedCluster, requireCut: () => Promise<void>, options: RetryOptions): SavedCluster {
  const { cut } = saved
  if (cut === undefined) return saved
  const checkRemote = async (check: RemoteCheck): Promise<string[]> => {
    const problems = await cut.checkRemote(check)
    if (problems.length > 0) await requireCut()
    return problems
  }
  return { ...saved, cut: { ...cut, checkRemote: check => retryThroughOutage(() => checkRemote(check), options) } }
}

function isNotFound(error: unknown): boolean {
  return error instanceof StoreError && error.kind === 'not-found'
}
