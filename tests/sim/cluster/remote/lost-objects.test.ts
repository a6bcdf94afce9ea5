// Five brokers lose one object of each kind, and the repair in the manual works. tests/faults/remote covers leases.
import { expect, test } from 'vitest'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL, TieredPartition, withTiering } from '../tiered-topic.ts'
import { keysOf, nextCut } from './backup-script.ts'

function withOrders(script: (cluster: SimCluster, orders: TieredPartition) => Promise<void>): Promise<void> {
  return withTiering(
    async cluster => {
      const orders = await TieredPartition.create(cluster, [2, 3])
      await orders.write('abcde')
      await orders.until(() => orders.localStarts(2, 3), '4 4')
      await nextCut(cluster)
      await script(cluster, orders)
    },
    { 'remote.backup.interval.ms': '3000' }
  )
}

const viewOf = (cluster: SimCluster) => cluster.machine(5).running!.clusterView

/** Waits until some broker reports a problem, or until none does. Resolves with the first problem. */
async function untilProblem(cluster: SimCluster, isExpected: boolean): Promise<string> {
  for (let seconds = 0; seconds < 80; seconds++, await cluster.sleep(1_000)) {
    const problems = (await viewOf(cluster).remoteStorage()).value!.brokers.flatMap(({ problem }) => problem ?? [])
    if (problems.length > 0 === isExpected) return problems[0] ?? ''
  }
  throw new Error(isExpected ? 'no problem is reported' : 'the problem stays')
}

test.for(['missing', 'corrupt'])('the error for a %s cluster.json has the content that repairs it', fault =>
  withOrders(async (cluster, orders) => {
    const [{ objects }, path] = [cluster.store, `${STORE_URL}/cluster.json`]
    if (fault === 'missing') objects.delete(path)
    else objects.set(path, Buffer.from('{'))
    objects.set(path, Buffer.from(/\{.*\}/.exec(await untilProblem(cluster, true))?.[0] ?? ''))
    await untilProblem(cluster, false)
    expect(await orders.readLetters()).toBe('abcde')
    expect((await nextCut(cluster)).values(orders)).toHaveLength(5)
  })
)

test.for(['cuts/', 'packs/'])('the next cuts are complete after the newest object in %s is lost', prefix =>
  withOrders(async (cluster, orders) => {
    expect(cluster.store.objects.delete(`${STORE_URL}/${keysOf(cluster, prefix).at(-1)}`)).toBe(true)
    await cluster.sleep(5_000)
    expect((await nextCut(cluster)).values(orders)).toHaveLength(5)
  })
)

test('a probe that loses its object is repeated', () =>
  withOrders(async cluster => {
    const { store } = cluster
    store.faultOf = ({ operation, path }) => {
      if (operation === 'get' && path.includes('/probes/') && store.objects.delete(path)) store.faultOf = () => null
      return null
    }
    await cluster.stop('kill', 4)
    cluster.start(4)
    expect(await untilProblem(cluster, true)).toContain('the get check failed')
    await untilProblem(cluster, false)
  }))

test('a missing segment is reported without a consumer, also after a failover, until its records are deleted', () =>
  withOrders(async (cluster, orders) => {
    cluster.store.objects.delete(`${STORE_URL}/${keysOf(cluster, 'segments/')[0]}`)
    expect(await untilProblem(cluster, true)).toMatch(/orders-0, offsets 0 to 1.*below offset 2 with DeleteRecords/)
    const controller = cluster.controllerId!
    await cluster.stop('kill', controller)
    cluster.start(controller)
    await cluster.healed()
    await untilProblem(cluster, true)
    for (let round = 0; round < 8; round++, await cluster.sleep(5_000)) await viewOf(cluster).diagnosis()
    expect(JSON.stringify(await viewOf(cluster).diagnosis())).toContain('tiered-records-unreadable')
    expect(await cluster.admin.deleteRecords(orders, 2)).toBe(true)
    await untilProblem(cluster, false)
    expect(await orders.readLetters()).toBe('cde')
    expect((await nextCut(cluster)).values(orders)).toHaveLength(3)
  }))

test('a corrupt segment is reported from its first read until it is put back', () =>
  withOrders(async (cluster, orders) => {
    const [{ objects }, path] = [cluster.store, `${STORE_URL}/${keysOf(cluster, 'segments/')[0]}`]
    const intact = objects.get(path)!
    objects.set(path, Buffer.from(intact).fill(0, 200, 201))
    expect((await cluster.read(orders)).problem).not.toBeNull()
    expect(await untilProblem(cluster, true)).toContain('back from a copy')
    objects.set(path, intact)
    await untilProblem(cluster, false)
    expect(await orders.readLetters()).toBe('abcde')
  }))
