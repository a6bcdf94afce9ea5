// Copies a running cluster up to a consistent cut. ARCHITECTURE.md, "Backups", says why these steps give one.
import type { Clock } from '@streambus/base'
import { DEFAULT_RETRY, pauseMs, sleep } from '@streambus/wire-client'
import { OFFSETS_TOPIC, SCHEMAS_TOPIC, TRANSACTIONS_TOPIC } from '../topic-names.ts'
import { allOf, Copier, type CopierOptions, type Target } from './copier.ts'
import { type BackupSource, type ClusterMetadata, type LedPartition, nameOf, TryAgain } from './source.ts'

const INTERNAL_TOPICS: readonly string[] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SCHEMAS_TOPIC]
/** An attempt that has copied for so long was probably making progress, whatever ended it. */
const PROGRESS_MS = 60_000
/** The limit on such attempts: producers can keep a backup busy that never gets its cut. */
const LONG_ATTEMPTS_MAX = 5

export interface CutOptions extends CopierOptions {
  readonly clock: Clock
  /** For how long attempts may fail without progress. */
  readonly patienceMs: number
  readonly onRetry: (error: TryAgain) => void
}

export interface Cut {
  readonly metadata: ClusterMetadata
  /** Wall time: everything that was acknowledged before is in the cut. */
  readonly atMs: number
  /** Every partition but those of `__transaction_state`. Each ends at its copy's `nextOffset`. */
  readonly targets: readonly Target[]
}

/** Rejects with the last TryAgain when its patience is over. */
export async function copyCut(options: CutOptions): Promise<Cut> {
  const { clock, patienceMs, onRetry } = options
  let bytes = 0
  const onBytes = (more: number): void => {
    bytes += more
    options.onBytes(more)
  }
  const copier = new Copier({ ...options, onBytes })
  let sinceMs: number | null = null
  let leastBacklog = Infinity
  let longAttempts = 0
  for (let attempt = 0; ; attempt++) {
    const began = { atMs: clock.monotonicMs(), bytes }
    try {
      return await attemptCut(options, copier)
    } catch (error) {
      if (!(error instanceof TryAgain)) throw error
      const nowMs = clock.monotonicMs()
      const { backlog } = copier
      const isLong = nowMs - began.atMs > PROGRESS_MS && bytes > began.bytes
      if (sinceMs === null || backlog < leastBacklog || (isLong && ++longAttempts <= LONG_ATTEMPTS_MAX)) sinceMs = nowMs
      leastBacklog = Math.min(leastBacklog, backlog)
      if (nowMs - sinceMs >= patienceMs) throw error
      onRetry(error)
      await sleep(clock, pauseMs(DEFAULT_RETRY, attempt))
      onBytes(0)
    }
  }
}

async function attemptCut({ source, clock }: CutOptions, copier: Copier): Promise<Cut> {
  // Twice, so that little is left to read while commits are held.
  await copier.catchUp(dataOf(await source.metadata(false)))
  const before = await source.metadata(false)
  await copier.catchUp(dataOf(before))
  const atMs = clock.wallMs()
  const coordinators = partitionsOf(before).filter(({ topic }) => topic.name === TRANSACTIONS_TOPIC)
  const { metadata, read, pending } = await whileHeld(source, coordinators, () => readEnds(source, copier, before))
  const targets = [...read, ...pending]
  const used = [...coordinators, ...targets.map(({ partition }) => partition)]
  requireUnchanged({ before, after: await source.metadata(false), used })
  await copier.finish(pending)
  copier.keepOnly(targets)
  return { metadata, atMs, targets }
}

/** Group offsets refer to records and records to schemas, so each is read before what it refers to. */
async function readEnds(source: BackupSource, copier: Copier, before: ClusterMetadata) {
  const offsets = await copier.catchUp(dataOf(before).filter(({ topic }) => topic.name === OFFSETS_TOPIC))
  const metadata = await source.metadata(true)
  const others = dataOf(metadata).filter(({ topic }) => !INTERNAL_TOPICS.includes(topic.name))
  const pending = await copier.targets(others.filter(({ topic }) => !topic.isCompacted))
  // Read now: afterwards compaction could replace their records with ones beyond the cut.
  const compacted = await copier.catchUp(others.filter(({ topic }) => topic.isCompacted))
  const schemas = await copier.catchUp(dataOf(metadata).filter(({ topic }) => topic.name === SCHEMAS_TOPIC))
  return { metadata, pending, read: [...offsets, ...compacted, ...schemas] }
}

/** Runs `read` while no coordinator writes a commit marker and no commit has only some of its markers. */
async function whileHeld<T>(source: BackupSource, shards: readonly LedPartition[], read: () => Promise<T>): Promise<T> {
  const offline = shards.find(({ leaderId }) => leaderId < 0)
  if (offline !== undefined) throw new TryAgain(`${nameOf(offline)} has no leader`)
  const byLeader = [...Map.groupBy(shards, ({ leaderId }) => leaderId)]
  const release = () => allOf(byLeader, ([leaderId]) => source.release(leaderId))
  let result: T
  try {
    await allOf(byLeader, async ([leaderId, led]) => {
      const held = new Map((await source.hold(leaderId)).map(each => [each.partitionIndex, each.leaderEpoch]))
      const missing = led.find(({ index, leaderEpoch }) => held.get(index) !== leaderEpoch)
      if (missing !== undefined) throw new TryAgain(`the coordinator of ${nameOf(missing)} is not loaded`)
    })
    result = await read()
  } catch (error) {
    // A hold that cannot be released expires.
    await release().catch(() => {})
    throw error
  }
  await release()
  return result
}

/** A deposed leader may have reported an old end offset, and a new coordinator was not held. */
function requireUnchanged(of: {
  readonly before: ClusterMetadata
  readonly after: ClusterMetadata
  readonly used: readonly LedPartition[]
}): void {
  const before = new Map(of.before.topics.map(topic => [topic.name, topic]))
  const after = new Map(of.after.topics.map(topic => [topic.name, topic]))
  for (const [name, { topicId, partitions }] of after) {
    const known = before.get(name)
    // The group offsets that were read may be those of a deleted topic with this name.
    const isReplaced = known !== undefined && known.topicId !== topicId
    const hasGrown = INTERNAL_TOPICS.includes(name) && known?.partitions.length !== partitions.length
    if (isReplaced || hasGrown) throw new TryAgain(`topic ${name} was created during the backup`)
  }
  for (const partition of of.used) {
    const { topic, index, leaderEpoch } = partition
    const now = after.get(topic.name)
    if (now?.topicId !== topic.topicId || now.partitions[index]?.leaderEpoch !== leaderEpoch)
      throw new TryAgain(`${nameOf(partition)} changed its leader, or was deleted, during the backup`)
  }
}

function partitionsOf({ topics }: ClusterMetadata): LedPartition[] {
  return topics.flatMap(topic => topic.partitions.map((leader, index) => ({ topic, index, ...leader })))
}

/** No transaction is open after a restore, so the coordinators' state is not copied. */
function dataOf(metadata: ClusterMetadata): LedPartition[] {
  return partitionsOf(metadata).filter(({ topic }) => topic.name !== TRANSACTIONS_TOPIC)
}
