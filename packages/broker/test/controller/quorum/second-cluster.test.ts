import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { expect, test } from 'vitest'
import { MemoryDisk } from '../../../../testkit/src/memory-disk.ts'
import { clusterCreatedMs, recordClusterCreation } from '../../../src/controller/quorum/second-cluster.ts'

test('the creation time of the cluster survives a power loss', () => {
  const disk = new MemoryDisk()
  disk.makeDirectory(`/data/${METADATA_DIRECTORY}`)
  for (const directory of ['/', '/data']) disk.syncDirectory(directory)
  recordClusterCreation(disk, '/data', 1_234)
  disk.crash()
  expect(clusterCreatedMs(disk, '/data')).toBe(1_234)
})
