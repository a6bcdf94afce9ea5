// A standby must delete the records before skipped offsets, which may have had their tombstones, before it is used.
import { controlMirrorApi, promoteMirrorApi } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { createPartition, replicaOn, valuesOf } from '../partition-script.ts'
import { nextCut, restoreLastCut } from '../remote/backup-script.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { backUpCluster } from './cluster-backup.ts'
import { leaderOf, promote } from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const settings = { 'offsets.topic.num.partitions': '2' }
const CLUSTERS = { source: { brokers: 1 }, target: { settings } }

function control({ target }: SimMirror, action: string) {
  return target.send(controlMirrorApi, { name: 'main', action, topics: null })
}

/** Stores a cut beyond a skipped offset. The slow replicas keep the record before it until `release` is called. */
async function skipOffset(sim: SimMirror, slow: 'leader' | 'followers', isTiered = false) {
  const { source, target } = sim
  const from = await createPartition(source, 'orders', [1])
  await source.produce(from, ['stale'])
  await sim.createMirror({ isStandby: true, replicationFactor: 3 })
  const to = { topic: await sim.caughtUp('orders'), index: 0 }
  if (isTiered) await target.admin.setConfig(to.topic, 'remote.storage.enable', 'true')
  await target.sleep(3_000)
  await control(sim, 'pause')
  await target.sleep(1_000)
  const replicas = target.ids.flatMap(id => replicaOn(target, to, id) ?? [])
  const spies = replicas
    .filter(({ isLeader }) => isLeader === (slow === 'leader'))
    .map(replica => vi.spyOn(replica, 'moveLogStart').mockReturnValue())
  for (const value of ['skipped', 'kept']) await source.produce(from, [value])
  await source.admin.deleteRecords(from, 2)
  await control(sim, 'resume')
  await target.until(() => (target.image.topicByName('orders')?.cut?.endOffsets[0] === 3 ? null : 'no cut'))
  const release = (): void => {
    for (const spy of spies) spy.mockRestore()
  }
  return { to, release }
}

test('a promotion waits until the followers have deleted the records too, and says so', () =>
  withSimMirror(CLUSTERS, async sim => {
    const { target } = sim
    const { to, release } = await skipOffset(sim, 'followers')
    const { blockers } = await target.send(promoteMirrorApi, { name: 'main', topics: null, isForced: true })
    await target.stop('kill', leaderOf(target, to))
    await target.sleep(5_000)
    release()
    await target.sleep(3_000)
    expect(target.image.topicByName('orders')?.mirror?.state).toBe('promoted')
    expect(await valuesOf(target, to)).toEqual(['kept'])
    expect(blockers[0]?.message).toContain('not deleted')
  }))

test('deleting the mirror deletes the records', () =>
  withSimMirror(CLUSTERS, async sim => {
    const { to, release } = await skipOffset(sim, 'leader')
    // The periodic deletion of this leadership never succeeds.
    const leader = sim.target.machine(leaderOf(sim.target, to)).running?.partitions.leaderById(to.topic.id, 0)
    if (typeof leader === 'object') vi.spyOn(leader, 'deleteRecordsBefore').mockReturnValue(0)
    release()
    await control(sim, 'delete')
    await promote(sim, { isForced: true })
    expect(await valuesOf(sim.target, to)).toEqual(['kept'])
  }))

test('the next leader deletes the records, if the leader crashes when the mirror is deleted', () =>
  withSimMirror(CLUSTERS, async sim => {
    const { target } = sim
    const { to, release } = await skipOffset(sim, 'leader')
    await control(sim, 'delete')
    await target.stop('kill', leaderOf(target, to))
    release()
    await target.sleep(10_000)
    await promote(sim, { isForced: true })
    expect(await valuesOf(target, to)).toEqual(['kept'])
  }))

test('the commit that stores the cut trims a tiered partition', () => {
  const withStore = { ...settings, 'remote.storage.url': STORE_URL, 'remote.backup.interval.ms': '0' }
  return withSimMirror({ ...CLUSTERS, target: { settings: withStore } }, async sim => {
    const startOffsets = new Set()
    sim.world.loop.afterEach(() => {
      const { image } = sim.target
      const topic = image.topicByName('orders')
      if (topic?.cut?.endOffsets[0] === 3) startOffsets.add(image.remote.logOf(topic.id, 0)?.startOffset)
    })
    const { to } = await skipOffset(sim, 'leader', true)
    await control(sim, 'delete')
    await promote(sim, { isForced: true })
    expect(await valuesOf(sim.target, to)).toEqual(['kept'])
    expect([...startOffsets]).toEqual([2])
  })
})

test('the continuous backup omits the records', () => {
  const withBackup = { ...settings, 'remote.storage.url': STORE_URL, 'remote.backup.interval.ms': '2000' }
  return withSimMirror({ ...CLUSTERS, target: { settings: withBackup } }, async sim => {
    const { target } = sim
    const { to } = await skipOffset(sim, 'leader')
    await nextCut(target)
    await restoreLastCut(target)
    withBackup['remote.storage.url'] = `${STORE_URL}-restored`
    target.start(...target.ids)
    await target.healed()
    expect(await valuesOf(target, to)).toEqual(['kept'])
  })
})

test('a cluster backup waits until the records are deleted', () =>
  withSimMirror(CLUSTERS, async sim => {
    const { target } = sim
    const { release } = await skipOffset(sim, 'leader')
    await target.sleep(500)
    const { topics } = await backUpCluster(target, { onRetry: release })
    expect(topics.find(({ name }) => name === 'orders')?.partitions).toMatchObject([{ startOffset: 2, endOffset: 3 }])
  }))
