// Copies the backup bucket at random times. At the end, every cut (restore point) in each copy must verify, and a
// restored cluster must have all records acknowledged before its cut, with no partial transaction. The restore meets
// outages of the store, and is resumed after crashes.
import { listCuts } from '@streambus/tiered-storage'
import type { Entry, PartitionLedger } from '../../../faults/safety/ledger.ts'
import { labelOf } from '../../../faults/safety/session.ts'
import type { TopicImage } from '../../broker-parts.ts'
import { clockUntilCrash, failAfter } from '../../kit/fail-after.ts'
import { holds } from '../../kit/violation.ts'
import type { Machine } from '../machine.ts'
import {
  planClusterRestore,
  readUnfinishedRestore,
  restoreBrokers,
  restorePlanner,
  runResumable,
  savedCut
} from '../parts.ts'
import { type StoredCut, storedCuts } from '../remote/stored-cuts.ts'
import type { Context } from './context.ts'
import { KeptCuts, requireIntact, type Saved } from './kept-cuts.ts'
import { storeUrlOf } from './store-faults.ts'

const POLL_MS = 50
const COPY_CHANCE = 0.03
const COPIES_MAX = 2
const LATE_START_MS = 3_000
const CRASHES_MAX = 3
const OUTAGE_CHANCE = 0.05
const OUTAGE_MS_MAX = 6_000

type Bucket = ReadonlyMap<string, Buffer>
type Plan = ReturnType<typeof restorePlanner>

export class Disaster {
  readonly #context: Context
  readonly #url: string
  readonly #clock
  readonly #random
  readonly #keptCuts: KeptCuts
  readonly #bucketCopies: Bucket[] = []
  /** A wall time by which each record was known to be committed. */
  readonly #committedMs = new Map<Entry, number>()
  /** By topic id: the leader epoch of its last undeletion, and a wall time by which that had happened. */
  readonly #undeletions = new Map<string, { readonly epoch: number; readonly wallMs: number }>()
  #isWatching = true
  #restoredCut: StoredCut | undefined

  constructor(context: Context) {
    this.#context = context
    this.#url = storeUrlOf(context.cluster)
    this.#keptCuts = new KeptCuts(context)
    this.#clock = context.cluster.newProcess()
    this.#random = context.cluster.random.fork('disaster')
  }

  async watch(): Promise<void> {
    const { cluster, model } = this.#context
    for (;;) {
      await cluster.sleep(POLL_MS)
      if (!this.#isWatching) return
      this.#keptCuts.poll()
      this.#noteUndeletions()
      for (const entry of model.partitions.flatMap(ledger => ledger.committed()))
        if (!this.#committedMs.has(entry)) this.#committedMs.set(entry, this.#clock.wallMs())
      if (cluster.image.remote.store?.lastCutMs === undefined || !this.#random.chance(COPY_CHANCE)) continue
      if (this.#bucketCopies.push(new Map(cluster.store.objects)) > COPIES_MAX)
        this.#bucketCopies.splice(this.#random.below(this.#bucketCopies.length), 1)
    }
  }

  /** Called on a healed cluster without clients. `settings` are those that the brokers start with. */
  async play(settings: Record<string, string>): Promise<void> {
    const { cluster, plan, checks, oracle, model, count } = this.#context
    // The controller's clock gives a cut its time.
    const healedMs = this.#clock.wallMs() + plan.clockSkewMs
    await cluster.until(() => ((cluster.image.remote.store?.lastCutMs ?? 0) > healedMs ? null : 'no cut is taken'))
    this.#isWatching = false
    checks.isStopped = oracle.isStopped = true
    await cluster.stop('power', ...cluster.ids)
    const copies = [...this.#bucketCopies, new Map(cluster.store.objects)]
    await this.#keptCuts.check(settings)
    for (const { operation } of cluster.store.requests) count(`store requests (${operation})`)
    for (const copy of copies) await this.#verify(copy)
    const saved = await this.#open(this.#random.pick(copies))
    this.#restoredCut = storedCuts(cluster.store, this.#url).at(-1)
    const missing = await this.#restore(saved)
    settings['remote.storage.url'] = `${this.#url}-restored`
    // Some brokers start much later than the broker that was not restored.
    cluster.start(...cluster.ids.filter((id, at) => at === 0 || id === missing || this.#random.chance(0.5)))
    await cluster.sleep(missing < 0 ? 0 : LATE_START_MS)
    cluster.start(...cluster.ids)
    // The controller may add replicas to an internal topic, but they have nothing to copy.
    const isLost = ({ partitions }: TopicImage, index: number): boolean => {
      const { replicas = [], adding = [] } = partitions[index] ?? {}
      return replicas.filter(id => !adding.includes(id)).join() === String(missing)
    }
    await cluster.healed({ mayHang: oracle.hasUncleanElection, isExempt: isLost })
    // A partition whose only replica was not restored must be offline, because an empty log would hide the loss.
    for (const ledger of model.partitions.filter(
      each => cluster.partition(each)?.replicas.join() === String(missing)
    )) {
      const isOffline = cluster.machine(missing).running?.partitions.find(ledger.topic.name, ledger.index) === undefined
      holds(isOffline, 'LOST', () => `${labelOf(ledger)} was not restored, and is served empty`)
      ledger.isAbandoned = true
    }
    const earliestCutMs = Date.parse(saved.createdAt) - plan.clockSkewMs
    await this.#checkRecords(earliestCutMs)
    // An offline partition does not copy its remote segments to the new prefix, so the remaining checks are skipped.
    if ([...cluster.image.topics()].some(topic => topic.partitions.some(({ index }) => isLost(topic, index)))) return
    const isCopied = (): boolean =>
      [...cluster.image.remote.all()].every(({ log }) => log.segments.every(({ origin }) => origin === undefined))
    await cluster.until(() => (isCopied() ? null : 'segments are still in the old prefix'))
    for (const key of cluster.store.keys(this.#url)) cluster.store.objects.delete(`${this.#url}/${key}`)
    await this.#checkRecords(earliestCutMs)
  }

  #noteUndeletions(): void {
    for (const { id, undeletions } of this.#context.cluster.image.topics()) {
      const epoch = undeletions?.at(-1)?.leaderEpoch
      if (epoch !== undefined && epoch !== this.#undeletions.get(id)?.epoch)
        this.#undeletions.set(id, { epoch, wallMs: this.#clock.wallMs() })
    }
  }

  /** A cut from before a topic's last undeletion may lack the topic, or have it under another name. */
  #wasDeletedAt(cutMs: number, { topic: { id, name } }: PartitionLedger): boolean {
    return cutMs <= (this.#undeletions.get(id)?.wallMs ?? 0) && this.#context.cluster.image.topicById(id)?.name !== name
  }

  #open(bucket: Bucket, at?: string): Promise<Saved> {
    const { store } = this.#context.cluster
    store.objects.clear()
    for (const [path, bytes] of bucket) store.objects.set(path, bytes)
    return savedCut({ store: store.open(this.#url), openStore: async url => store.open(url), clock: this.#clock, at })
  }

  async #verify(bucket: Bucket): Promise<void> {
    const { cluster, count } = this.#context
    await this.#open(bucket)
    const cuts = await listCuts(cluster.store.open(this.#url))
    const paths = [...bucket.keys()]
    const arrivalOf = (key: string): number => paths.indexOf(`${this.#url}/${key}`)
    for (const { key, sequence, term } of cuts) {
      // Skips a cut that arrived after a newer one: a deposed controller's, or an expired one that a late PUT brought
      // back. Garbage collection will delete it.
      if (cuts.some(other => other.key > key && other.term >= term && arrivalOf(other.key) < arrivalOf(key))) continue
      await requireIntact(await this.#open(bucket, `cut-${sequence}-${term}`))
      count('verified cuts')
    }
  }

  /** Returns the id of a broker whose disk is left empty to simulate a failed restore, or −1 if there is none. */
  async #restore(saved: Saved): Promise<number> {
    const { cluster, count } = this.#context
    cluster.trace.add(`RESTORE from ${saved.cut?.name}`)
    // Without the default pause, the restored logs are also compacted while they are checked.
    const cleanupPause = this.#random.pick([undefined, '1s', 'none'])
    const planner: typeof restorePlanner = request => restorePlanner({ ...request, cleanupPause })
    const plan = planClusterRestore(saved, { planner, brokerIds: cluster.ids, restoreId: 'sim' })
    for (const { log } of plan.remoteLogs) for (const _ of log.segments) count('restored remote segments')
    // The first broker is the only voter, so it is always restored.
    const spare = cluster.ids.slice(1)
    const missing = spare.length > 0 && this.#random.chance(0.6) ? this.#random.pick(spare) : -1
    if (missing >= 0) count('restore with a missing directory')
    let outageEndMs = 0
    cluster.store.faultOf = () => {
      if (cluster.nowMs >= outageEndMs && this.#random.chance(OUTAGE_CHANCE)) {
        outageEndMs = cluster.nowMs + this.#random.below(OUTAGE_MS_MAX)
        count('store outage during a restore')
      }
      return cluster.nowMs < outageEndMs ? 'unavailable' : null
    }
    for (const [id, machine] of cluster.machines) {
      machine.wipe()
      if (id !== missing) await this.#restoreWithCrashes(machine, saved, plan)
    }
    cluster.store.faultOf = () => null
    cluster.forgetImage()
    return missing
  }

  async #restoreWithCrashes({ id, disk, logDirs: directories }: Machine, saved: Saved, plan: Plan): Promise<void> {
    const random = this.#random
    const io = { disk, prng: random, onBytes() {}, checkpointBytes: random.pick([1, 2_000]) }
    const target = { disk, source: { location: saved.location }, identity: { backupId: saved.id, directories } }
    const logDirs = new Map([[id, directories]])
    const run = (): Promise<unknown> =>
      runResumable(target, checkpoints =>
        restoreBrokers({ ...io, clock: clockUntilCrash(this.#clock, disk), saved, plan, logDirs, checkpoints })
      )
    const home = directories[0] as string
    for (let crashes = random.below(CRASHES_MAX + 1); crashes > 0; crashes--) {
      if (!(await failAfter(disk, random.below(random.pick([50, 300, 1_000])), run))) return
      disk.forgetScheduledSyncs()
      if (random.chance(0.3)) disk.kill()
      else disk.crash({ choice: { kind: 'random', index: random.u32() } })
      const unfinished = readUnfinishedRestore(disk, home)
      this.#context.count((unfinished?.position?.offset ?? 0) > 0 ? 'restore crash within a log' : 'restore crash')
      // A broker starts on any directory without the marker, so the later checks apply to it as it is.
      if (unfinished === null && disk.exists(home) && disk.list(home).some(({ isDirectory }) => isDirectory)) return
    }
    await run()
  }

  async #checkRecords(cutMs: number): Promise<void> {
    const { model } = this.#context
    const views = new Map<PartitionLedger, readonly Entry[]>()
    for (const ledger of model.partitions.filter(each => !each.isUnchecked && !this.#wasDeletedAt(cutMs, each)))
      views.set(ledger, await this.#readSettled(ledger))
    const transactions = new Set([...views.values()].flat().map(({ transaction }) => transaction))
    for (const [ledger, served] of views) {
      if (this.#context.cluster.image.topicById(ledger.topic.id)?.configs.get('streambus.backup.enable') === 'false') {
        holds(served.length === 0, 'BROKEN_CUT', () => `the excluded ${labelOf(ledger)} is restored with records`)
        this.#context.count('excluded partitions')
        continue
      }
      for (const entry of ledger.committed().filter(each => !isAccountedFor(ledger, served, each))) {
        const what = `the restored ${labelOf(ledger)} lacks offset ${entry.offset}`
        holds((this.#committedMs.get(entry) ?? cutMs) >= cutMs, 'LOST', () => `${what}, which is older than the cut`)
        const isTorn = entry.transaction !== null && transactions.has(entry.transaction)
        holds(!isTorn, 'TORN', () => `${what}, and has other records of its transaction`)
      }
    }
  }

  /** A read that races the cleaner may see a value and miss its tombstone, so two reads in a row must agree. */
  async #readSettled(ledger: PartitionLedger): Promise<readonly Entry[]> {
    let served = await this.#read(ledger)
    for (let count = -1; ledger.isCompacted && count !== served.length; served = await this.#read(ledger))
      count = served.length
    return served
  }

  async #read(ledger: PartitionLedger): Promise<readonly Entry[]> {
    const { cluster } = this.#context
    if (cluster.partition(ledger) === undefined) return []
    const { records, problem } = await cluster.read(ledger)
    holds(problem === null, 'UNREADABLE', () => `the restored ${labelOf(ledger)}: ${problem}`)
    // Below its minimum ISR, a partition is backed up to its log end. A later leader may have replaced that tail.
    const { committedOffset = Number.POSITIVE_INFINITY } = this.#restoredCut?.partition(ledger) ?? {}
    const idAt = new Map(ledger.committed().map(({ offset, id }) => [offset, id]))
    const committed = records.filter(({ offset, id }) => offset < committedOffset || idAt.get(offset) === id)
    return committed.map(record => ledger.checkRecord(record, 'the restored cluster'))
  }
}

/** Whether `entry` is served, or its absence is explained by deletion or compaction. */
function isAccountedFor(ledger: PartitionLedger, served: readonly Entry[], entry: Entry): boolean {
  if (served.includes(entry) || entry.offset < ledger.deletableBefore) return true
  if (!ledger.isCompacted) return false
  const latest = served.findLast(({ key }) => key === entry.key)
  if (latest !== undefined) return latest.offset > entry.offset
  return [entry, ...ledger.replacementsOf(entry)].some(({ value }) => value === null)
}
