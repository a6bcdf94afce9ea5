// Reads the end offsets and the metadata for a cut (a consistent restore point), on the active controller.

import { type CutRequests, nameOf, type PartitionLeader, requireLoaded, takeCut } from '@streambus/backup/cut'
import { waitAtMost } from '@streambus/base/scheduling'
import { type StaticDefaults, staticDefaultsOf } from '../../config/static-defaults.ts'
import { isExcludedFromBackup } from '../../config/topic.ts'
import type { PendingCommit } from '../../coordinator/transaction/marker-writer.ts'
import { withoutHiddenTopics } from '../../metadata/hidden-topics.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import { standbyBrokerIds } from '../../metadata/mirror-table.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { RemoteLog } from '../../metadata/remote-table.ts'
import { staticDefaultsRecord } from '../../metadata/saved-settings.ts'
import { backupRangeOf } from '../../replica/bounds/bounds.ts'
import { limitsOf, requiredLogStart } from '../../replica/bounds/limits.ts'
import { CUT_HOLD, type EndQuery, type PartitionEnd } from './backup-source.ts'
import { allSettled, type ControllerTerm } from './controller-term.ts'
import type { PartitionBackup } from './partition-backup.ts'

/** The timeout for checking a leader. A slower broker would pause transaction commits for too long. */
const PING_TIMEOUT_MS = 1_000
const PARTITIONS_PER_RPC = 2_000
/** The backup state of an excluded partition, whose retention need not wait for an upload. */
const NOTHING_TO_UPLOAD = { keptOffset: Number.MAX_SAFE_INTEGER, leaderEpoch: -1 }

/** A partition as the metadata had it at one moment. */
export interface PartitionSnapshot extends PartitionLeader<TopicImage> {
  readonly uncleanEpoch: number
  /** Whether the backup leaves out the topic's records. */
  readonly isExcluded: boolean
  readonly remote: RemoteLog | undefined
  /** See `requiredLogStart`. The leader may not have applied it yet. */
  readonly requiredStart: number
}

export interface PartitionWithEnd extends PartitionSnapshot {
  readonly end: PartitionEnd
}

/** A partition whose records are left out. It has no `end` while it has no leader. */
export interface ExcludedPartition extends PartitionSnapshot {
  readonly end?: PartitionEnd
}

export interface CutEnds {
  readonly atMs: number
  readonly brokerIds: readonly number[]
  readonly records: readonly MetadataRecord[]
  /** The partitions to upload. Omits `__transaction_state`, because no transaction is open after a restore. */
  readonly partitions: readonly PartitionWithEnd[]
  readonly excluded: readonly ExcludedPartition[]
}

export interface ReadEndsOptions {
  readonly term: ControllerTerm
  readonly attemptId: string
  readonly cutCounts: StaticDefaults
  readonly backupOf: (partition: PartitionSnapshot) => PartitionBackup
  /** Called synchronously when the metadata for the restore point is read. */
  readonly onMetadata: () => void
}

/** The commits whose markers are not replicated yet, by partition name. */
type PendingCommits = ReadonlyMap<string, readonly PendingCommit[]>

/** Rejects if a partition has no leader or a leader does not respond, so that commits are not paused needlessly. */
export async function checkLeaders({ image, clock, call }: ControllerTerm): Promise<void> {
  const leaders = new Set(
    partitionsOf(image)
      .filter(hasLeader)
      .map(({ leaderId }) => leaderId)
  )
  await allSettled(
    Array.from(leaders, async leader => {
      if ((await waitAtMost(clock, PING_TIMEOUT_MS, call(leader, 'holdEnds', '', []))) === undefined)
        throw new Error(`broker ${leader} does not respond within ${PING_TIMEOUT_MS} ms`)
    })
  )
}

/** Reads the end offsets and leaves the logs protected from cleanup. Rejects if the offsets may be inconsistent. */
export async function readEnds(options: ReadEndsOptions): Promise<CutEnds> {
  const { term } = options
  const atMs = Math.floor(term.clock.wallMs())
  const { metadata, ends } = await takeCut(cutRequests(options), partitionsOf(term.image))
  const excluded = [...metadata.excluded, ...ends.filter(({ isExcluded }) => isExcluded)]
  return { atMs, ...metadata, partitions: ends.filter(({ isExcluded }) => !isExcluded), excluded }
}

function cutRequests(
  options: ReadEndsOptions
): CutRequests<PartitionSnapshot, PartitionWithEnd, Pick<CutEnds, 'records' | 'brokerIds' | 'excluded'>> {
  const { term, attemptId } = options
  const { image, clock, call } = term
  const timeoutError = new Error(`the leaders did not report their end offsets within ${CUT_HOLD.holdMsMax} ms`)
  let pendingCommits: PendingCommits = new Map()
  let isReleased = false
  const release = async (brokerIds: readonly number[]): Promise<void> => {
    isReleased = true
    const wereHeld = await Promise.all(brokerIds.map(id => call(id, 'releaseForCut', attemptId)))
    if (wereHeld.includes(false)) throw timeoutError
  }
  return {
    label: 'cut',
    standbyBrokerIds: standbyBrokerIds(image),
    async hold(coordinators) {
      const commitsPerBroker = await Promise.all(
        Array.from(coordinators, ([id, expected]) => pauseCommits(options, id, expected))
      )
      pendingCommits = Map.groupBy(commitsPerBroker.flat(), ({ topic, index }) => `${topic}-${index}`)
    },
    release,
    abandon: brokerIds => void release(brokerIds).catch(() => {}),
    withDeadline: async requests =>
      (await waitAtMost(clock, CUT_HOLD.holdMsMax, requests)) ?? Promise.reject(timeoutError),
    async readEnds(partitions) {
      // A request after the deadline could replace the next attempt's hold on the logs with that of this attempt.
      if (isReleased) throw timeoutError
      return holdEnds(options, partitions, pendingCommits)
    },
    async readMetadata() {
      if (isReleased) throw timeoutError
      const brokerIds = [...image.brokers.keys()].toSorted((a, b) => a - b)
      const partitions = partitionsOf(image)
      const excludedIds = new Set(partitions.filter(({ isExcluded }) => isExcluded).map(({ topicId }) => topicId))
      const records = withoutHiddenTopics(image)
        .records()
        .filter(each => each.type !== 'remote-log' || !excludedIds.has(each.topicId))
      records.push(staticDefaultsRecord({ ...staticDefaultsOf(term.config), ...options.cutCounts }))
      const excluded = partitions.filter(partition => !hasLeader(partition))
      options.onMetadata()
      return { metadata: { records, brokerIds, excluded }, partitions: partitions.filter(hasLeader) }
    },
    async currentTopics() {
      await term.confirm()
      return Array.from(withoutHiddenTopics(image).topics(), ({ name, id, partitions }) => ({
        name,
        topicId: id,
        partitions
      }))
    }
  }
}

async function pauseCommits(
  { term, attemptId }: ReadEndsOptions,
  brokerId: number,
  expectedPartitions: readonly PartitionSnapshot[]
): Promise<readonly PendingCommit[]> {
  const { shards, pendingCommits } = await term.call(brokerId, 'holdForCut', attemptId)
  requireLoaded(expectedPartitions, shards)
  // Reject a former coordinator's pending commits: the new one may have completed them and begun other transactions.
  if (shards.length > expectedPartitions.length)
    throw new Error(`broker ${brokerId} still has a transaction coordinator that has moved`)
  return pendingCommits
}

async function holdEnds(
  options: ReadEndsOptions,
  partitions: readonly PartitionSnapshot[],
  pendingCommits: PendingCommits
): Promise<PartitionWithEnd[]> {
  const { term, attemptId, backupOf } = options
  const queryOf = (partition: PartitionSnapshot): EndQuery => {
    const { topic, index, leaderEpoch } = partition
    const committingProducerIds = pendingCommits.get(nameOf(partition))?.map(each => each.producerId) ?? []
    const { keptOffset, leaderEpoch: lastEpoch } = partition.isExcluded ? NOTHING_TO_UPLOAD : backupOf(partition)
    return { topicId: topic.id, index, leaderEpoch, committingProducerIds, keptOffset, lastEpoch }
  }
  const requests: Promise<PartitionWithEnd[]>[] = []
  for (const [leader, leaderPartitions] of Map.groupBy(partitions, partition => partition.leaderId)) {
    for (let from = 0; from < leaderPartitions.length; from += PARTITIONS_PER_RPC) {
      const page = leaderPartitions.slice(from, from + PARTITIONS_PER_RPC)
      const ends = term.call(leader, 'holdEnds', attemptId, page.map(queryOf))
      requests.push(ends.then(pageEnds => page.map((partition, i) => withEnd(partition, pageEnds[i] as PartitionEnd))))
    }
  }
  return (await Promise.all(requests)).flat()
}

function withEnd(partition: PartitionSnapshot, end: PartitionEnd): PartitionWithEnd {
  const range = backupRangeOf(end, limitsOf(partition.topic, partition.index), partition.requiredStart)
  return { ...partition, end: { ...end, ...range } }
}

function hasLeader({ leaderId }: PartitionSnapshot): boolean {
  return leaderId >= 0
}

/** Throws if a partition whose records are backed up has no leader. */
function partitionsOf(image: MetadataImage): PartitionSnapshot[] {
  const partitions = Array.from(withoutHiddenTopics(image).topics()).flatMap(topic =>
    topic.partitions.map(({ leader, leaderEpoch, uncleanEpoch = -1 }, index) => {
      const remote = image.remote.logOf(topic.id, index)
      const isExcluded = isExcludedFromBackup(topic.configs)
      const contents = { remote, isExcluded, requiredStart: requiredLogStart(image, topic, index) }
      return { topic, topicId: topic.id, index, leaderId: leader, leaderEpoch, uncleanEpoch, ...contents }
    })
  )
  const [first, ...others] = partitions.filter(partition => !hasLeader(partition) && !partition.isExcluded)
  if (first === undefined) return partitions
  const subject = others.length === 0 ? `${nameOf(first)} has` : `${nameOf(first)} and ${others.length} more have`
  const remedy = 'start a broker that has a replica, delete the topic, or set streambus.backup.enable=false on it'
  throw new Error(`${subject} no leader: ${remedy}`)
}
