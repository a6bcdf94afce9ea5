// Fetches partitions from all their leaders in parallel, and appends the batches to each partition's backup file.
import type { Clock, Disk } from '@streambus/base'
import { groupByLeader, nameOf, RetriableCutError } from '../cut/protocol.ts'
import type { OnBytes } from '../host.ts'
import { PartitionCopy } from './partition-copy.ts'
import type { BackupSource, FetchResult, SourcePartition } from './source.ts'

const PARTITIONS_PER_FETCH = 500
/** How often one attempt restarts the copy of a partition that compaction or retention keeps invalidating. */
const PASSES_MAX = 3

export interface CopierOptions {
  readonly source: BackupSource
  readonly disk: Disk
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The directory of the partition files. It must exist. */
  readonly directory: string
  readonly onBytes: OnBytes
}

/** A partition that is to be copied up to `endOffset`. */
export interface CopyTarget {
  readonly partition: SourcePartition
  readonly copy: PartitionCopy
  endOffset: number
  passes: number
}

/** Files are named by topic id, because a topic name may be too long for a suffix, or differ only in case. */
export function fileNameOf(topicId: string, index: number): string {
  return `${Buffer.from(topicId, 'base64url').toString('hex')}-${index}.batches`
}

export class Copier {
  readonly #options: CopierOptions
  readonly #copies = new Map<string, PartitionCopy>()
  /** When the first batch of each copy was requested. */
  readonly #firstFetchMs = new WeakMap<PartitionCopy, number>()
  /** The leader epoch in which each copy was last known to be a prefix of the log. */
  readonly #checkedEpochs = new WeakMap<PartitionCopy, number>()
  /** The end offsets that the first `catchUp` call read. */
  #initialEndOffsets: ReadonlyMap<PartitionCopy, number> | null = null

  constructor(options: CopierOptions) {
    this.#options = options
  }

  /** The number of offsets left to copy up to the initial end offsets; Infinity before the first `catchUp`. */
  get backlog(): number {
    if (this.#initialEndOffsets === null) return Infinity
    return [...this.#initialEndOffsets].reduce((sum, [copy, end]) => sum + Math.max(0, end - copy.nextOffset), 0)
  }

  /** Requests the high watermarks, as the offsets to copy up to. Discards copies that no longer match the log. */
  async targets(partitions: readonly SourcePartition[]): Promise<CopyTarget[]> {
    const targets = await mapConcurrently([...groupByLeader(partitions)], async ([leaderId, leaderPartitions]) => {
      const bounds = await this.#options.source.bounds(leaderId, leaderPartitions)
      return bounds.map(({ highWatermark, ...log }, index): CopyTarget => {
        const partition = leaderPartitions[index] as SourcePartition
        const logStartOffset = partition.topic.isExcluded ? highWatermark : log.logStartOffset
        const copy = this.#copyOf(partition)
        const isOutOfRange = copy.nextOffset <= logStartOffset || copy.nextOffset > highWatermark
        if (isOutOfRange || logStartOffset < copy.startOffset) copy.restartAt(logStartOffset)
        copy.startOffset = logStartOffset
        return { partition, copy, endOffset: highWatermark, passes: 1 }
      })
    })
    return targets.flat()
  }

  /**
   * Copies each partition at least to its current high watermark. If compaction has removed records, continues to the
   * latest high watermark, so that the copy has the newer records with the same keys.
   */
  async catchUp(partitions: readonly SourcePartition[]): Promise<CopyTarget[]> {
    const targets = await this.targets(partitions)
    this.#initialEndOffsets ??= new Map(targets.map(({ copy, endOffset }) => [copy, endOffset]))
    await this.#copy(targets, false)
    return targets
  }

  /** Copies exactly up to the targets. Rejects with RetriableCutError if compaction or retention interferes. */
  finish(targets: readonly CopyTarget[]): Promise<void> {
    return this.#copy(targets, true)
  }

  /** Removes the copies of partitions that are not in `targets`, because their topics were deleted. */
  keepOnly(targets: readonly CopyTarget[]): void {
    const neededCopies = new Set(targets.map(({ copy }) => copy))
    for (const copy of this.#copies.values()) if (!neededCopies.has(copy)) copy.restartAt(0)
  }

  async #copy(targets: readonly CopyTarget[], hasFixedEnd: boolean): Promise<void> {
    const { source, clock } = this.#options
    const byLeader = Map.groupBy(targets, ({ partition }) => partition.leaderId)
    await mapConcurrently([...byLeader], async ([leaderId, leaderPartitions], hasFailed) => {
      for (
        let remainingTargets = leaderPartitions.filter(each => this.#isBehind(each));
        remainingTargets.length > 0 && !hasFailed();
      ) {
        const fetchTargets = remainingTargets.slice(0, PARTITIONS_PER_FETCH)
        for (const { copy } of fetchTargets) if (copy.bytes === 0) this.#firstFetchMs.set(copy, clock.monotonicMs())
        const results = await source.fetch(
          leaderId,
          fetchTargets.map(({ partition, copy }) => ({ partition, offset: copy.nextOffset, lastEpoch: copy.lastEpoch }))
        )
        const progressFlags = results.map((result, index) =>
          this.#applyFetch(fetchTargets[index] as CopyTarget, result, hasFixedEnd)
        )
        const laggingTargets = fetchTargets.filter(each => this.#isBehind(each))
        if (laggingTargets.length === fetchTargets.length && !progressFlags.includes(true))
          throw new RetriableCutError(
            `broker ${leaderId} sends no records of ${nameOf((fetchTargets[0] as CopyTarget).partition)}`
          )
        remainingTargets = [...laggingTargets, ...remainingTargets.slice(fetchTargets.length)]
      }
    })
  }

  #isBehind({ partition, copy, endOffset }: CopyTarget): boolean {
    if (copy.nextOffset < endOffset || copy.mayLackTombstones) return true
    return copy.bytes > 0 && this.#checkedEpochs.get(copy) !== partition.leaderEpoch
  }

  /** Applies one partition's fetch result. Returns whether the copy has changed. */
  #applyFetch(
    target: CopyTarget,
    { batches, logStartOffset, highWatermark }: FetchResult,
    hasFixedEnd: boolean
  ): boolean {
    const { partition, copy } = target
    const { clock, onBytes } = this.#options
    const name = nameOf(partition)
    if (batches === null) {
      copy.restartAt(logStartOffset)
      if (hasFixedEnd || ++target.passes > PASSES_MAX)
        throw new RetriableCutError(`${name} is truncated faster than it is copied`)
      return true
    }
    this.#checkedEpochs.set(copy, partition.leaderEpoch)
    const { isCompacted, deleteRetentionMs } = partition.topic
    const exceedsDeleteRetention =
      isCompacted && clock.monotonicMs() - (this.#firstFetchMs.get(copy) ?? 0) >= deleteRetentionMs
    const { bytes, hasGap } = copy.append(batches, {
      exceedsDeleteRetention,
      untilOffset: hasFixedEnd ? target.endOffset : Infinity
    })
    onBytes(bytes)
    if (hasGap && hasFixedEnd) throw new RetriableCutError(`${name} was compacted before it was copied`)
    if (hasGap) target.endOffset = Math.max(target.endOffset, highWatermark)
    if (!copy.mayLackTombstones || copy.nextOffset < target.endOffset) return bytes > 0
    copy.restartAt(logStartOffset)
    if (!hasFixedEnd && ++target.passes <= PASSES_MAX) return true
    throw new RetriableCutError(`${name} may lose tombstones while it is copied: raise its delete.retention.ms`)
  }

  #copyOf(partition: SourcePartition): PartitionCopy {
    const { disk, directory } = this.#options
    const path = `${directory}/${fileNameOf(partition.topic.topicId, partition.index)}`
    const copy = this.#copies.get(path) ?? new PartitionCopy(disk, path, nameOf(partition))
    this.#copies.set(path, copy)
    return copy
  }
}

/** Like Promise.all, but nothing is still running when it rejects. `hasFailed` lets long work end early. */
export async function mapConcurrently<T, R>(
  items: readonly T[],
  run: (item: T, hasFailed: () => boolean) => Promise<R>
): Promise<R[]> {
  const errors: unknown[] = []
  const results = await Promise.all(
    items.map(item => run(item, () => errors.length > 0).catch((error: unknown) => void errors.push(error)))
  )
  if (errors.length > 0) throw errors.find(error => !(error instanceof RetriableCutError)) ?? errors[0]
  return results as R[]
}
