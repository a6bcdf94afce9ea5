// The comparison of a mirror with its source, while both clusters change.

import { readMirrorInventory, viaAnyBroker } from '@streambus/admin'
import { type CopyReport, verifyCopies } from '@streambus/admin/mirror'
import { deleteRecordsApi } from '@streambus/protocol'
import { ClusterClient, Connection } from '@streambus/wire-client'
import { expect, test, vi } from 'vitest'
import { withWireErrors } from '../client.ts'
import { createPartition } from '../partition-script.ts'
import { beginTransaction, leaderOf, mirrorOrders, promote } from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const settings = {
  'transaction.state.log.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'log.cleaner.backoff.ms': '300'
}
const OPTIONS = { source: { settings }, target: { settings } }
const EQUAL = { differences: [], unverified: [] }
const onFetch = (): void => undefined

/** A client that retries a refused connection, as the CLI's does. A session's own client does not. */
async function targetClient(sim: SimMirror): Promise<ClusterClient> {
  const { client, clock, dial } = sim.target.session()
  return new ClusterClient({
    bootstrap: (await client.retry(() => client.metadata([]))).brokers,
    clock,
    open: address =>
      Connection.open({ address, clock, clientId: 'verify', dial: () => withWireErrors(dial, clock)(address) })
  })
}

async function verify(sim: SimMirror, client?: ClusterClient): Promise<CopyReport> {
  const target = client ?? (await targetClient(sim))
  const source = sim.source.session().client
  const topics = (await readMirrorInventory(viaAnyBroker(target)))?.topics.filter(({ name }) => name === 'orders')
  return verifyCopies({ source, target, waitMs: 30_000, onFetch }, topics ?? [])
}

test('skips an open transaction, and finds that a forced promotion has aborted it', () =>
  withSimMirror(OPTIONS, async sim => {
    const { from } = await mirrorOrders(sim)
    await (await beginTransaction(sim.source, from, 'committed'))()
    const commit = await beginTransaction(sim.source, from, 'open')
    await sim.caughtUp('orders')
    expect(await verify(sim)).toMatchObject({
      ...EQUAL,
      partitions: [{ equalRecords: 3 }],
      skipped: [{ kind: 'open-transaction' }]
    })
    await promote(sim, { isForced: true })
    await commit()
    expect((await verify(sim)).differences).toMatchObject([{ kind: 'not-copied' }, { kind: 'missing' }])
  }))

test("ignores a promoted topic's own records, and continues after records that are deleted meanwhile", () =>
  withSimMirror(OPTIONS, async sim => {
    const { to } = await mirrorOrders(sim)
    await promote(sim, { isForced: true })
    await sim.target.produce(to, ['local'])
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }]
    const { client } = sim.target.session()
    // The first Fetch request calls `leader`, after the log start offset has been read.
    vi.spyOn(client, 'leader').mockImplementationOnce(async (...args) => {
      await sim.target.send(deleteRecordsApi, { topics, timeoutMs: 5_000 }, leaderOf(sim.target, to))
      return client.leader(...args)
    })
    const partitions = [{ startOffset: 1, endOffset: 2, equalRecords: 1 }]
    expect(await verify(sim, client)).toMatchObject({ ...EQUAL, partitions, skipped: [{ kind: 'deleted-at-target' }] })
  }))

test('does not report the records written after a concurrent promotion as differences', () =>
  withSimMirror(OPTIONS, async sim => {
    const { to } = await mirrorOrders(sim)
    const [source, target] = [sim.source.session().client, sim.target.session().client]
    const topics = (await readMirrorInventory(viaAnyBroker(target)))?.topics ?? []
    await promote(sim, { isForced: true })
    await sim.target.produce(to, ['local'])
    await expect(verifyCopies({ source, target, waitMs: 0, onFetch }, topics)).rejects.toThrow('promoted during')
  }))

test.each([false, true])('accepts a compacted topic during writes and a failover (standby: %s)', isStandby =>
  withSimMirror(OPTIONS, async sim => {
    const configs = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0.01' }
    const from = await createPartition(sim.source, 'orders', sim.source.ids, configs)
    await sim.createMirror({ isStandby, replicationFactor: 3 })
    const to = { topic: await sim.caughtUp('orders'), index: 0 }
    const reports: Promise<CopyReport>[] = []
    for (let index = 0; index < 60; index++) {
      await sim.source.produce(from, [{ key: `${index % 4}`, value: index % 7 === 0 ? null : `${index}` }])
      if (index % 3 === 0) reports.push(verify(sim))
      if (index === 30) await sim.target.stop('graceful', leaderOf(sim.target, to))
      await sim.source.sleep(150)
    }
    const results = await Promise.all(reports)
    for (const report of results) expect(report).toMatchObject(EQUAL)
    expect(results.some(({ partitions }) => partitions[0]?.compactedRecords)).toBe(true)
  })
)
