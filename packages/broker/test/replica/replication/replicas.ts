// Replicas of one partition without brokers, for tests of replication between them.
import { nextTurn } from '@streambus/base/timers'
import { type FetchResponse, type Input, ZERO_UUID } from '@streambus/protocol'
import { RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { Log, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import type { IsrHost, ReplicaRoles } from '../../../src/replica/isr-tracker.ts'
import { Leadership } from '../../../src/replica/leadership.ts'
import { DirectoryState } from '../../../src/replica/log-dirs/directory-state.ts'
import { SILENT_PARTITION_REPORTER } from '../../../src/replica/partition-reporter.ts'
import { Replica } from '../../../src/replica/replica.ts'
import type {
  FollowedPartition,
  FollowerEvents,
  LeaderResponse
} from '../../../src/replica/replication/follower-fetch-state.ts'
import { FollowerSessions } from '../../../src/replica/replication/follower-sessions.ts'
import { TOPIC_DEFAULTS } from '../../bare-broker.ts'
import { SILENT_REPLICATION_REPORTER } from './silent-reporter.ts'

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number]

export const TOPIC_ID = 'topicAAAAAAAAAAAAAAAAA'
export const NO_EVENTS: FollowerEvents = { truncated() {}, committedDivergence() {}, invalidBatch() {} }

export function newReplica(clock = new ManualClock(), settings: Partial<typeof TOPIC_DEFAULTS> = {}) {
  const disk = new MemoryDisk()
  return { disk, replica: reopenReplica(disk, clock, 0, { settings }) }
}

/** Opens a replica on a disk that may already have data. `committedOffset` is its checkpointed high watermark. */
export function reopenReplica(
  disk: MemoryDisk,
  clock: ManualClock,
  committedOffset: number,
  { settings = {}, index = 0 }: { settings?: Partial<typeof TOPIC_DEFAULTS>; index?: number } = {}
): Replica {
  const log = Log.open({
    disk,
    directory: `/data/t-${index}`,
    config: TOPIC_DEFAULTS.log,
    clock,
    reporter: SILENT_LOG_REPORTER,
    cleanStart: true,
    onFatal: error => {
      throw error
    }
  })
  return new Replica({
    topic: 't',
    topicId: TOPIC_ID,
    index,
    log,
    disk,
    settings: { ...TOPIC_DEFAULTS, ...settings },
    clock,
    reporter: SILENT_PARTITION_REPORTER.forTopic('t'),
    directory: new DirectoryState('/data', { release: () => false } as never),
    committedOffset
  })
}

/** Applies metadata that changes the given properties of `replica`, as the leader on broker 1. */
export function withRoles(
  replica: Replica,
  roles: Partial<Pick<Replica, 'isSoleReplica' | 'isInIsr' | 'isAdding' | 'uncleanEpoch'>>
): Replica {
  const replicas = (roles.isSoleReplica ?? replica.isSoleReplica) ? [1] : [1, 2]
  const isr = (roles.isInIsr ?? replica.isInIsr) ? [1] : []
  const adding = (roles.isAdding ?? replica.isAdding) ? [1] : []
  const { uncleanEpoch = replica.uncleanEpoch } = roles
  replica.updateRoles({ ...rolesOf(isr), index: replica.index, replicas, adding, uncleanEpoch }, 1)
  return replica
}

export function hostOf(clock: ManualClock, overrides: Partial<IsrHost> = {}): IsrHost {
  return {
    nodeId: 1,
    clock,
    reporter: SILENT_REPLICATION_REPORTER,
    lagMsMax: () => 30_000,
    sessionTimeoutMs: () => 1_500,
    lastPauseEndMs: () => 0,
    isEligible: () => true,
    alterIsr: () => new Promise(() => {}),
    isUpToDate: () => Promise.resolve(true),
    ...overrides
  }
}

export function rolesOf(isr: readonly number[], leaderEpoch = 1, partitionEpoch = 1): ReplicaRoles {
  return { leader: 1, leaderEpoch, partitionEpoch, replicas: [1, 2, 3], isr }
}

export function batchOf(...values: readonly string[]): Buffer {
  const builder = new RecordBatchBuilder()
  for (const value of values) builder.append({ key: null, value: Buffer.from(value), headers: [], timestamp: 1_000 })
  return builder.build()
}

/** A batch as the leader of epoch 1 sends it. */
export function batchAt(offset: number, ...values: readonly string[]): Buffer {
  const records = batchOf(...values)
  stampOffsetAndEpoch(records, 0, offset, 1)
  return records
}

/** The request of a follower in epoch 1 whose records below `fetchOffset` are committed. */
export function fetchFrom(fetchOffset: number): FollowedPartition {
  return {
    partition: 0,
    currentLeaderEpoch: 1,
    fetchOffset,
    lastFetchedEpoch: fetchOffset > 0 ? 1 : -1,
    logStartOffset: 0,
    partitionMaxBytes: 1 << 20,
    replicaDirectoryId: ZERO_UUID,
    highWatermark: fetchOffset
  }
}

/** The path of a segment of partition 0. */
export function segmentPath(baseOffset: number): string {
  return `/data/t-0/${String(baseOffset).padStart(20, '0')}.log`
}

/** The fetch sessions that serve the given partitions of one topic to followers. */
export function followerSessionsFor(clock: ManualClock, ...leaderships: readonly Leadership[]): FollowerSessions {
  const onStorageError = (_replica: Replica, error: Error): void => {
    throw error
  }
  const partitions = {
    leaderById: (_topicId: string, index: number, epoch = -1) => {
      const leadership = leaderships[index]
      return epoch === leadership?.epoch ? leadership : ('FENCED_LEADER_EPOCH' as const)
    }
  }
  return new FollowerSessions({ clock, partitions, reporter: SILENT_REPLICATION_REPORTER, onStorageError }, 1)
}

export interface FetchOptions {
  readonly brokerId?: number
  readonly brokerEpoch?: number
  readonly connectionId?: number
  readonly sessionId?: number
  readonly sessionEpoch?: number
  readonly maxWaitMs?: number
  readonly maxBytes?: number
  readonly unpark?: () => void
  readonly endConnection?: () => void
}

/** One request that names `partitions`. The buffers of its response are copies. */
export async function sendFetch(
  sessions: FollowerSessions,
  partitions: Parameters<FollowerSessions['fetch']>[0]['topics'][number]['partitions'],
  options: FetchOptions = {}
): Promise<Input<FetchResponse>> {
  const { brokerId = 2, brokerEpoch = 1, sessionId = 0, sessionEpoch = 0, maxWaitMs = 0, maxBytes = 1 << 20 } = options
  const { unpark = () => {}, endConnection = () => {}, connectionId = 1 } = options
  const released: (() => void)[] = []
  const result = await sessions.fetch(
    {
      clusterId: null,
      replicaId: -1,
      replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch },
      includePurgedOffset: false,
      maxWaitMs,
      minBytes: 1,
      maxBytes,
      isolationLevel: 0,
      sessionId,
      sessionEpoch,
      topics: partitions.length === 0 ? [] : [{ topic: '', topicId: TOPIC_ID, partitions }],
      forgottenTopicsData: [],
      rackId: ''
    },
    {
      bytesAtOnce: Number.POSITIVE_INFINITY,
      afterWrite: run => void released.push(run),
      unpark,
      endConnection,
      session: { connectionId }
    }
  )
  for (const run of released) run()
  return result
}

/** A partition's response without records or changes. */
export const EMPTY_RESPONSE: PartitionResponse = {
  partitionIndex: 0,
  errorCode: 0,
  highWatermark: 0,
  lastStableOffset: 0,
  logStartOffset: 0,
  divergingEpoch: { epoch: -1, endOffset: -1 },
  currentLeader: { leaderId: -1, leaderEpoch: -1 },
  snapshotId: { endOffset: -1, epoch: -1 },
  compaction: { purgeLimit: 0, purgedOffset: 0, divergingGapEnd: -1 },
  purgedOffset: -1,
  isOutsideIsr: false,
  abortedTransactions: null,
  preferredReadReplica: -1,
  records: null
}

/** The leader's response for the partition, as its follower decodes it. */
export function responseIn(response: Input<FetchResponse>): LeaderResponse | undefined {
  const result = response.responses[0]?.partitions[0]
  if (result === undefined) return undefined
  const compaction = { ...EMPTY_RESPONSE.compaction, ...result.compaction }
  return { ...EMPTY_RESPONSE, ...result, compaction, records: result.records as Buffer } as LeaderResponse
}

export async function settle(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await nextTurn()
}

export { Leadership, ManualClock }
