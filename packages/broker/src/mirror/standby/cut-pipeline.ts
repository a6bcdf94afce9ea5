// Takes the cuts of one standby on the active controller, and stores the newest cut that is copied completely.
import { WireSource } from '@streambus/backup/source'
import { AssertionError, assert, mark } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import type { ClusterClient } from '@streambus/wire-client'
import { apiError } from '../../controller/command-queue.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { MirrorLink } from '../../rpc/mirror/link-shapes.ts'
import type { MirrorProblem } from '../../rpc/mirror/status-shapes.ts'
import { command } from '../blockers.ts'
import { changeMetadata, type MirrorContext, topicsOf } from '../context.ts'
import type { Copier } from '../copy/copier.ts'
import { withTrims } from '../copy/log-starts.ts'
import type { Groups } from '../groups/groups.ts'
import { errorText } from '../link/copy-result.ts'
import type { Links } from '../link/links.ts'
import { indexProgress } from '../promotion/checks.ts'
import { isEndingByForce } from '../promotion/transitions.ts'
import { cutRecords, findBlocker } from './cut-rules.ts'
import { backfillingTopics, Prerequisites } from './prerequisites.ts'
import { readSourceCut, type SourceCut } from './source-cut.ts'

const CUT_INTERVAL_MS = 1_000
/**
 * A cut *holds* (delays) the source's transaction commits. The pause after it is at least this multiple of the hold, so
 * holds take at most 10 % of the time: a hold of 200 ms is followed by a pause of 1.8 s.
 */
const PAUSE_PER_HOLD = 9
/**
 * Large cuts are taken less often, because every broker fsyncs and applies their metadata records. After a cut of 500
 * kB, the next one is taken 2 s later at the earliest.
 */
const METADATA_BYTES_PER_MS = 250
const THROTTLE_MS_MAX = 10_000
const PENDING_CUTS_MAX = 8
/** The time without a stored cut after which the reason is reported. */
const STALL_MS = 60_000

export interface StandbyParts {
  readonly copier: Copier
  readonly links: Links
  readonly groups: Groups
}

export class CutPipeline {
  readonly #context: MirrorContext
  readonly #parts: StandbyParts
  readonly #prerequisites: Prerequisites
  readonly #sources = new WeakMap<ClusterClient, WireSource>()
  /** The cuts that are not copied completely yet, oldest first. */
  #pending: readonly SourceCut[] = []
  /** Infinity during an attempt. */
  #nextCutMs = 0
  #throttledUntilMs = 0
  #isStoring = false
  #isStopped = false
  #storedCutMs: number | null = null
  #lastProgressMs: number
  #stallReason: string | null = null

  constructor(context: MirrorContext, parts: StandbyParts) {
    this.#context = context
    this.#parts = parts
    this.#prerequisites = new Prerequisites(parts.links)
    this.#lastProgressMs = context.clock.monotonicMs()
  }

  get cutAgeMs(): number | null {
    return this.#storedCutMs === null ? null : this.#context.clock.monotonicMs() - this.#storedCutMs
  }

  problems({ name }: MirrorLink): readonly MirrorProblem[] {
    const { problems } = this.#prerequisites
    if (this.#context.clock.monotonicMs() - this.#lastProgressMs < STALL_MS) return problems
    const reason = this.#stallReason ?? 'the source does not respond'
    const message =
      `the standby stores no new cut, so a forced failover would lose recent records: ${reason}; ` +
      `${command('cluster status')} shows offline partitions in either cluster, and ` +
      `${command(`mirror alter ${name} --dry-run`)} lists missing ACLs`
    return [...problems, { kind: 'cut-stalled', subject: '', message }]
  }

  tick(link: MirrorLink): void {
    const nowMs = this.#context.clock.monotonicMs()
    if (link.isPaused) this.#lastProgressMs = nowMs
    else if (nowMs >= Math.max(this.#nextCutMs, this.#throttledUntilMs)) void this.#take(link)
    else void this.#store(link)
  }

  stop(): void {
    this.#isStopped = true
  }

  async #take(link: MirrorLink): Promise<void> {
    const { clock, image, prng } = this.#context
    const { copier, groups } = this.#parts
    assert(this.#nextCutMs !== Infinity, 'a standby takes one cut at a time')
    this.#nextCutMs = Infinity
    let heldMs = 0
    let intervalMs = CUT_INTERVAL_MS * (1 + this.#pending.length)
    try {
      const topics = topicsOf(image, link.name)
      const mirroring = topics.filter(({ mirror }) => mirror.state === 'mirroring')
      const backfilling = await backfillingTopics(mirroring, () => copier.progress(link.name))
      const earlierCuts = [...topics, ...this.#pending.flatMap(each => each.topics)].map(each => each.cut)
      const queues = await groups.stageQueues(
        link,
        earlierCuts.flatMap(each => each?.queues ?? [])
      )
      const cut = await readSourceCut({
        clock,
        source: this.#sourceOf(link),
        topics: mirroring.filter(({ name }) => !backfilling.has(name)),
        withSchemas: link.schemaRegistry !== 'none',
        queues,
        readGroups: () => groups.readSource(link),
        onHeld: ms => void (heldMs = ms)
      })
      if (this.#isStopped) return
      await this.#prerequisites.require(link, topics, cut, backfilling)
      // In a full list, the new cut replaces the newest. If it replaced the oldest, a lagging copy might never reach
      // one.
      this.#pending = [...this.#pending.slice(0, PENDING_CUTS_MAX - 1), cut]
      void this.#store(link)
    } catch (error) {
      this.#stallReason = errorText(error)
      // Two standbys of one source reject each other's holds, so they must not retry in step.
      intervalMs = prng.u32() % CUT_INTERVAL_MS
    }
    this.#nextCutMs = clock.monotonicMs() + Math.max(intervalMs, heldMs * PAUSE_PER_HOLD)
  }

  #sourceOf(link: MirrorLink): WireSource {
    const client = this.#context.source(link)
    const source = this.#sources.get(client) ?? new WireSource(client, { isPeriodic: true })
    this.#sources.set(client, source)
    return source
  }

  async #store(link: MirrorLink): Promise<void> {
    if (this.#isStoring || this.#isStopped || this.#pending.length === 0) return
    this.#isStoring = true
    try {
      const cut = await this.#newestCopiedCut(link)
      // Store the cut like a transaction commit, which a backup delays or waits for. The backup then never has the cut
      // without its group offsets.
      if (cut !== undefined) await this.#context.coordinators.transactions.hold.run('', () => this.#commit(link, cut))
    } catch (error) {
      if (error instanceof AssertionError) throw error
      this.#stallReason = errorText(error)
    } finally {
      this.#isStoring = false
    }
  }

  /** Writes the cut to the metadata, and its group offsets to their coordinators. */
  async #commit(link: MirrorLink, cut: SourceCut): Promise<void> {
    const { image, clock, isActiveController } = this.#context
    const { groups } = this.#parts
    assert(cut.atMs >= (this.#storedCutMs ?? cut.atMs), 'cuts are stored in the order in which they were taken')
    let records: MetadataRecord[] = []
    const { errorCode, errorMessage } = await changeMetadata(this.#context, () => {
      // A former controller must not overwrite its successor's cut.
      if (this.#isStopped || !isActiveController())
        return apiError('NOT_CONTROLLER', 'the active controller has changed')
      // A topic that is discovered during a failover must not get a later cut than the others.
      if (!isEndingByForce(image, link.name)) records = withTrims(this.#context, cutRecords(image, cut.topics))
      return records
    })
    // After a timeout the cut may be stored all the same, so no older cut may follow it.
    this.#pending = this.#pending.filter(({ atMs }) => atMs > cut.atMs)
    if (errorCode !== 0) throw new Error(`the metadata cannot be changed: ${errorMessage}`)
    this.#storedCutMs = cut.atMs
    this.#lastProgressMs = clock.monotonicMs()
    this.#stallReason = null
    this.#throttledUntilMs =
      cut.atMs + Math.min(JSON.stringify(records).length / METADATA_BYTES_PER_MS, THROTTLE_MS_MAX)
    // An offline coordinator must not delay the next cut. It imports the offsets by itself when it returns.
    if (records.some(hasGroupState)) await waitAtMost(clock, CUT_INTERVAL_MS, groups.importCut(link))
  }

  async #newestCopiedCut(link: MirrorLink): Promise<SourceCut | undefined> {
    const { image, clock } = this.#context
    const { copier } = this.#parts
    const requestedMs = clock.monotonicMs()
    const progressOf = indexProgress(await copier.progress(link.name))
    for (const cut of this.#pending.toReversed()) {
      const blocker = findBlocker(image, cut.topics, progressOf, requestedMs - cut.atMs)
      if (blocker === null) return cut
      this.#stallReason = blocker.reason
      if (!blocker.isPermanent) continue
      mark('a cut is discarded because the source has changed its records')
      this.#pending = this.#pending.filter(each => each !== cut)
    }
    return undefined
  }
}

function hasGroupState(record: MetadataRecord): boolean {
  return record.type === 'mirror-cut' && (record.cut?.groups.length ?? 0) + (record.cut?.queues?.length ?? 0) > 0
}
