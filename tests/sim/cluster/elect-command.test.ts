// `streambus cluster elect --unclean` below metadata.version 26, where the controller does not compare logs.
import { createRequire } from 'node:module'
import { PassThrough, Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { readBuffered } from '../../../tools/read-buffered.ts'
import { createPartition, startServing, valuesOf } from './partition-script.ts'
import { clusterElect, Sink } from './parts.ts'
import type * as simulation from './sim-cluster.ts'
import { addressOf } from './world.ts'

const { SimCluster } = createRequire(import.meta.url)('./sim-cluster.ts') as typeof simulation

async function electUnclean(cluster: simulation.SimCluster): Promise<{ exitCode: number; output: string }> {
  const { clock, dial } = cluster.session()
  const stream = new PassThrough()
  const sink = new Sink(stream)
  const io = { stdin: new Readable(), stdout: sink, stderr: sink, env: {}, clock, dial, onInterrupt: () => () => {} }
  const options = { bootstrap: addressOf(1), timeout: 2_000, yes: true, json: true, unclean: true }
  const exitCode = await clusterElect({ io, args: ['orders'], options })
  return { exitCode, output: String(readBuffered(stream)) }
}

test('an empty replica is not elected while another one is down or has records', async () => {
  const cluster = new SimCluster({ brokers: 5 })
  for (const machine of cluster.machines.values()) machine.maxVersion = 0
  await cluster.run(async () => {
    const orders = await createPartition(cluster, 'orders', [4, 5, 3], { 'min.insync.replicas': '1' })
    await cluster.stop('graceful', 4)
    await cluster.produce(orders, ['kept'])
    for (const id of [5, 3]) await cluster.stop('graceful', id)
    await startServing(cluster, 4)
    await cluster.sleep(3_000)
    const whileDown = await electUnclean(cluster)
    expect(whileDown).toEqual({ exitCode: 1, output: expect.stringContaining('cluster leave ID --unclean') })
    cluster.machine(5).failOpen({ code: 'EMFILE', path: '/orders-0/' })
    await startServing(cluster, 5)
    expect((await electUnclean(cluster)).output).toContain('broker 5, 3 has not reported its replica')
    cluster.machine(5).failOpen(null)
    await cluster.stop('graceful', 5)
    await startServing(cluster, 5)
    expect(await electUnclean(cluster)).toEqual({ exitCode: 1, output: expect.stringContaining('stop broker 4') })
    expect(cluster.partition(orders)?.leader).toBe(-1)
    await cluster.stop('graceful', 4)
    await cluster.sleep(3_000)
    expect((await electUnclean(cluster)).exitCode).toBe(0)
    await cluster.sleep(1_000)
    expect(await valuesOf(cluster, orders, 5)).toEqual(['kept'])
  })
})
