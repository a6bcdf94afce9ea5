// Derives the model of the new primary cluster after a forced promotion, which may lose the end of each log.
import type { Entry, PartitionLedger, Transaction } from '../../../../faults/safety/ledger.ts'
import { labelOf } from '../../../../faults/safety/session.ts'
import { holds } from '../../../kit/violation.ts'
import { replicaOn } from '../../partition-script.ts'
import { addLedger, type Commit, type Model, type TopicModel } from './model.ts'

/** A partition of the old primary, and the offset at which the failover ended it. */
export interface LostTail {
  readonly ledger: PartitionLedger
  readonly fromOffset: number
}

/**
 * Replaces the model's topics and groups with copies, and leaves the originals to describe the old primary.
 * A transaction's result becomes unknown, unless the mirror has served part of it or lacks part of it. With a standby,
 * all its records and its offset commit share one result, so a reader that finds only some of them fails the seed.
 * That excludes a topic that may have failed, because it returns to an older cut.
 */
export function failOver(model: Model): LostTail[] {
  const { secondary, served } = model
  const isStandby = model.has('standby')
  const copies = new Map<object, Transaction>()
  const copyOf = (item: Entry | Commit, isLost: boolean, where: string, isInCut = isStandby): Transaction | null => {
    holds(!isLost || !served.has(item), 'READ_LOST', () => `${where} was served, and the failover has lost it`)
    // Without a cut, a lost record may have made compaction remove an earlier one. An unknown result allows that.
    if (item.transaction === null) return isLost ? { outcome: isStandby ? 'aborted' : 'committing' } : null
    if (['open', 'aborted'].includes(item.transaction.outcome)) return { outcome: 'aborted' }
    const scope = isInCut ? item.transaction : item
    const copy = copies.get(scope) ?? { outcome: 'committing' }
    copies.set(scope, copy)
    const outcome = served.has(item)
      ? 'committed'
      : isLost && (isStandby || !('key' in item))
        ? 'aborted'
        : copy.outcome
    holds([outcome, 'committing'].includes(copy.outcome), 'TORN', () => `the transaction of ${where} is partly lost`)
    copy.outcome = outcome
    return copy
  }
  const tails: LostTail[] = []
  model.topics = model.topics.flatMap(old => {
    const image = secondary.image.topicByName(old.name)
    // An earlier divergence must not fail the reverse mirror.
    const causes = new Set([...old.causes].filter(cause => cause === 'tombstones'))
    const topic: TopicModel = { ...old, id: image?.id ?? '', ledgers: [], causes }
    // Either cluster may have lost records of this topic, or the copy may be that of a deleted topic.
    const isUnknown = old.kind === 'unstable' && (old.causes.size > 0 || model.has('unclean-copy'))
    for (const ledger of old.ledgers) {
      const fromOffset = image?.mirror?.promotion?.endOffsets[ledger.index] ?? 0
      if (image !== undefined) tails.push({ ledger, fromOffset })
      const next = addLedger(topic)
      ledger.isUnchecked ||= isUnknown
      next.isUnchecked = ledger.isUnchecked
      next.deletableBefore = Math.min(ledger.deletableBefore, fromOffset)
      for (const entry of ledger.isUnchecked ? [] : ledger.entries()) {
        const isLost = entry.offset >= fromOffset
        const transaction = copyOf(
          entry,
          isLost,
          `offset ${entry.offset} of ${labelOf(ledger)}`,
          isStandby && old.causes.size === 0
        )
        next.add({ ...entry, transaction, offset: isLost ? -1 : entry.offset })
      }
    }
    topic.ledgers.splice(image?.partitions.length ?? 0)
    return image === undefined ? [] : [topic]
  })
  const inputEnd = tails[0]?.fromOffset ?? 0
  // A group that has moved keeps its commits.
  model.groups = model.groups.map(({ id, commits, home }) => ({
    id,
    home: secondary,
    commits:
      home === secondary
        ? commits
        : commits.map(commit => ({
            offset: commit.offset,
            transaction: copyOf(
              commit,
              commit.offset > inputEnd,
              `offset ${commit.offset} of group ${id}`
            ) as Transaction
          }))
  }))
  model.mayHaveStaleKeys = !isStandby
  return tails
}

/** The healed new primary's records must survive every later switch, even if the old one has deleted them. */
export async function requireRetainedRecords({ primary, topics }: Model): Promise<void> {
  for (const ledger of topics.flatMap(({ ledgers }) => ledgers)) {
    if (ledger.deletableBefore === 0) continue
    // A log may begin with offsets that the copy has skipped.
    const [first] = (await primary.read(ledger)).records
    const starts = primary.ids.map(id => replicaOn(primary, ledger, id)?.clientLogStart ?? 0)
    ledger.deletableBefore = Math.min(ledger.deletableBefore, Math.max(first?.offset ?? Infinity, ...starts))
  }
}
