// A copy that has skipped offsets must delete its earlier records before it becomes writable. Otherwise a key returns
// whose tombstone was skipped. The checks use topics without compaction, in which any missing record shows the fault.
import { isControl, readRecords } from '@streambus/protocol/records'
import type { PartitionLedger } from '../../../../../faults/safety/ledger.ts'
import { labelOf } from '../../../../../faults/safety/session.ts'
import type { TopicImage } from '../../../../broker-parts.ts'
import { holds } from '../../../../kit/violation.ts'
import { replicaOn } from '../../../partition-script.ts'
import type { SimCluster } from '../../../sim-cluster.ts'
import { afterMetadataChange, type Model } from '../model.ts'
import { batchesOf } from './logs.ts'

/** Checks each topic at the moment of its promotion, after which any in-sync replica may become its leader. */
export function watchPromotions(model: Model, cluster: SimCluster): void {
  let promotingIds: string[] = []
  afterMetadataChange(cluster, () => {
    const topics = [...cluster.image.topics()]
    const promoted = topics.filter(({ id, mirror }) => mirror?.state === 'promoted' && promotingIds.includes(id))
    promotingIds = topics.filter(({ mirror }) => mirror?.state === 'promoting').map(({ id }) => id)
    const problem = staleRecordProblem(model, cluster, promoted)
    holds(problem === null, 'STALE_RECORDS', () => `at its promotion, ${problem}`)
  })
}

/** Describes an in-sync replica of `copies` that has a record and lacks a later one, or returns null. */
export function staleRecordProblem(model: Model, cluster: SimCluster, copies: Iterable<TopicImage>): string | null {
  for (const copy of copies) {
    const { ledgers = [] } = model.topics.find(({ name, kind }) => name === copy.name && kind === 'plain') ?? {}
    for (const ledger of ledgers)
      for (const id of copy.partitions[ledger.index]?.isr ?? []) {
        const offset = skippedOffset(cluster, copy, ledger, id)
        if (offset !== undefined) return `${labelOf(ledger)} on broker ${id} has records before the skipped ${offset}`
      }
  }
  return null
}

function skippedOffset(cluster: SimCluster, copy: TopicImage, ledger: PartitionLedger, id: number): number | undefined {
  const replica = replicaOn(cluster, ledger, id)
  if (replica?.topicId !== copy.id) return undefined
  const { logStartOffset, logEndOffset } = replica.log
  const startOffset = Math.max(logStartOffset, cluster.image.remote.logOf(copy.id, ledger.index)?.startOffset ?? 0)
  const endOffsets = (copy.cut ?? copy.mirror?.promotion)?.endOffsets
  const endOffset = Math.min(logEndOffset, endOffsets ? (endOffsets[ledger.index] ?? 0) : Infinity)
  const offsets = (batchesOf(replica) ?? [])
    .flatMap(batch => (isControl(batch, 0) ? [] : readRecords(batch).map(({ offset }) => offset)))
    .filter(offset => offset >= startOffset)
  return ledger
    .committed()
    .find(({ offset }) => offset > (offsets[0] ?? endOffset) && offset < endOffset && !offsets.includes(offset))?.offset
}
