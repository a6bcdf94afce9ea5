import { expect, test } from 'vitest'
import { bundledCommand } from '../footprint.ts'
import { startStreamBus } from '../partitions/clusters.ts'
import { measure } from '../partitions/measure.ts'

test.runIf(process.platform === 'linux')('a run with a few partitions measures every figure', async () => {
  const cluster = await startStreamBus(bundledCommand())
  const figures = new Map<string, number>()
  try {
    await measure(cluster, { partitions: 6, restSeconds: 0, idleSeconds: 1 }, (name, _, value) =>
      figures.set(name, value)
    )
  } finally {
    await cluster.close()
  }
  expect([...figures.keys()]).toEqual(expect.arrayContaining(['create', 'ISR shrinks', 'failover', 'delete']))
  expect([...figures].filter(([, value]) => !(value >= 0))).toEqual([])
})
