import { BufferPool } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS, LogDirectory, OpenFiles, SILENT_LOG_REPORTER } from '@streambus/storage-log'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { MetadataImage, PartitionImage } from '../../../src/metadata/image.ts'
import { RemoteTable } from '../../../src/metadata/remote-table.ts'
import { RetainedTopics } from '../../../src/metadata/retained-topics.ts'
import { DirectoryState } from '../../../src/replica/log-dirs/directory-state.ts'
import { SILENT_PARTITION_REPORTER } from '../../../src/replica/partition-reporter.ts'
import { ReplicaManager, type ReplicationHost } from '../../../src/replica/replica-manager.ts'
import { TOPIC_DEFAULTS } from '../../bare-broker.ts'
import { batchOf, hostOf, settle, TOPIC_ID } from './replicas.ts'

const LOG = '/data/t-0/00000000000000000000.log'

/** The partitions of broker 1, on a disk that may already have data, and their calls to replication. */
function openSet(disk = new MemoryDisk()) {
  const clock = new ManualClock()
  const reported: string[] = []
  const replication: ReplicationHost = {
    ...hostOf(clock),
    follow: (_replica, leader, leaderEpoch) => void reported.push(`follow ${leader} in ${leaderEpoch}`),
    unfollow: () => void reported.push('unfollow')
  }
  const directory = LogDirectory.open(disk, '/data')
  const state = new DirectoryState(directory.path, directory.ballast)
  const partitions = new ReplicaManager({
    disk,
    clock,
    nodeId: 1,
    directories: [directory],
    idOf: () => 'data',
    lostIds: new Set(),
    stateOf: () => state,
    buffers: new BufferPool(1 << 20),
    openFiles: new OpenFiles(64),
    reporter: SILENT_PARTITION_REPORTER,
    logReporter: SILENT_LOG_REPORTER,
    settingsOf: () => ({ ...TOPIC_DEFAULTS, log: LOG_CONFIG_DEFAULTS }),
    onFatal(error) {
      throw error
    },
    jitterShare: () => 0,
    onOffline: () => void reported.push('offline'),
    onStray: path => void reported.push(`set aside ${path.slice(0, 9)}`),
    replication
  })
  const retained = new RetainedTopics()
  let partitionEpoch = 0
  const become = (roles: Partial<PartitionImage>): string[] => {
    reported.length = 0
    partitionEpoch++
    const image = {
      index: 0,
      leader: 1,
      leaderEpoch: 1,
      partitionEpoch,
      replicas: [1, 2],
      isr: [1, 2],
      directories: ['', ''],
      ...roles
    }
    const topic = { name: 't', id: TOPIC_ID, partitions: [image], configs: new Map() }
    const topicByName = (name: string) => (name === 't' ? topic : undefined)
    const wasDeleted = (_id: string): boolean => false
    const topicById = (id: string) => (id === TOPIC_ID ? topic : undefined)
    partitions.apply({ topicByName, topicById, wasDeleted, remote: new RemoteTable(), retained } as MetadataImage, [
      't'
    ])
    return [...reported]
  }
  const leader = () => {
    const found = partitions.leader('t', 0)
    return typeof found === 'string' ? found : found.epoch
  }
  return { disk, partitions, become, leader }
}

test('a replica becomes leader or follower, or is removed, once for each epoch in the metadata', () => {
  const { disk, partitions, become, leader } = openSet()
  expect([become({}), leader()]).toEqual([['unfollow'], 1])
  const first = partitions.leader('t', 0)
  expect([become({ isr: [1] }), partitions.leader('t', 0)]).toEqual([[], first])
  expect([become({ leader: 2, leaderEpoch: 2 }), leader()]).toEqual([['follow 2 in 2'], 'NOT_LEADER_OR_FOLLOWER'])
  expect(typeof partitions.followerReader('t', 0, 2)).toBe('object')
  expect([become({ leader: -1, leaderEpoch: 2 }), leader()]).toEqual([['unfollow'], 'NOT_LEADER_OR_FOLLOWER'])
  expect([become({ leaderEpoch: 3 }), leader()]).toEqual([['unfollow'], 3])
  become({ leader: 2, leaderEpoch: 4, uncleanEpoch: 4 })
  expect([...partitions.all()].map(({ uncleanEpoch }) => uncleanEpoch)).toEqual([4])
  expect(disk.exists('/data/t-0')).toBe(true)
  expect([become({ leader: 2, leaderEpoch: 4, replicas: [2, 3], isr: [2, 3] }), leader()]).toEqual([
    ['unfollow'],
    'NOT_LEADER_OR_FOLLOWER'
  ])
  expect([disk.exists('/data/t-0'), partitions.leader('t', 1)]).toEqual([false, 'UNKNOWN_TOPIC_OR_PARTITION'])
})

test('a corrupt replica is reset, but only after it has left the ISR', async () => {
  const { disk, partitions, become } = openSet()
  become({})
  const leadership = partitions.leader('t', 0)
  if (typeof leadership === 'string') throw new Error(leadership)
  // Too large for the journal, which would repair the corruption.
  const values = ['a', 'b', 'c'].map(value => value.repeat(20_000))
  for (const value of values) leadership.commitLater(leadership.appendInternal(batchOf(value)))
  await settle()
  disk.kill()
  // The magic byte of the second batch.
  disk.flipBit(LOG, batchOf(values[0] as string).length + 16, 0)
  const again = openSet(disk)
  expect(again.become({ leader: 2, leaderEpoch: 2 })).toEqual(['offline'])
  expect(again.partitions.isOffline('t', 0)).toBe(true)
  expect(again.become({ leader: 1, leaderEpoch: 3, isr: [1] })).toEqual([])
  expect(again.become({ leader: 2, leaderEpoch: 4, isr: [2] })).toEqual(['set aside /data/t-0', 'follow 2 in 4'])
  expect(again.partitions.find('t', 0)?.log.logEndOffset).toBe(0)
})

test('a replica that could not be opened on a full disk gets its current role on the retry', () => {
  const { disk, partitions, become, leader } = openSet()
  const clearFault = disk.failAlways('open', { code: 'ENOSPC' })
  expect([become({}), leader()]).toEqual([['offline'], 'KAFKA_STORAGE_ERROR'])
  expect(become({ leader: 2, leaderEpoch: 2 })).toEqual([])
  clearFault()
  partitions.retryOffline()
  expect([leader(), typeof partitions.followerReader('t', 0, 2)]).toEqual(['NOT_LEADER_OR_FOLLOWER', 'object'])
})

test('a leader has no reader for consumers that fetch from a follower', () => {
  const { partitions, become } = openSet()
  become({})
  expect(partitions.followerReader('t', 0)).toBe('NOT_LEADER_OR_FOLLOWER')
})
