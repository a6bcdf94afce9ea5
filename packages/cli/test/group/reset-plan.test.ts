import { planReset } from '@streambus/admin'
import { createClient } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { GroupFixture } from './group-rig.ts'

let rig: GroupFixture
let cluster: ClusterClient

beforeAll(async () => {
  rig = await GroupFixture.start()
  await rig.topic('clicks', [5])
  cluster = createClient({ bootstrap: rig.broker.bootstrap, clientId: 'tester' })
})
afterAll(async () => {
  await cluster.destroy()
  await rig.stop()
})

/** Plans for partition 0, which exists, and partition 1, which does not. */
function plan(skipsMissing: boolean): ReturnType<typeof planReset> {
  const partitions = new Map([['clicks', [0, 1]]])
  return planReset(cluster, { target: { kind: 'latest' }, partitions, committed: [], fromFile: [], skipsMissing })
}

it('skips a missing partition with a warning', async () => {
  const { rows, warnings } = await plan(true)
  expect(rows.map(row => [row.topic, row.partition, row.new])).toEqual([['clicks', 0, 5]])
  expect(warnings).toEqual([expect.stringContaining('partition 1 of clicks: it no longer exists')])
})

it('rejects the plan if a requested partition is missing', async () => {
  await expect(plan(false)).rejects.toThrow('clicks')
})
