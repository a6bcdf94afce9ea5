// Keeps the ledgers of this broker's groups current: gathers the evidence for their commits, notes the deletion of
// their topics, and saves them.
import type { Clock } from '@streambus/base'
import type { PendingCommit } from '../../coordinator/group/fates/consumer-fates.ts'
import type { Ledger, LedgerHead } from '../../coordinator/group/fates/ledger.ts'
import type { LedgerEdit } from '../../coordinator/group/fates/ledger-edit.ts'
import {
  type Case,
  type CountedVerdict,
  settle,
  type Verdict,
  verdictsOf
} from '../../coordinator/group/fates/settle.ts'
import type { GroupShard } from '../../coordinator/group/group-shard.ts'
import type { Groups } from '../../coordinator/group/groups.ts'
import { nothing } from '../../coordinator/runtime/shard.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { Evidence, EvidenceQuery, LogEvidence } from '../../partition-access/backlog/evidence.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { ClusterEvidence } from './cluster-evidence.ts'
import { type Consumer, type ConsumerSources, Consumers } from './consumers.ts'

/** The interval of `tick`. */
export const FATE_TICK_MS = 1_000
/** Ledgers without new ranges are saved at every fifth tick, one batch per shard. */
const SAVE_TICKS = 5
/** The ledgers per tick, and the commits of one ledger in a row. */
const LEDGERS_MAX = 1_000
const STEPS_MAX = 20
/** Stands for the log of a deleted topic that no broker remembers. */
const NO_LOG: LogEvidence = {
  startOffset: 0,
  endOffset: -1,
  leaderEpoch: -1,
  epochEndOffset: Number.POSITIVE_INFINITY,
  hasGaps: false,
  removals: []
}

export interface FateTrackerOptions extends ConsumerSources {
  readonly clock: Clock
  readonly image: Pick<MetadataImage, 'topicById' | 'retained' | 'wasDeleted' | 'topicsVersion'>
  readonly runtime: () => Groups['runtime']
  readonly evidence: ClusterEvidence
}

export interface ShardLedger {
  readonly shard: GroupShard
  readonly ledger: Ledger
}

/** The next step of one ledger: its first pending commit, or a check of its log. */
interface Step extends ShardLedger, Consumer {
  readonly head: LedgerHead
  readonly commit: PendingCommit | null
}

export class FateTracker {
  readonly #options: FateTrackerOptions
  /** The running `settle` call of each ledger. */
  readonly #settling = new WeakMap<Ledger, Promise<void>>()
  /** The version of the topics with which each shard's ledgers were last compared. */
  readonly #checkedVersions = new WeakMap<GroupShard, number>()
  #tick: Promise<void> | null = null
  #tickCount = 0

  constructor(options: FateTrackerOptions) {
    this.#options = options
  }

  tick(): void {
    this.#tick ??= this.#run(++this.#tickCount % SAVE_TICKS === 0).finally(() => (this.#tick = null))
  }

  /** Settles and saves what is pending, before a graceful shutdown loses this broker's evidence. */
  async flush(): Promise<void> {
    await this.#tick
    await this.#run(true)
  }

  /** Brings the ledgers up to date, as far as their partitions' leaders respond. */
  async settle(items: readonly ShardLedger[]): Promise<void> {
    for (let busy = this.#busy(items); busy.length > 0; busy = this.#busy(items)) await Promise.all(busy)
    const done = this.#settleAll(items).finally(() => {
      for (const { ledger } of items) this.#settling.delete(ledger)
    })
    for (const { ledger } of items) this.#settling.set(ledger, done)
    await done
  }

  #busy(items: readonly ShardLedger[]): Promise<void>[] {
    return items.flatMap(({ ledger }) => this.#settling.get(ledger) ?? [])
  }

  async #run(isSaving: boolean): Promise<void> {
    const { runtime } = this.#options
    const shards = [...runtime().shards()]
    for (const shard of shards) this.#findChangedTopics(shard)
    const waiting = shards.filter(({ consumerFates }) => consumerFates.unsettled.size > 0)
    const items = waiting.flatMap(shard => {
      const ledgers = [...shard.consumerFates.unsettled].slice(0, Math.ceil(LEDGERS_MAX / waiting.length))
      return ledgers.map(ledger => ({ shard, ledger }))
    })
    if (items.length > 0) await this.settle(items)
    if (!isSaving || !shards.some(({ ledgers }) => ledgers.hasUnsaved)) return
    await runtime()
      .executeAll(({ ledgers }, nowMs) => ledgers.save(nowMs))
      .catch(ignoreCoordinatorError)
  }

  #findChangedTopics(shard: GroupShard): void {
    const { image } = this.#options
    if (this.#checkedVersions.get(shard) === image.topicsVersion) return
    this.#checkedVersions.set(shard, image.topicsVersion)
    for (const ledger of shard.ledgers.all())
      if (this.#hasTopicChanged(ledger)) shard.consumerFates.unsettled.add(ledger)
  }

  /** Whether the ledger's topic was deleted or undeleted. An unknown topic may be newer than the image. */
  #hasTopicChanged({ id: { topicId }, head }: Ledger): boolean {
    const { image } = this.#options
    const topic = image.topicById(topicId)
    if (topic !== undefined) return head.deletedMs >= 0 || head.topic !== topic.name
    return head.deletedMs < 0 && (image.retained.byId(topicId) !== undefined || image.wasDeleted(topicId))
  }

  async #settleAll(items: readonly ShardLedger[]): Promise<void> {
    let remaining = items
    for (let count = 0; remaining.length > 0 && count < STEPS_MAX; count++) {
      const consumers = new Consumers(this.#options, this.#options.clock.wallMs())
      const steps = remaining.flatMap(item => this.#nextStep(item, consumers) ?? [])
      const results = await this.#takeSteps(steps)
      remaining = steps.filter((step, index) => results[index] === true && this.#needsStep(step))
    }
    for (const item of items) if (this.#needsStep(item)) item.shard.consumerFates.unsettled.add(item.ledger)
  }

  #needsStep({ shard, ledger }: ShardLedger): boolean {
    return ledger.exists && (shard.consumerFates.pendingOf(ledger).length > 0 || this.#hasTopicChanged(ledger))
  }

  #nextStep(item: ShardLedger, consumers: Consumers): Step | null {
    const { shard, ledger } = item
    shard.consumerFates.unsettled.delete(ledger)
    if (!ledger.exists || (!this.#needsStep(item) && (ledger.head.isQueue || !shard.isReader(ledger)))) return null
    const commit = shard.consumerFates.pendingOf(ledger)[0] ?? null
    return { shard, ledger, head: ledger.head, commit, ...consumers.of(shard, ledger, commit) }
  }

  /** Resolves with true for each step that was applied. */
  async #takeSteps(steps: readonly Step[]): Promise<boolean[]> {
    const { clock, image, evidence } = this.#options
    const queries = steps.map(({ ledger, head, commit, client }) => {
      const fromOffset = Math.max(0, Math.min(head.position, commit?.offset ?? head.position))
      return queryOf(ledger, fromOffset, commit?.offset ?? Number.MAX_SAFE_INTEGER, client)
    })
    const results = await evidence.gather(queries, (result, index) => hasReceivedAll(steps[index] as Step, result))
    const nowMs = clock.wallMs()
    const cases = steps.map((step, index): Case | null => {
      const fetches = results[index] as Evidence
      const log = fetches.log ?? (image.topicById(step.ledger.id.topicId) === undefined ? NO_LOG : null)
      return log === null || !isUnchanged(step) ? null : { ...step, fetches, log, nowMs }
    })
    const verdicts = steps.map(({ ledger, head }, index) => {
      const facts = cases[index] ?? null
      return facts === null || head.isQueue ? [] : verdictsOf(ledger, facts)
    })
    const counted = await this.#count(steps, cases, verdicts)
    return Promise.all(steps.map((step, index) => this.#apply(step, cases[index] ?? null, counted[index] ?? [])))
  }

  /** Asks the leaders how many offsets are records, unless they have all been fetched and the log has no gaps. */
  async #count(
    steps: readonly Step[],
    cases: readonly (Case | null)[],
    verdicts: readonly (readonly Verdict[])[]
  ): Promise<CountedVerdict[][]> {
    const uncounted = steps.flatMap(({ ledger: { id } }, index) =>
      (verdicts[index] ?? [])
        .filter(({ range }) => range !== null || cases[index]?.log.hasGaps === true)
        .map(verdict => {
          const [fromOffset, toOffset] = verdict.span
          return { verdict, query: { topicId: id.topicId, partition: id.partition, fromOffset, toOffset } }
        })
    )
    const counts = await this.#options.evidence.count(uncounted.map(({ query }) => query))
    const countOf = new Map(uncounted.map(({ verdict }, index) => [verdict, counts[index]]))
    return verdicts.map(own =>
      own.map(each => ({ ...each, records: countOf.get(each) ?? each.span[1] - each.span[0] }))
    )
  }

  async #apply(step: Step, facts: Case | null, verdicts: readonly CountedVerdict[]): Promise<boolean> {
    const { shard, ledger, head, commit, consumer } = step
    const { consumerFates, ledgers } = shard
    if (facts === null) return false
    let isApplied = false
    const written = this.#options.runtime().execute(ledger.id.groupId, (current, nowMs) => {
      // Without a commit, the verdicts assume that the group has not committed since the evidence was gathered.
      const isOvertaken = commit === null && consumerFates.pendingOf(ledger).length > 0
      if (current !== shard || !isUnchanged(step) || isOvertaken) return nothing()
      const isTopicChange = commit === null && this.#hasTopicChanged(ledger)
      const change = (edit: LedgerEdit): void => {
        if (!head.isQueue && (commit !== null || facts.log !== NO_LOG)) settle(ledger, edit, facts, verdicts)
        if (isTopicChange) this.#noteTopicChange(step, edit, facts.log, nowMs)
      }
      // Without a saved first commit, the next coordinator could not count the records before the group's offset.
      const isFirstCommit = commit !== null && head.committedOffset < 0
      const records = ledgers.edit(ledger, nowMs, change, isTopicChange || isFirstCommit)
      // A commit stays pending if its records cannot be appended.
      const appended = (): void => {
        isApplied = true
        if (commit !== null) consumerFates.settled(ledger, commit)
        if (commit !== null && consumer?.kind === 'standalone' && facts.fetches.latest !== null)
          consumerFates.standalone.set(ledger, consumer)
      }
      return { records, response: undefined, appended }
    })
    await written.catch(ignoreCoordinatorError)
    return isApplied
  }

  #noteTopicChange({ shard, ledger }: Step, edit: LedgerEdit, log: LogEvidence, nowMs: number): void {
    const { image } = this.#options
    const { topicId } = ledger.id
    const topic = image.topicById(topicId)
    if (topic !== undefined) return edit.set({ topic: topic.name, deletedMs: -1, endOffset: -1 })
    const deletedMs = Math.floor(image.retained.byId(topicId)?.deletedMs ?? nowMs)
    // The end offset is kept only if the ledger is current. If not, the group may have committed more than it shows.
    const isCurrent = edit.head.isQueue || shard.consumerFates.current.has(ledger)
    edit.set({ deletedMs, endOffset: isCurrent ? log.endOffset : -1 })
  }
}

/** The query for the evidence about some offsets of a ledger. */
export function queryOf(
  { id, head }: Ledger,
  fromOffset: number,
  toOffset: number,
  consumer: Consumer['client']
): EvidenceQuery {
  const { groupId: group, topicId, partition } = id
  return { group, topicId, partition, fromOffset, toOffset, leaderEpoch: head.leaderEpoch, consumer }
}

/** Whether the step's ledger is still at the position for which the evidence was gathered. */
function isUnchanged({ shard, ledger, head }: Step): boolean {
  if (shard.ledgers.get(ledger.id) !== ledger || ledger.head.generation !== head.generation) return false
  return head.isQueue || ledger.head.position === head.position
}

/** Whether the leader alone shows that the committer has received all records up to its commit. */
function hasReceivedAll({ head: { position }, commit }: Step, { received }: Evidence): boolean {
  if (commit === null || position < 0) return false
  return received.some(([fromOffset, toOffset]) => fromOffset <= position && commit.offset <= toOffset)
}

/** The next coordinator, or the next tick, repeats the work. */
function ignoreCoordinatorError(error: unknown): void {
  if (!(error instanceof CoordinatorError)) throw error
}
