// Keeps a cut (restore point) from expiring while a restore reads it, and distinguishes an expired cut from corruption.
import type { Prng } from '@streambus/base'
import { nodePrng } from '@streambus/base/node'
import { Sleeper, waitAtMost } from '@streambus/base/scheduling'
import { LEASE_MS, type ListedCut, leaseKey, listCuts, type ObjectStore, StoreError } from '@streambus/tiered-storage'
import { BackupUsageError, CorruptBackupError } from '../errors.ts'
import type { RemoteCheck, SavedCluster } from '../restore/saved-cluster.ts'
import { chooseCut, cutName, requireCuts } from './choose-cut.ts'
import { FIRST_RESPONSE_WAIT_MS, retryingStore } from './retrying-store.ts'
import { type SavedCutOptions, savedCut } from './saved-cut.ts'

const RENEWAL_MS = LEASE_MS / 12
/** The longest wait for a lease's PUT or DELETE. A restore must also work on a store that accepts no writes. */
const WRITE_WAIT_MS = 10_000
const CONTENT = Buffer.from('A StreamBus restore is reading this cut.\n')
const REMEDY =
  'Allow PutObject and DeleteObject on cuts/*.lease-*, or use --at with a cut that is older than 20 minutes, which stays for remote.backup.retention.ms'

/** The cluster deleted the cut while it was being read. The backup is not corrupt. */
export class ExpiredCutError extends Error {}

export interface LeasedCutOptions extends SavedCutOptions {
  readonly prng?: Prng
  /** Called at most once, if the lease cannot be written. The restore continues without it. */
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
    const result = await run(checkedSegments(saved, requireCut))
    await lease.release()
    return result
  } catch (error) {
    const isCorrupt = error instanceof CorruptBackupError || isNotFound(error)
    if (isCorrupt || error instanceof BackupUsageError) await lease.release()
    if (isCorrupt) await requireCut()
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

  constructor(options: LeasedCutOptions, cut: ListedCut) {
    this.#options = options
    this.#cut = cut
    this.#sleeper = new Sleeper(options.clock)
  }

  /** Writes a lease object and schedules the next. The previous one stays, as a listing in progress could miss both. */
  async renew(): Promise<void> {
    if (this.#sleeper.isStopped) return
    const { store, prng = nodePrng, onWarning } = this.#options
    const key = leaseKey(this.#cut.key, Buffer.from(prng.bytes(8)).toString('hex'))
    void this.#sleeper.sleep(RENEWAL_MS).then(() => this.renew())
    try {
      await store.put(key, [CONTENT])
      this.#keys.push(key)
    } catch (error) {
      if (this.#hasFailed || this.#sleeper.isStopped) return
      this.#hasFailed = true
      const risk = `${cutName(this.#cut)} has no lease, so it may expire if its cluster is still running`
      onWarning(`${risk}. ${REMEDY} (${(error as Error).message})`)
    }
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
    if ((await listCuts(this.#options.store)).some(({ key }) => key === this.#cut.key)) return
    const remedy = this.#hasFailed ? REMEDY : 'Run the command again with a cut that --list shows'
    throw new ExpiredCutError(`${cutName(this.#cut)} expired while it was being read. ${remedy}`)
  }
}

/** Calls `requireCut` before `get` reports a missing object. */
function checkedStore(store: ObjectStore, requireCut: () => Promise<void>): ObjectStore {
  return {
    url: store.url,
    get: (key, range) =>
      store.get(key, range).catch(async (error: unknown) => {
        if (isNotFound(error)) await requireCut()
        throw error
      }),
    put: (key, parts, options) => store.put(key, parts, options),
    list: prefix => store.list(prefix),
    delete: keys => store.delete(keys),
    close: () => store.close()
  }
}

/** Calls `requireCut` before `checkRemote` reports a missing segment. */
function checkedSegments(saved: SavedCluster, requireCut: () => Promise<void>): SavedCluster {
  const { cut } = saved
  if (cut === undefined) return saved
  const checkRemote = async (check: RemoteCheck): Promise<string[]> => {
    const problems = await cut.checkRemote(check)
    if (problems.length > 0) await requireCut()
    return problems
  }
  return { ...saved, cut: { ...cut, checkRemote } }
}

function isNotFound(error: unknown): boolean {
  return error instanceof StoreError && error.kind === 'not-found'
}
