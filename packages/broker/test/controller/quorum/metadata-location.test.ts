import { replaceWhole } from '@streambus/base'
import { LogDirectory } from '@streambus/storage-log'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import {
  claimDirectories,
  readMetaProperties,
  writeMetaProperties
} from '../../../src/controller/quorum/meta-properties.ts'
import { locateMetadata, throwIfKafkaData } from '../../../src/controller/quorum/metadata-location.ts'

function directories(disk: MemoryDisk, ...paths: string[]): LogDirectory[] {
  return paths.map(path => LogDirectory.open(disk, path))
}

test('a new broker keeps its metadata in the first directory', () => {
  const disk = new MemoryDisk()
  expect(locateMetadata(disk, directories(disk, '/a', '/b')).directory).toBe('/a/__cluster_metadata')
})

test('metadata is found in any entry of log.dirs', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/old/__cluster_metadata')
  disk.makeDirectory('/older/__cluster_metadata-0')
  expect(locateMetadata(disk, directories(disk, '/new', '/old'))).toMatchObject({
    directory: '/old/__cluster_metadata',
    former: null
  })
  expect(locateMetadata(disk, directories(disk, '/newer', '/older'))).toMatchObject({
    directory: '/older/__cluster_metadata',
    former: { directory: '/older/__cluster_metadata-0' }
  })
})

test('a broker that has run does not start empty when its metadata directory is missing', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/b')
  writeMetaProperties(disk, '/b', { clusterId: 'OURS', nodeId: 1, directoryId: 'd' })
  expect(() => locateMetadata(disk, directories(disk, '/a', '/b'))).toThrow(
    '/b belongs to a broker that has run (meta.properties), but no entry of log.dirs holds __cluster_metadata'
  )
  expect(disk.exists('/a/__cluster_metadata')).toBe(false)
})

test('a first start that crashes can be repeated', () => {
  const disk = new MemoryDisk()
  const [a] = directories(disk, '/a') as [LogDirectory]
  disk.syncDirectory('/')
  expect(locateMetadata(disk, [a]).directory).toBe('/a/__cluster_metadata')
  claimDirectories({ disk, directories: ['/a'], nodeId: 1, clusterId: '', newId: () => 'id' })
  disk.crash()
  expect(locateMetadata(disk, directories(disk, '/a')).directory).toBe('/a/__cluster_metadata')
})

test('two metadata logs, or partitions without one, fail the startup', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/a/__cluster_metadata-0')
  disk.makeDirectory('/b/__cluster_metadata-0')
  disk.makeDirectory('/c/orders-0')
  const [a, b, c] = directories(disk, '/a', '/b', '/c') as [LogDirectory, LogDirectory, LogDirectory]
  expect(() => locateMetadata(disk, [a, b])).toThrow(/both \/a and \/b/)
  expect(() => locateMetadata(disk, [c])).toThrow(/\/c holds partitions.*log\.dirs/)
  expect(locateMetadata(disk, [c, a]).directory).toBe('/a/__cluster_metadata')
})

test('a log directory of Apache Kafka is rejected, and one of StreamBus is not', () => {
  const disk = new MemoryDisk()
  const put = (path: string): void => replaceWhole(disk, path, Buffer.from('x'))
  for (const path of ['/kraft', '/kraft/__cluster_metadata-0', '/zookeeper', '/ours', '/ours/__cluster_metadata-0']) {
    disk.makeDirectory(path)
  }
  for (const file of ['__cluster_metadata-0/quorum-state', 'meta.properties']) put(`/kraft/${file}`)
  for (const file of ['replication-offset-checkpoint', 'meta.properties']) {
    put(`/zookeeper/${file}`)
    put(`/ours/${file}`)
  }
  expect(() => throwIfKafkaData(disk, ['/ours', '/kraft'])).toThrow('/kraft holds Apache Kafka data')
  expect(() => throwIfKafkaData(disk, ['/new', '/zookeeper'])).toThrow('/zookeeper holds Apache Kafka data')
  throwIfKafkaData(disk, ['/new', '/ours'])
})

test('a rejected claim leaves the new directories unclaimed', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/new')
  disk.makeDirectory('/foreign')
  writeMetaProperties(disk, '/foreign', { clusterId: 'THEIRS', nodeId: 7, directoryId: 'd' })
  const claim = { disk, directories: ['/new', '/foreign'], nodeId: 1, clusterId: '', newId: () => 'id' }
  expect(() => claimDirectories(claim)).toThrow(/belongs to node 7/)
  expect(readMetaProperties(disk, '/new')).toBeNull()
})

test('a joining broker that was not admitted yet does not create a second cluster', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/a')
  const claim = { disk, directories: ['/a'], nodeId: 2, clusterId: 'THEIRS', newId: () => 'id' }
  const home = locateMetadata(disk, directories(disk, '/a'))
  home.throwIfJoining()
  claimDirectories({ ...claim, joins: 'one:9093' })
  expect(readMetaProperties(disk, '/a')).toMatchObject({ clusterId: 'THEIRS', joins: 'one:9093' })
  expect(() => home.throwIfJoining()).toThrow('start it again with cluster.join=one:9093, or on an empty log.dirs')
})
