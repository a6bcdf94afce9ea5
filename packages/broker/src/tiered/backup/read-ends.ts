// Reads the end offsets and the metadata for a cut (a consistent restore point), on the active controller.

import { type CutRequests, nameOf, type PartitionLeader, requireLoaded, takeCut } from '@streambus/backup/cut'
import { waitAtMost } from '@streambus/base/scheduling'
import { staticDefaultsOf } from '../../config/static-defaults.ts'
import type { PendingCommit } from '../../coordinator/transaction/marker-writer.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { RemoteLog } from '../../metadata/remote-table.ts'
import { staticDefaultsRecord } from '../../metadata/saved-settings.ts'
import { CUT_HOLD, type EndQuery, type PartitionEnd } from './backup-source.ts'
import { allSettled, type ControllerTerm } from './controller-term.ts'
import type { PartitionBackup } from './partition-backup.ts'

/** The timeout for checking a leader. A slower broker would pause transaction commits for too long. */
const PING_TIMEOUT_MS = 1_000
const PARTITIONS_PER_RPC = 2_000

/** A partition as the metadata had it at one moment. */
export interface PartitionSnapshot extends PartitionLeader<TopicImage> {
  readonly uncleanEpoch: number
  readonly remote: RemoteLog | undefined
}

export interface PartitionWithEnd extends PartitionSnapshot {
  readonly end: PartitionEnd
}

export interface CutEnds {
  readonly atMs: number
  readonly brokerIds: readonly number[]
  readonly records: readonly MetadataRecord[]
  /** All partitions except those of `__transaction_state`, because no transaction is open after a restore. */
  readonly partitions: readonly PartitionWithEnd[]
}

export interface ReadEndsOptions {
  readonly term: ControllerTerm
  readonly attemptId: string
  readonly backupOf: (partition: PartitionSnapshot) => PartitionBackup
  /** Called synchronously when the metadata for the restore point is read. */
  readonly onMetadata: () => void
}

/** The commits whose markers are not replicated yet, by partition name. */
type PendingCommits = ReadonlyMap<string, readonly PendingCommit[]>

/** Rejects if a partition has no leader or a leader does not respond, so that commits are not paused needlessly. */
export async function checkLeaders({ image, clock, call }: ControllerTerm): Promise<void> {
  const leaders = new Set(partitionsOf(image).map(({ leaderId }) => leaderId))
  await allSettled(
    Array.from(leaders, async leader => {
      if ((await waitAtMost(clock, PING_TIMEOUT_MS, call(leader, 'pinEnds', '', []))) === undefined)
        throw new Error(`broker ${leader} does not respond within ${PING_TIMEOUT_MS} ms`)
    })
  )
}

/** Reads the end offsets and leaves the logs protected from cleanup. Rejects if the offsets may be inconsistent. */
export async function readEnds(options: ReadEndsOptions): Promise<CutEnds> {
  const { term } = options
  const atMs = Math.floor(term.clock.wallMs())
  const { metadata, ends } = await takeCut(cutRequests(options), partitionsOf(term.image))
  return { atMs, ...metadata, partitions: ends }
}

function cutRequests(
  options: ReadEndsOptions
): CutRequests<PartitionSnapshot, PartitionWithEnd, Pick<CutEnds, 'records' | 'brokerIds'>> {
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
      // After the deadline, this request would overwrite the offsets that the next attempt protects from log cleanup.
      if (isReleased) throw timeoutError
      return pinEnds(options, partitions, pendingCommits)
    },
    async readMetadata() {
      if (isReleased) throw timeoutError
      const records = [...image.records(), staticDefaultsRecord(staticDefaultsOf(term.config))]
      const brokerIds = [...image.brokers.keys()].toSorted((a, b) => a - b)
      const partitions = partitionsOf(image)
      options.onMetadata()
      return { metadata: { records, brokerIds }, partitions }
    },
    async currentTopics() {
      await term.confirm()
      return Array.from(image.topics(), ({ name, id, partitions }) => ({ name, topicId: id, partitions }))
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

async function pinEnds(
  options: ReadEndsOptions,
  partitions: readonly PartitionSnapshot[],
  pendingCommits: PendingCommits
): Promise<PartitionWithEnd[]> {
  const { term, attemptId, backupOf } = options
  const queryOf = (partition: PartitionSnapshot): EndQuery => {
    const { topic, index, leaderEpoch } = partition
    const committingProducerIds = pendingCommits.get(nameOf(partition))?.map(each => each.producerId) ?? []
    const { keptOffset, leaderEpoch: lastEpoch } = backupOf(partition)
    return { topicId: topic.id, index, leaderEpoch, committingProducerIds, keptOffset, lastEpoch }
  }
  const requests: Promise<PartitionWithEnd[]>[] = []
  for (const [leader, leaderPartitions] of Map.groupBy(partitions, partition => partition.leaderId)) {
    for (let from = 0; from < leaderPartitions.length; from += PARTITIONS_PER_RPC) {
      const page = leaderPartitions.slice(from, from + PARTITIONS_PER_RPC)
      const ends = term.call(leader, 'pinEnds', attemptId, page.map(queryOf))
      requests.push(
        ends.then(pageEnds => page.map((partition, i) => ({ ...partition, end: pageEnds[i] as PartitionEnd })))
      )
    }
  }
  return (await Promise.all(requests)).flat()
}

/** Throws if a partition has no leader. */
function partitionsOf(image: MetadataImage): PartitionSnapshot[] {
  const partitions = Array.from(image.topics()).flatMap(topic =>
    topic.partitions.map(({ leader, leaderEpoch, uncleanEpoch = -1 }, index) => {
      const remote = image.remote.logOf(topic.id, index)
      return { topic, topicId: topic.id, index, leaderId: leader, leaderEpoch, uncleanEpoch, remote }
    })
  )
  const [first, ...others] = partitions.filter(({ leaderId }) => leaderId < 0)
  if (first === undefined) return partitions
  const subject = others.length === 0 ? `${nameOf(first)} has` : `${nameOf(first)} and ${others.length} more have`
  throw new Error(`${subject} no leader: start a broker that has a replica, or delete the topic`)
}
