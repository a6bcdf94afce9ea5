// Copies a running cluster up to consistent end offsets (see cut/protocol.ts), and retries while it makes progress.
import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import { TRANSACTIONS_TOPIC } from '@streambus/protocol'
import { DEFAULT_RETRY, pauseMs } from '@streambus/wire-client'
import { type CutRequests, RetriableCutError, requireLoaded, takeCut } from '../cut/protocol.ts'
import { Copier, type CopierOptions, type CopyTarget, mapConcurrently } from './copier.ts'
import { type ClusterMetadata, requireStoredCut, type SourcePartition } from './source.ts'

/** A failed attempt that copied data and ran longer than this counts as progress. */
const LONG_ATTEMPT_MS = 60_000
/** How many long attempts extend the timeout. Producers could otherwise keep a failing backup running forever. */
const LONG_ATTEMPTS_MAX = 5

export interface CutOptions extends CopierOptions {
  readonly clock: Clock
  /** For how long attempts may fail without progress. */
  readonly retryTimeoutMs: number
  readonly onRetry: (error: RetriableCutError) => void
}

export interface CopiedCut {
  readonly metadata: ClusterMetadata
  /** The backup contains every record that was acknowledged before this wall-clock time. */
  readonly atMs: number
  /** Every partition but those of `__transaction_state`. Each ends at its copy's `nextOffset`. */
  readonly targets: readonly CopyTarget[]
}

/**
 * Retries until the copy is consistent. Rejects with the last RetriableCutError after `retryTimeoutMs` without
 * progress.
 */
export async function copyCut(options: CutOptions): Promise<CopiedCut> {
  const { clock, retryTimeoutMs, onRetry } = options
  let bytes = 0
  const onBytes = (addedBytes: number): void => {
    bytes += addedBytes
    options.onBytes(addedBytes)
  }
  const copier = new Copier({ ...options, onBytes })
  let lastProgressMs: number | null = null
  let leastBacklog = Infinity
  let longAttempts = 0
  for (let attempt = 0; ; attempt++) {
    const attemptStart = { atMs: clock.monotonicMs(), bytes }
    try {
      return await attemptCut(options, copier)
    } catch (error) {
      if (!(error instanceof RetriableCutError)) throw error
      const nowMs = clock.monotonicMs()
      const { backlog } = copier
      const isLong = nowMs - attemptStart.atMs > LONG_ATTEMPT_MS && bytes > attemptStart.bytes
      if (lastProgressMs === null || backlog < leastBacklog || (isLong && ++longAttempts <= LONG_ATTEMPTS_MAX))
        lastProgressMs = nowMs
      leastBacklog = Math.min(leastBacklog, backlog)
      if (nowMs - lastProgressMs >= retryTimeoutMs) throw error
      onRetry(error)
      await sleep(clock, pauseMs(DEFAULT_RETRY, attempt))
      onBytes(0)
    }
  }
}

async function attemptCut({ source, clock }: CutOptions, copier: Copier): Promise<CopiedCut> {
  // Catch up twice, so that little is left to read while transaction commits are delayed.
  await copier.catchUp(copiedPartitionsOf(await source.metadata(false)))
  const initialMetadata = await source.metadata(false)
  await copier.catchUp(copiedPartitionsOf(initialMetadata))
  const atMs = clock.wallMs()
  let uncompactedTargets: readonly CopyTarget[] = []
  const release = async (ids: readonly number[]): Promise<void> =>
    void (await mapConcurrently(ids, id => source.release(id)))
  const requests: CutRequests<SourcePartition, CopyTarget, ClusterMetadata> = {
    label: 'backup',
    standbyBrokerIds: initialMetadata.standbyBrokerIds,
    async hold(coordinators) {
      await mapConcurrently([...coordinators], async ([id, partitions]) =>
        requireLoaded(partitions, await source.hold(id))
      )
    },
    release,
    abandon: ids => release(ids).catch(() => {}),
    async readEnds(partitions, step) {
      if (step !== 'data') return copier.catchUp(partitions)
      uncompactedTargets = await copier.targets(partitions.filter(({ topic }) => !topic.isCompacted))
      // Copy compacted topics now: once transactions commit again, compaction could drop records that the backup needs.
      return [...(await copier.catchUp(partitions.filter(({ topic }) => topic.isCompacted))), ...uncompactedTargets]
    },
    readMetadata: () => source.metadata(true).then(metadata => ({ metadata, partitions: partitionsOf(metadata) })),
    currentTopics: async () => (await source.metadata(false)).topics
  }
  const { metadata, ends: targets } = await takeCut(requests, partitionsOf(initialMetadata))
  for (const { partition, copy, endOffset } of targets) requireStoredCut(partition, copy.startOffset, endOffset)
  await copier.finish(uncompactedTargets)
  copier.keepOnly(targets)
  return { metadata, atMs, targets }
}

/** Omits the offline partitions of excluded topics, which must not prevent a backup. */
function partitionsOf({ topics }: ClusterMetadata): SourcePartition[] {
  return topics
    .flatMap(topic => topic.partitions.map((leader, index) => ({ topic, topicId: topic.topicId, index, ...leader })))
    .filter(({ topic, leaderId }) => leaderId >= 0 || !topic.isExcluded)
}

/** No transaction is open after a restore, so the coordinators' state is not copied. */
function copiedPartitionsOf(metadata: ClusterMetadata): SourcePartition[] {
  return partitionsOf(metadata).filter(({ topic }) => topic.name !== TRANSACTIONS_TOPIC)
}
