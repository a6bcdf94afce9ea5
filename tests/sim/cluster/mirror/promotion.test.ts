import { controlMirrorApi, DELETION_PROTECTION, describeMirrorsApi, promoteMirrorApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import {
  batchOf,
  beginTransaction,
  contents,
  leaderOf,
  mirrorOrders,
  produceOnce,
  promote
} from './promotion-script.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const OPTIONS = { source: { brokers: 1 } }

const stateOf = ({ target }: SimMirror, name = 'orders') => target.image.topicByName(name)?.mirror?.state
const isEnded = ({ target }: SimMirror) => target.image.mirrors.links.get('main')?.isPromoted
const control = ({ target }: SimMirror, action: string) =>
  target.send(controlMirrorApi, { name: 'main', action, topics: null })
const status = async ({ target }: SimMirror) => JSON.stringify(await target.send(describeMirrorsApi, { name: 'main' }))
const untilPromoted = (sim: SimMirror) => sim.target.until(() => (stateOf(sim) === 'promoted' ? null : 'not promoted'))

test('chosen topics are promoted through a broker without a replica, and the others are still copied', () =>
  withSimMirror({ ...OPTIONS, target: { brokers: 5 } }, async sim => {
    const { target } = sim
    const { from, to } = await mirrorOrders(sim)
    const broker = target.ids.find(id => !target.partition(to)?.replicas.includes(id) && id !== target.controllerId)
    expect(await promote(sim, { validateOnly: true })).toMatchObject({ error: 'NONE', blockers: [] })
    expect((await promote(sim, { name: 'typo' })).error).toBe('RESOURCE_NOT_FOUND')
    for (const topics of [[], ['orders', 'typo']])
      expect((await promote(sim, { topics })).error).toBe('INVALID_REQUEST')
    expect((await promote(sim, { topics: ['other'] }, broker)).error).toBe('NONE')
    expect([stateOf(sim, 'other'), stateOf(sim), isEnded(sim)]).toEqual(['promoted', 'mirroring', false])
    await sim.source.produce(from, ['c'])
    const result = await promote(sim, {}, broker)
    expect(result.topics[0]).toMatchObject({ name: 'orders', state: 'promoted', endOffsets: [3] })
    expect(isEnded(sim)).toBe(true)
    expect(await target.produce(to, ['d'])).toBe(3)
    sim.cutLink()
    expect(await promote(sim)).toEqual(result)
  }))

test('a producer with the id and sequence number of a source producer is no duplicate (redpanda#28295, #31659)', () =>
  withSimMirror(OPTIONS, async sim => {
    const { from, to } = await mirrorOrders(sim)
    const producer = { producerId: 5, producerEpoch: 0, baseSequence: 0 }
    await produceOnce(sim.source, from, batchOf(sim.source, 'old', producer))
    await promote(sim)
    await sim.target.healed()
    await produceOnce(sim.target, to, batchOf(sim.target, 'new', producer))
    expect(await contents(sim.target, to)).toBe('0:a 1:b 2:old 3:new')
  }))

test('a producer, an open transaction, a pause and an unreachable source each block the promotion', () =>
  withSimMirror(OPTIONS, async sim => {
    const { from, to } = await mirrorOrders(sim)
    const expectBlocker = async (kind: string): Promise<void> => {
      expect(await promote(sim)).toMatchObject({ error: 'POLICY_VIOLATION', blockers: [kind] })
      expect([stateOf(sim), stateOf(sim, 'other')]).toEqual(['mirroring', 'mirroring'])
    }
    await Promise.all([
      expectBlocker('source-active'),
      sim.source.sleep(200).then(() => sim.source.produce(from, ['c']))
    ])
    const commit = await beginTransaction(sim.source, from, 'd')
    await expectBlocker('open-transaction')
    await commit()
    await control(sim, 'pause')
    await expectBlocker('paused')
    await control(sim, 'resume')
    sim.cutLink()
    await expectBlocker('source-unreachable')
    sim.restoreLink()
    await sim.target.sleep(15_000)
    expect(await promote(sim)).toMatchObject({ error: 'NONE', blockers: [] })
    expect(await contents(sim.target, to)).toBe('0:a 1:b 2:c 3:d')
  }))

test('a record that is copied after the checks cancels the promotion of all topics', () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { from, to } = await mirrorOrders(sim)
    const { controller } = target.machine(1).running ?? expect.unreachable()
    const execute = controller.execute.bind(controller)
    const startMs = target.nowMs
    controller.execute = async (...args) => {
      // The first command after the quiet period begins the promotion.
      if (target.nowMs - startMs >= 500) {
        controller.execute = execute
        await sim.source.produce(from, ['c'])
        await sim.caughtUp('orders')
      }
      return execute(...args)
    }
    expect(await promote(sim, {}, 1)).toMatchObject({ error: 'POLICY_VIOLATION', blockers: [] })
    expect([stateOf(sim), stateOf(sim, 'other'), isEnded(sim)]).toEqual(['mirroring', 'mirroring', false])
    await sim.source.produce(from, ['d'])
    await sim.caughtUp('orders')
    expect((await promote(sim)).blockers).toEqual([])
    expect(await contents(target, to)).toBe('0:a 1:b 2:c 3:d')
  }))

test.for(['promoting', 'promoted'])('a forced promotion aborts open transactions despite a power loss when %s', state =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { from, to } = await mirrorOrders(sim)
    await beginTransaction(sim.source, from, 'open')
    await sim.caughtUp('orders')
    sim.cutLink()
    promote(sim, { isForced: true }).catch(() => {})
    while (stateOf(sim) !== state) await target.sleep(0.1)
    await target.stop('power', ...target.ids)
    target.start(...target.ids)
    await untilPromoted(sim)
    await target.produce(to, ['c'])
    expect(await contents(target, to)).toBe('0:a 1:b 4:c')
    expect(target.image.topicByName('orders')?.mirror?.promotion?.endOffsets).toEqual([3])
  })
)

test('an offline partition blocks a checked promotion, and delays only its own topic in a forced one', () =>
  withSimMirror(OPTIONS, async sim => {
    const { to } = await mirrorOrders(sim, { replicationFactor: 1 })
    const leader = leaderOf(sim.target, to)
    await sim.target.stop('graceful', leader)
    await sim.target.sleep(3_000)
    expect((await promote(sim)).blockers).toEqual(['offline'])
    expect(await promote(sim, { isForced: true })).toMatchObject({
      error: 'REQUEST_TIMED_OUT',
      blockers: ['promotion-stalled']
    })
    expect([stateOf(sim), stateOf(sim, 'other'), isEnded(sim)]).toEqual(['promoting', 'promoted', false])
    await sim.target.sleep(3_000)
    expect(await status(sim)).toContain('the promotion waits for partition 0')
    sim.target.start(leader)
    await untilPromoted(sim)
    expect(isEnded(sim)).toBe(true)
  }))

test('the topics of a deleted mirror need a forced promotion', () =>
  withSimMirror(OPTIONS, async sim => {
    const { to } = await mirrorOrders(sim)
    await control(sim, 'delete')
    await sim.target.stop('kill', ...sim.target.ids)
    sim.target.start(...sim.target.ids)
    await sim.target.healed()
    expect((await promote(sim)).blockers).toEqual(['deleted'])
    expect((await promote(sim, { isForced: true })).error).toBe('NONE')
    expect(await sim.target.produce(to, ['c'])).toBe(2)
  }))

test('a checked promotion of a standby makes all records readable, and a forced one only those of the cut', () =>
  withSimMirror(OPTIONS, async sim => {
    const { source, target } = sim
    const { from, to } = await mirrorOrders(sim, { isStandby: true })
    const other = { topic: await sim.caughtUp('other'), index: 0 }
    await source.produce({ topic: await sim.caughtUp('other', source), index: 0 }, ['x'])
    expect((await promote(sim, { topics: ['other'] })).blockers).toEqual([])
    await target.produce(other, ['y'])
    expect(await contents(target, other)).toBe('0:x 1:y')
    await beginTransaction(source, from, 'open')
    await target.until(() => (target.image.topicByName('orders')?.cut?.endOffsets[0] === 3 ? null : 'no cut'))
    await source.produce(from, ['beyond'])
    await sim.caughtUp('orders')
    sim.cutLink()
    expect((await promote(sim, { isForced: true })).topics[0]).toMatchObject({ state: 'promoted', endOffsets: [3] })
    await target.produce(to, ['c'])
    expect(await contents(target, to)).toBe('0:a 1:b 4:c')
  }))

test('a local transaction survives a failover, unless a rewind has removed its marker', () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { to } = await mirrorOrders(sim)
    await promote(sim)
    await (await beginTransaction(target, to, 'rewound'))()
    const partition = target.partition(to) ?? expect.unreachable()
    const [topicId, leaderEpoch] = [to.topic.id, partition.leaderEpoch + 1]
    const records = [
      { type: 'topic-rewinds', topicId, rewinds: [[{ leaderEpoch, offset: 3 }]] },
      { ...partition, type: 'partition', topicId, leaderEpoch, partitionEpoch: partition.partitionEpoch + 1 }
    ] as const
    await target.machine(1).running?.controller.execute(
      'change_mirror',
      () => ({ records, respond: () => null }),
      () => null
    )
    await target.healed()
    const commit = await beginTransaction(target, to, 'c')
    await target.stop('graceful', leaderOf(target, to))
    await commit()
    expect(await contents(target, to)).toBe('0:a 1:b 4:c')
  }))

test('a late write at the source is not copied, and is reported by a new controller and during an outage', () =>
  withSimMirror(OPTIONS, async sim => {
    const { target } = sim
    const { from, to } = await mirrorOrders(sim)
    await promote(sim)
    await target.produce(to, ['c', 'd', 'e'])
    await target.sleep(6_000)
    expect(await status(sim)).not.toContain('late-write')
    await sim.source.produce(from, ['x', 'y'])
    for (const fault of [() => target.stop('kill', target.controllerId ?? 1), async () => sim.cutLink()]) {
      await fault()
      await target.sleep(12_000)
      expect(await status(sim)).toContain('offsets 2 to 3 of partition 0')
    }
    expect(await contents(target, to)).toBe('0:a 1:b 2:c 3:d 4:e')
  }))

test('records that a forced promotion left behind do not page, and a later write pages for five minutes', () =>
  withSimMirror({ ...OPTIONS, target: { brokers: 1 } }, async sim => {
    const { from } = await mirrorOrders(sim, { replicationFactor: 1, groups: '' })
    const kindsAfter = async (ms: number): Promise<unknown> => {
      await sim.target.sleep(ms)
      return (await status(sim)).match(/late-write|records-left-behind/g)
    }
    await control(sim, 'pause')
    await sim.target.sleep(1_000)
    await sim.source.produce(from, ['c'])
    await promote(sim, { isForced: true })
    expect(await kindsAfter(6_000)).toEqual(['records-left-behind'])
    await sim.source.produce(from, ['d'])
    expect(await kindsAfter(60_000)).toEqual(['late-write'])
    expect(await kindsAfter(250_000)).toEqual(['records-left-behind'])
  }))

test('a missing credentials file is a blocker, and the preview of a forced promotion does not need it', () =>
  withSimMirror(OPTIONS, async sim => {
    await mirrorOrders(sim)
    const link = { ...(sim.target.image.mirrors.links.get('main') ?? expect.unreachable()), credentials: 'missing' }
    await sim.target.machine(1).running?.controller.execute(
      'change_mirror',
      () => ({ records: [{ type: 'mirror-link', name: 'main', link }], respond: () => null }),
      () => null
    )
    expect((await promote(sim)).blockers).toEqual(['source-unreachable'])
    expect((await promote(sim, { isForced: true, validateOnly: true })).blockers).toEqual([])
  }))

test('a promotion right after DeleteRecords at the source does not bring the records back', () =>
  withSimMirror(OPTIONS, async sim => {
    const { from, to } = await mirrorOrders(sim, { isStandby: true })
    const cutEnd = () => sim.target.image.topicByName('orders')?.cut?.endOffsets[0]
    await sim.source.produce(from, ['c'])
    await sim.target.until(() => (cutEnd() === 3 ? null : 'no cut'))
    await sim.source.admin.deleteRecords(from, 2)
    expect((await promote(sim)).error).toBe('NONE')
    await sim.target.healed()
    expect(await contents(sim.target, to)).toBe('2:c')
  }))

test('a deletion that waits for a stalled cut blocks the promotion, and the blocker names a remedy', () =>
  withSimMirror({ ...OPTIONS, source: { brokers: 3 } }, async sim => {
    const { source, target } = sim
    await source.admin.createTopic({ name: 'offline', assignment: [[3]] })
    const { from, to } = await mirrorOrders(sim, { isStandby: true })
    await source.stop('graceful', 3)
    await source.produce(from, ['c'])
    await source.admin.deleteRecords(from, 1)
    await target.sleep(5_000)
    const { blockers } = await target.send(promoteMirrorApi, { name: 'main', topics: ['orders'] })
    expect(blockers).toMatchObject([{ message: expect.stringContaining(`${DELETION_PROTECTION}=true`) }])
    await target.admin.setConfig(to.topic, DELETION_PROTECTION, 'true')
    expect((await promote(sim, { topics: ['orders'] })).error).toBe('NONE')
    expect(await contents(target, to)).toBe('0:a 1:b 2:c')
  }))
