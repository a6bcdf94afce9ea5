// Fetches partitions from their leaders into their copies, from all leaders at once.
import path from 'node:path'
import type { Clock, Disk } from '@streambus/base'
import { groupByLeader, nameOf, TryAgain } from '../cut-protocol.ts'
import type { OnBytes } from '../host.ts'
import { PartitionCopy } from './partition-copy.ts'
import type { BackupSource, Fetched, LedPartition } from './source.ts'

const PARTITIONS_PER_FETCH = 500
/** The limit for a partition whose compaction outruns its copy, in one attempt. */
const PASSES_MAX = 3

export interface CopierOptions {
  readonly source: BackupSource
  readonly disk: Disk
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** Exists. */
  readonly directory: string
  readonly onBytes: OnBytes
}

/** A partition that is to be copied up to `endOffset`. */
export interface Target {
  readonly partition: LedPartition
  readonly copy: PartitionCopy
  endOffset: number
  passes: number
}

/** By topic id: a name may be too long for a suffix, or differ from another in case only. */
export function fileNameOf(topicId: string, index: number): string {
  return `${Buffer.from(topicId, 'base64url').toString('hex')}-${index}.batches`
}

export class Copier {
  readonly #options: CopierOptions
  readonly #copies = new Map<string, PartitionCopy>()
  /** When the first batch of each copy was requested. */
  readonly #beganMs = new WeakMap<PartitionCopy, number>()
  /** The leader epoch in which each copy was last known to be a prefix of the log. */
  readonly #checkedEpochs = new WeakMap<PartitionCopy, number>()
  /** The end offsets of the first pass. */
  #firstEnds: ReadonlyMap<PartitionCopy, number> | null = null

  constructor(options: CopierOptions) {
    this.#options = options
  }

  /** How many offsets of the first pass are still to be copied; Infinity before it. New records do not change it. */
  get backlog(): number {
    if (this.#firstEnds === null) return Infinity
    return [...this.#firstEnds].reduce((sum, [copy, end]) => sum + Math.max(0, end - copy.nextOffset), 0)
  }

  /** Where the partitions end now. */
  async targets(partitions: readonly LedPartition[]): Promise<Target[]> {
    const targets = await allOf([...groupByLeader(partitions)], async ([leaderId, led]) => {
      const bounds = await this.#options.source.bounds(leaderId, led)
      return bounds.map(({ logStartOffset, highWatermark }, at): Target => {
        const partition = led[at] as LedPartition
        const copy = this.#copyOf(partition)
        const isUseless = copy.nextOffset <= logStartOffset || copy.nextOffset > highWatermark
        if (isUseless || logStartOffset < copy.startOffset) copy.restartAt(logStartOffset)
        copy.startOffset = logStartOffset
        return { partition, copy, endOffset: highWatermark, passes: 1 }
      })
    })
    return targets.flat()
  }

  /**
   * Copies at least what the partitions have now. Where compaction has removed records it goes on to the high
   * watermark, so that the copy has the records that replaced them.
   */
  async catchUp(partitions: readonly LedPartition[]): Promise<Target[]> {
    const targets = await this.targets(partitions)
    this.#firstEnds ??= new Map(targets.map(({ copy, endOffset }) => [copy, endOffset]))
    await this.#copy(targets, false)
    return targets
  }

  /** Copies exactly up to the targets. Rejects with TryAgain if compaction or retention has come first. */
  finish(targets: readonly Target[]): Promise<void> {
    return this.#copy(targets, true)
  }

  /** Removes the copies of all other partitions: their topics were deleted. */
  keepOnly(targets: readonly Target[]): void {
    const kept = new Set(targets.map(({ copy }) => copy))
    for (const copy of this.#copies.values()) if (!kept.has(copy)) copy.restartAt(0)
  }

  async #copy(targets: readonly Target[], isFixed: boolean): Promise<void> {
    const { source, clock } = this.#options
    const byLeader = Map.groupBy(targets, ({ partition }) => partition.leaderId)
    await allOf([...byLeader], async ([leaderId, led], hasFailed) => {
      for (let left = led.filter(each => this.#isBehind(each)); left.length > 0 && !hasFailed(); ) {
        const asked = left.slice(0, PARTITIONS_PER_FETCH)
        for (const { copy } of asked) if (copy.bytes === 0) this.#beganMs.set(copy, clock.monotonicMs())
        const results = await source.fetch(
          leaderId,
          asked.map(({ partition, copy }) => ({ partition, offset: copy.nextOffset, lastEpoch: copy.lastEpoch }))
        )
        const hasMoved = results.map((fetched, at) => this.#take(asked[at] as Target, fetched, isFixed))
        const behind = asked.filter(each => this.#isBehind(each))
        if (behind.length === asked.length && !hasMoved.includes(true))
          throw new TryAgain(`broker ${leaderId} sends no records of ${nameOf((asked[0] as Target).partition)}`)
        left = [...behind, ...left.slice(asked.length)]
      }
    })
  }

  #isBehind({ partition, copy, endOffset }: Target): boolean {
    if (copy.nextOffset < endOffset || copy.isInDoubt) return true
    return copy.bytes > 0 && this.#checkedEpochs.get(copy) !== partition.leaderEpoch
  }

  /** False: the copy is where it was. */
  #take(target: Target, { batches, logStartOffset, highWatermark }: Fetched, isFixed: boolean): boolean {
    const { partition, copy } = target
    const { clock, onBytes } = this.#options
    const name = nameOf(partition)
    if (batches === null) {
      copy.restartAt(logStartOffset)
      if (isFixed || ++target.passes > PASSES_MAX) throw new TryAgain(`${name} is truncated faster than it is copied`)
      return true
    }
    this.#checkedEpochs.set(copy, partition.leaderEpoch)
    const { isCompacted, deleteRetentionMs } = partition.topic
    const isOld = isCompacted && clock.monotonicMs() - (this.#beganMs.get(copy) ?? 0) >= deleteRetentionMs
    const { bytes, hasGap } = copy.append(batches, { isOld, untilOffset: isFixed ? target.endOffset : Infinity })
    onBytes(bytes)
    if (hasGap && isFixed) throw new TryAgain(`${name} was compacted before it was copied`)
    if (hasGap) target.endOffset = Math.max(target.endOffset, highWatermark)
    if (!copy.isInDoubt || copy.nextOffset < target.endOffset) return bytes > 0
    copy.restartAt(logStartOffset)
    if (!isFixed && ++target.passes <= PASSES_MAX) return true
    throw new TryAgain(`${name} may lose tombstones while it is copied: raise its delete.retention.ms`)
  }

  #copyOf(partition: LedPartition): PartitionCopy {
    const { disk, directory } = this.#options
    const path = `${directory}/${fileNameOf(partition.topic.topicId, partition.index)}`
    const copy = this.#copies.get(path) ?? new PartitionCopy(disk, { path, name: nameOf(partition) })
    this.#copies.set(path, copy)
    return copy
  }
}

/** Like Promise.all, but nothing is still running when it rejects. `hasFailed` lets long work end early. */
export async function allOf<T, R>(
  items: readonly T[],
  run: (item: T, hasFailed: () => boolean) => Promise<R>
): Promise<R[]> {
  const errors: unknown[] = []
  const results = await Promise.all(
    items.map(item => run(item, () => errors.length > 0).catch((error: unknown) => void errors.push(error)))
  )
  if (errors.length > 0) throw errors.find(error => !(error instanceof TryAgain)) ?? errors[0]
  return results as R[]
}
