import { nodeClock, nodePrng } from '@streambus/base/node'
import { MemoryDisk, startBroker } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { readMetaProperties } from '../../src/controller/quorum/meta-properties.ts'
import { foundOwnCluster } from '../../src/restore/copied-metadata.ts'

const DIRECTORIES = ['/a', '/b']
const config = { 'log.dirs': DIRECTORIES.join(','), 'node.id': 7 }

async function copyOf(topics: Record<string, { partitions: number }>): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const broker = await startBroker({ disk, config, topics })
  await broker.stop()
  return disk
}

async function partitionsOn(disk: MemoryDisk): Promise<unknown> {
  const broker = await startBroker({ disk, config })
  const response = await fetch(`${broker.adminUrl}/api/v1/topics`)
  expect(await (await fetch(`${broker.adminUrl}/health`)).text()).not.toContain('offline')
  await broker.kill()
  const { topics } = (await response.json()) as { topics: { name: string; partitions: number }[] }
  return topics.map(({ name, partitions }) => [name, partitions])
}

test('the copy of a single broker keeps its cluster id and gets new directory ids each time', async () => {
  const disk = await copyOf({ orders: { partitions: 4 } })
  const idsOf = () => DIRECTORIES.map(path => readMetaProperties(disk, path)?.directoryId)
  const known = new Set(idsOf())
  const clusterId = readMetaProperties(disk, '/a')?.clusterId
  for (let round = 1; round <= 3; round++) {
    const own = await foundOwnCluster({ disk, clock: nodeClock, prng: nodePrng, directories: DIRECTORIES })
    expect(own).toMatchObject({ clusterId, others: [], missing: [] })
    for (const id of idsOf()) known.add(id)
    expect(known.size).toBe(2 + 2 * round)
    // Skips the start after round 1, so that two rounds run without a start between them.
    if (round > 1) expect(await partitionsOn(disk)).toEqual([['orders', 4]])
  }
})

test('nothing is changed where there are no metadata of this format', async () => {
  const disk = new MemoryDisk()
  disk.makeDirectory('/a')
  expect(await foundOwnCluster({ disk, clock: nodeClock, prng: nodePrng, directories: ['/a'] })).toBeNull()
  expect(disk.list('/a')).toEqual([])
})
