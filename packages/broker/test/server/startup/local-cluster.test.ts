import { MemoryDisk, SeededPrng } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { loadConfig } from '../../../src/config/load.ts'
import { writeMetaProperties } from '../../../src/controller/quorum/meta-properties.ts'
import { localClusterId } from '../../../src/server/startup/local-cluster.ts'

test('a local cluster has the configured id, else that of any of its brokers, else a new one', async () => {
  const disk = new MemoryDisk()
  const idWith = async (flags: Record<string, string>): Promise<string> => {
    const configs = [1, 2].map(id => loadConfig({ flags: { ...flags, 'log.dirs': `/home/${id}` } }))
    return localClusterId(await Promise.all(configs), disk, new SeededPrng(1))
  }
  expect(await idWith({})).toMatch(/^[\w-]{22}$/)
  for (const path of ['/home', '/home/2']) disk.makeDirectory(path)
  writeMetaProperties(disk, '/home/2', { clusterId: 'stored', nodeId: 2, directoryId: 'd' })
  expect([await idWith({}), await idWith({ 'cluster.id': 'given' })]).toEqual(['stored', 'given'])
})
