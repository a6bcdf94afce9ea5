// Checks the cuts (restore points) that must outlive their retention time while faults last: those that a slow restore
// has leased, and the first of each day or week.
import { listCuts } from '@streambus/tiered-storage'
import { Random } from '../../kit/random.ts'
import { SimStore } from '../../kit/sim-store.ts'
import { holds } from '../../kit/violation.ts'
import { planClusterRestore, restorePlanner, type savedCut, verifyLogs, withLeasedCut } from '../parts.ts'
import type { Context } from './context.ts'
import { storeUrlOf } from './store-faults.ts'

const MONDAY_MS = Date.parse('2023-11-20T00:00:00Z')
const REHEARSAL_CHANCE = 0.02

export type Saved = Awaited<ReturnType<typeof savedCut>>

/** Half of the seeds keep long-lived cuts. A new day and week begin early in each run. */
export function drawCalendar(seed: number): { wallStartMs: number; settings: Record<string, string> } {
  const random = new Random(seed).fork('calendar')
  const settings = random.chance(0.5) ? { [`remote.backup.${random.pick(['daily', 'weekly'])}.cuts`]: '2' } : {}
  return { wallStartMs: MONDAY_MS - random.between(3_000, 15_000), settings }
}

/** Reads all that a restore needs. */
export async function requireIntact(saved: Saved): Promise<void> {
  const plan = planClusterRestore(saved, { planner: restorePlanner, brokerIds: saved.brokerIds, restoreId: '' })
  const remote = await saved.cut?.checkRemote({ plan, isDeep: true, onBytes() {} })
  const [problem] = [...(await verifyLogs(saved, () => {})), ...(remote ?? [])]
  holds(problem === undefined, 'BROKEN_CUT', () => `${saved.cut?.name}: ${problem}`)
}

export class KeptCuts {
  readonly #context: Context
  readonly #url: string
  readonly #clock
  readonly #random
  /** The cluster's objects, without the store's faults. */
  readonly #store: SimStore
  /** The time of the first recorded cut, by whether it is in the new week. */
  readonly #firstCutMs = new Map<boolean, number>()
  #rehearsal: Promise<void> | null = null

  constructor(context: Context) {
    const { cluster } = context
    this.#context = context
    this.#url = storeUrlOf(context.cluster)
    this.#clock = cluster.newProcess()
    this.#random = cluster.random.fork('kept cuts')
    this.#store = Object.assign(new SimStore(this.#clock), { objects: cluster.store.objects })
  }

  poll(): void {
    const cutMs = this.#context.cluster.image.remote.store?.lastCutMs
    if (cutMs === undefined) return
    if (!this.#firstCutMs.has(cutMs >= MONDAY_MS)) this.#firstCutMs.set(cutMs >= MONDAY_MS, cutMs)
    if (this.#rehearsal !== null || !this.#random.chance(REHEARSAL_CHANCE)) return
    this.#rehearsal = this.#rehearse(cutMs)
    // `check` reports a failure.
    this.#rehearsal.catch(() => {})
  }

  async check(settings: Record<string, string>): Promise<void> {
    await this.#rehearsal
    if (!Object.keys(settings).some(name => name.endsWith('.cuts'))) return
    const cuts = await listCuts(this.#store.open(this.#url))
    for (const [isNewWeek, firstMs] of this.#firstCutMs) {
      const isKept = cuts.some(({ atMs }) => atMs <= firstMs && atMs >= MONDAY_MS === isNewWeek)
      holds(isKept, 'BROKEN_CUT', () => `the first cut of its day, at ${firstMs}, has expired`)
      this.#context.count('long-lived cuts')
    }
  }

  async #rehearse(recordedMs: number): Promise<void> {
    const { cluster, count } = this.#context
    const openStore = async (url: string) => this.#store.open(url)
    const store = this.#store.open(this.#url)
    await withLeasedCut({ store, openStore, clock: this.#clock, prng: this.#random, onWarning() {} }, async saved => {
      // A cut that is not recorded may be a deposed controller's, which no lease keeps.
      if (Date.parse(saved.createdAt) !== recordedMs) return
      await cluster.sleep(this.#random.between(5_000, 12_000))
      await requireIntact(saved)
      count('leased cuts')
    })
    this.#rehearsal = null
  }
}
