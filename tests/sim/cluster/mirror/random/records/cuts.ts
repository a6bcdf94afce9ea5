// Checks every cut at the moment when the standby stores it, because a failover may return to any of them.
import { readBaseOffset, readLastOffset, readRecordCount } from '@streambus/protocol/records'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { labelOf } from '../../../../../faults/safety/session.ts'
import type { TopicImage } from '../../../../broker-parts.ts'
import { holds } from '../../../../kit/violation.ts'
import { committedIn } from '../../../remote/stored-cuts.ts'
import type { Model, TopicModel } from '../model.ts'
import { batchesOf, leaderOf } from './logs.ts'
import { checkSnapshot, EMPTY_PART, type Part } from './snapshot.ts'

const POLL_MS = 100

type TopicCut = NonNullable<TopicImage['cut']>

/** Whether a topic may be older than the others in a cut, because it has failed or is being copied again. */
export function mayLagCut({ id, causes }: TopicModel, copy: TopicImage | undefined): boolean {
  const isCurrent = copy?.mirror?.state === 'mirroring' && copy.mirror.sourceTopicId === id
  return causes.size > 0 && !(isCurrent && copy.cut?.endOffsets.length !== 0)
}

export class CutWatcher {
  readonly #model: Model
  /** The highest log start of any cut. A new leader of the source may report a lower one. */
  readonly #startOffsets = new Map<PartitionLedger, number>()
  /** The last checked cut of each topic, as JSON, by the id of the copy. */
  readonly #checkedCuts = new Map<string, string>()
  #checkedIndex = -1
  #nextPollMs = 0
  #hasSwapped = false

  constructor(model: Model) {
    this.#model = model
  }

  afterEvent(): void {
    const { secondary, sim, topics, isMirroring } = this.#model
    this.#hasSwapped ||= secondary !== sim.target
    if (!isMirroring) return
    if (secondary.metadataIndex === this.#checkedIndex) return this.#checkLogStarts()
    this.#checkedIndex = secondary.metadataIndex
    const copies = topics.flatMap(({ name }) => secondary.image.topicByName(name) ?? [])
    // The unstable topic may be promoted early, and the cuts of the others then continue.
    const unstableName = topics.find(({ kind }) => kind === 'unstable')?.name
    const others = copies.filter(({ name }) => name !== unstableName)
    if (others.some(({ mirror }) => mirror?.promotion !== null)) return this.#checkFailover(others)
    // The initial cut of a new or reversed topic has no start offsets.
    const changed = copies.filter(
      ({ id, cut }) => cut?.startOffsets.length && this.#checkedCuts.get(id) !== JSON.stringify(cut)
    )
    for (const { id, name, cut } of changed) {
      const { endOffsets = [] }: Partial<TopicCut> = JSON.parse(this.#checkedCuts.get(id) ?? '{}')
      const isLater = endOffsets.every((offset, index) => offset <= (cut?.endOffsets[index] ?? 0))
      holds(isLater, 'READ_LOST', () => `the cut of ${name} falls from [${endOffsets.join()}]`)
      this.#checkedCuts.set(id, JSON.stringify(cut))
    }
    if (changed.length > 0) this.#check(changed)
  }

  /** No topic may remain when a forced failover ends, because its later cuts would split transactions. */
  #checkFailover(copies: readonly TopicImage[]): void {
    const late = copies.find(({ mirror }) => mirror?.state === 'mirroring')
    if (late === undefined || !copies.some(({ mirror }) => mirror?.promotion?.isForced)) return
    const isPromoting = [...this.#model.secondary.image.topics()].some(({ mirror }) => mirror?.state === 'promoting')
    holds(isPromoting && !late.cut?.endOffsets.length, 'TORN', () => `the failover leaves ${late.name} with later cuts`)
  }

  /** The records of the stored cut must stay until the next cut, even if the source deletes them. */
  #checkLogStarts(): void {
    const { secondary, topics } = this.#model
    if (this.#hasSwapped || secondary.nowMs < this.#nextPollMs) return
    this.#nextPollMs = secondary.nowMs + POLL_MS
    for (const ledger of topics.flatMap(({ ledgers, causes }) => (causes.size > 0 ? [] : ledgers))) {
      const replica = leaderOf(secondary, ledger)
      if (replica?.readOnlyMirror?.state !== 'mirroring') continue
      const isKept = replica.clientLogStart <= (this.#startOffsets.get(ledger) ?? Infinity)
      holds(isKept, 'LOST', () => `${labelOf(ledger)} starts at ${replica.clientLogStart}, beyond its cut's start`)
    }
  }

  #check(changed: readonly TopicImage[]): void {
    const model = this.#model
    const { image } = model.secondary
    const ranges = changed.map(({ name, cut }) => `${name} ${cut?.startOffsets.join()}..${cut?.endOffsets.join()}`)
    model.count('checked cuts', ranges.join(' '))
    const parts = new Map<PartitionLedger, Part>()
    for (const topic of model.topics) {
      const copy = image.topicByName(topic.name)
      for (const ledger of mayLagCut(topic, copy) ? [] : topic.ledgers) {
        const part = copy?.cut?.endOffsets[ledger.index] ? this.#read(topic, ledger, copy.cut) : EMPTY_PART
        if (part !== null) parts.set(ledger, part)
      }
    }
    const groups = new Map(
      image
        .topicByName(model.topics[0]?.name ?? '')
        ?.cut?.groups.flatMap(({ groupId, offsets }) => offsets.slice(0, 1).map(each => [groupId, each] as const))
    )
    const items = checkSnapshot(model, { name: 'the stored cut', parts, groups, atomicity: 'records and offsets' })
    for (const item of items) model.served.add(item)
  }

  /** Null if the leader cannot be read now. */
  #read({ kind }: TopicModel, ledger: PartitionLedger, cut: TopicCut): Part | null {
    const endOffset = cut.endOffsets[ledger.index] ?? 0
    const cutStart = Math.max(cut.startOffsets[ledger.index] ?? 0, this.#startOffsets.get(ledger) ?? 0)
    this.#startOffsets.set(ledger, cutStart)
    const replica = leaderOf(this.#model.secondary, ledger)
    const all = replica && batchesOf(replica)
    if (!replica || !all) return null
    const { logStartOffset, logEndOffset } = replica.log
    if (kind === 'unstable' && this.#model.has('unclean-copy') && (ledger.isUnchecked || logEndOffset < endOffset))
      return null
    const batches = all.filter(batch => readBaseOffset(batch, 0) < endOffset && readRecordCount(batch, 0) > 0)
    // This also applies after an unclean election, when the ledger no longer knows the records.
    const isAtBoundary = endOffset <= logEndOffset && batches.every(batch => readLastOffset(batch, 0) < endOffset)
    holds(isAtBoundary, 'BROKEN_CUT', () => `no batch of ${labelOf(ledger)} ends at the stored cut, ${endOffset}`)
    // A former primary may have deleted more records than the current one.
    const deletedBefore = this.#hasSwapped ? ledger.deletableBefore : Math.min(cutStart, ledger.deletableBefore)
    const startOffset = Math.max(deletedBefore, replica.remote === null ? 0 : logStartOffset)
    return { records: committedIn(batches).filter(({ offset }) => offset >= logStartOffset), startOffset, endOffset }
  }
}
