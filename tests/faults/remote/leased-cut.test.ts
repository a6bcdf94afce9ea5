// The lease that a restore holds on its cut, and what the restore reports if the cut expires anyway.

import { nodeClock } from '@streambus/base/node'
import { ManualClock } from '@streambus/testkit'
import { listCutsAndLeases, writeOwner } from '@streambus/tiered-storage'
import { expect, test } from 'vitest'
import { SimStore } from '../../sim/kit/sim-store.ts'
import { batchAt, partitionOf, putCut, putPack, putSegment } from './built-cut.ts'
import { ExpiredCutError, planClusterRestore, restorePlanner, verifyLogs, withLeasedCut } from './parts.ts'

async function setup() {
  const bucket = new SimStore(nodeClock)
  const store = bucket.open('s3://bucket/a')
  await writeOwner(store, { clusterId: 'old', storeId: 'store' })
  const [segment, extents] = [await putSegment(store, 0), await putPack(store, 1, [batchAt(1)])]
  const cut = await putCut(store, { sequence: 1, partitions: [partitionOf(extents)], segments: [segment] })
  const [clock, warnings] = [new ManualClock(), [] as string[]]
  const options = {
    store,
    clock,
    openStore: async (url: string) => bucket.open(url),
    onWarning: (text: string) => warnings.push(text)
  }
  const leases = async () => (await listCutsAndLeases(store)).leaseKeys
  /** Deletes objects after the cut was opened, and resolves with the corruption that a verification finds. */
  const verifyWithout = (...keys: string[]) =>
    withLeasedCut(options, async saved => {
      await store.delete(keys)
      const plan = planClusterRestore(saved, { planner: restorePlanner, brokerIds: [1], restoreId: '' })
      return [
        ...(await verifyLogs(saved, () => {})),
        ...(await saved.cut!.checkRemote({ plan, isDeep: true, onBytes() {} }))
      ]
    })
  return {
    bucket,
    options,
    warnings,
    leases,
    verifyWithout,
    keys: { cut, pack: extents[0]!.key, segment: segment.key }
  }
}

test('a lost lease is written again at the next renewal, and a completed restore leaves none', async () => {
  const { options, leases } = await setup()
  await withLeasedCut(options, async () => {
    expect(await leases()).toHaveLength(1)
    await options.store.delete(await leases())
    options.clock.advance(5 * 60_000)
    await expect.poll(leases).toHaveLength(1)
  })
  expect(await leases()).toEqual([])
})

test('an interrupted restore leaves its lease for the next run', async () => {
  const { options, leases } = await setup()
  await expect(withLeasedCut(options, () => Promise.reject(new Error('interrupted')))).rejects.toThrow('interrupted')
  expect(await leases()).toHaveLength(1)
})

test.for(['pack', 'segment'] as const)('a missing %s is corruption only while its cut exists', async kind => {
  const { verifyWithout, keys } = await setup()
  expect(await verifyWithout(keys[kind])).toEqual([expect.stringContaining(keys[kind])])
  await expect(verifyWithout(keys.cut)).rejects.toThrow(ExpiredCutError)
})

test('a restore with a read-only key warns and continues, and an expiry names the permission', async () => {
  const { bucket, verifyWithout, keys, warnings } = await setup()
  bucket.faultOf = ({ operation }) => (operation === 'put' ? 'denied' : null)
  expect(await verifyWithout()).toEqual([])
  expect(warnings).toEqual([expect.stringContaining('cut-1-1 has no lease')])
  await expect(verifyWithout(keys.cut, keys.pack)).rejects.toThrow(/expired.*Allow PutObject/)
})

test('a lease whose PUT meets a short outage is written within seconds, without a warning', async () => {
  const { bucket, options, leases, warnings } = await setup()
  bucket.faultOf = ({ operation }) => (operation === 'put' ? 'unavailable' : null)
  await withLeasedCut(options, async () => {
    bucket.faultOf = () => null
    options.clock.advance(5_000)
    await expect.poll(leases).toHaveLength(1)
  })
  expect(warnings).toEqual([])
})

test.for(['pack', 'segment'] as const)('the read of a %s waits while the store is unmounted', async kind => {
  const { bucket, options } = await setup()
  const objects = new Map(bucket.objects)
  const mount = (): void => {
    for (const [path, object] of objects) bucket.objects.set(path, object)
  }
  const problems = await withLeasedCut({ ...options, clock: nodeClock, outage: { onRetry: mount } }, saved => {
    const plan = planClusterRestore(saved, { planner: restorePlanner, brokerIds: [1], restoreId: '' })
    bucket.objects.clear()
    return kind === 'pack' ? verifyLogs(saved, () => {}) : saved.cut!.checkRemote({ plan, isDeep: true, onBytes() {} })
  })
  expect(problems).toEqual([])
})
