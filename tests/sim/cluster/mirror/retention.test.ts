// The retention of a copy must not delete records that its source still has.
import { controlMirrorApi, DELETION_PROTECTION } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { createPartition, replicaOn, valuesOf } from '../partition-script.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { promote } from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const settings = { 'log.retention.check.interval.ms': '500', 'offsets.topic.num.partitions': '2' }
// Retention waits for the continuous backup.
const remote = {
  'remote.backup.interval.ms': '2000',
  'remote.storage.url': STORE_URL,
  'remote.log.manager.task.interval.ms': '500'
}
const CLUSTERS = { source: { brokers: 1, settings }, target: { settings: { ...settings, ...remote } } }
const VALUES = Array.from('abcde', letter => letter.repeat(400))

/** Mirrors a topic whose records expire after 20 s. */
async function mirrorExpiring(sim: SimMirror, isStandby = false, enabledSetting?: string) {
  const from = await createPartition(sim.source, 'orders', [1], { 'segment.bytes': '1024', 'retention.ms': '20000' })
  for (const value of VALUES) await sim.source.produce(from, [value])
  await sim.createMirror({ isStandby, replicationFactor: 3 })
  const to = { topic: await sim.caughtUp('orders'), index: 0 }
  if (enabledSetting) expect(await sim.target.admin.setConfig(to.topic, enabledSetting, 'true')).toBe('NONE')
  await sim.target.sleep(3_000)
  return { from, to }
}

const COPIES = [
  ['mirror', false, undefined],
  ['tiered mirror', false, 'remote.storage.enable'],
  ['protected mirror', false, DELETION_PROTECTION],
  ['standby', true, undefined],
  ['protected standby', true, DELETION_PROTECTION]
] as const

test.each(COPIES)('a paused %s keeps the records for which the source has raised its retention', (_, ...options) =>
  withSimMirror(CLUSTERS, async sim => {
    const { source, target } = sim
    const { from, to } = await mirrorExpiring(sim, options[0], options[1])
    await target.send(controlMirrorApi, { name: 'main', action: 'pause', topics: null })
    await source.admin.setConfig(from.topic, 'retention.ms', '-1')
    await target.sleep(25_000)
    await target.send(controlMirrorApi, { name: 'main', action: 'resume', topics: null })
    await target.sleep(2_000)
    expect((await promote(sim)).error).toBe('NONE')
    expect(await valuesOf(target, to)).toEqual(VALUES)
    await target.admin.setConfig(to.topic, DELETION_PROTECTION, 'false')
    await target.admin.setConfig(to.topic, 'retention.ms', '1')
    await target.sleep(5_000)
    expect(await valuesOf(target, to)).toEqual([])
  })
)

test.each(COPIES)('every replica of a %s frees the segments that have expired at the source', (_, ...options) =>
  withSimMirror(CLUSTERS, async sim => {
    const { target } = sim
    const { to } = await mirrorExpiring(sim, options[0], options[1])
    await target.sleep(25_000)
    expect(await valuesOf(target, to)).toEqual([])
    for (const id of target.ids) expect(replicaOn(target, to, id)?.log.sizeBytes).toBeLessThan(1024)
  })
)

test.each([
  ['cleanup.policy', 'delete'],
  ['min.compaction.lag.ms', '3600000']
])('a copy does not compact the records that were written after the source has changed %s', (name, value) => {
  const cluster = { brokers: 1, settings: { 'log.cleaner.backoff.ms': '200' } }
  return withSimMirror({ source: cluster, target: cluster }, async sim => {
    const { source, target } = sim
    const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '1024', 'min.cleanable.dirty.ratio': '0.01' }
    const from = await createPartition(source, 'orders', [1], configs)
    await sim.createMirror()
    const to = { topic: await sim.caughtUp('orders'), index: 0 }
    await target.sleep(2_000)
    await source.admin.setConfig(from.topic, name, value)
    for (const each of VALUES) await source.produce(from, [{ key: 'key', value: each }]).then(() => source.sleep(500))
    await target.sleep(20_000)
    expect(await valuesOf(target, to)).toEqual(VALUES)
  })
})
