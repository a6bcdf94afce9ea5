// A standby shows and keeps only what its stored cut contains, and a forced failover returns to that cut.
import { createRequire } from 'node:module'
import { commitOffsets, coordinatorOf } from '@streambus/client'
import {
  alterMirrorApi,
  controlMirrorApi,
  endTxnApi,
  holdCommitsApi,
  listOffsetsApi,
  offsetFetchApi,
  promoteMirrorApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import { PartitionLedger } from '../../../faults/safety/ledger.ts'
import { initProducerId, produce, TransactionalProducer } from '../../../faults/safety/producers.ts'
import { errorName, type PartitionRef, retrying } from '../../../faults/safety/session.ts'
import { createPartition, logged, replicaOn, valuesOf } from '../partition-script.ts'
import { WireSource } from '../parts.ts'
import { nextCut } from '../remote/backup-script.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { STORE_URL } from '../tiered-topic.ts'
import { backUpCluster } from './cluster-backup.ts'
import { withSimMirror } from './scripted.ts'
import type { SimMirror } from './sim-mirror.ts'

const Cluster: typeof SimCluster = createRequire(import.meta.url)('../sim-cluster.ts').SimCluster
const settings = { 'transaction.state.log.num.partitions': '3', 'offsets.topic.num.partitions': '3' }
const CLEANUP = { ...settings, 'log.cleaner.backoff.ms': '500', 'log.retention.check.interval.ms': '500' }
const SMALL = { source: { settings }, target: { settings } }

function copyOf({ target }: SimMirror, name: string): PartitionRef {
  return { topic: { name, id: target.image.topicByName(name)?.id ?? '' }, index: 0 }
}

function untilCut({ target }: SimMirror, name: string, ...offsets: number[]): Promise<void> {
  const ends = () => target.image.topicByName(name)?.cut?.endOffsets.join()
  return target.until(() => (ends() === offsets.join() ? null : `the cut of ${name} is at [${ends()}]`))
}

/** Makes every cut fail while the copy continues: source broker 3 has a partition's only replica, and stops. */
async function stopCuts(sim: SimMirror): Promise<void> {
  await createPartition(sim.source, 'offline', [3])
  await untilCut(sim, 'offline', 0)
  await sim.source.stop('graceful', 3)
}

async function failOver(sim: SimMirror): Promise<void> {
  sim.cutLink()
  await sim.target.send(promoteMirrorApi, { name: 'main', topics: null, isForced: true })
  const pending = () => [...sim.target.image.topics()].find(({ mirror }) => mirror && mirror.state !== 'promoted')
  await sim.target.until(() => pending()?.name ?? null)
  await sim.target.healed()
}

async function delayed<T>(cluster: SimCluster, ms: number, response: Promise<T>): Promise<T> {
  const result = await response
  await cluster.sleep(ms)
  return result
}

function requireSuccess(errorCode = -1): void {
  if (errorCode !== 0) throw new Error(errorName(errorCode))
}

function committedOffset(cluster: SimCluster, groupId: string): Promise<number | undefined> {
  const session = cluster.session()
  return retrying(session, async () => {
    const request = { groups: [{ groupId, topics: [{ name: 'input', partitionIndexes: [0] }] }], requireStable: true }
    const connection = await coordinatorOf(session.client, groupId)
    const [group] = (await connection.send(offsetFetchApi, request, { version: 8 })).groups
    const result = group?.topics[0]?.partitions[0]
    requireSuccess(group?.errorCode || result?.errorCode)
    return result?.committedOffset
  })
}

/** An exactly-once application. Each transaction writes one record to every output, and commits the next offset. */
async function runApplication(source: SimCluster, outputs: readonly PartitionRef[], isOver: () => boolean) {
  const session = source.session()
  const transactionalId = 'app'
  let id = await initProducerId(session, transactionalId)
  for (let offset = 1; !isOver(); offset++) {
    for (const output of outputs) {
      const builder = new RecordBatchBuilder()
      builder.append({ key: null, value: Buffer.from(`${offset}`), timestamp: session.clock.wallMs() })
      const records = builder.build({ ...id, baseSequence: 0, isTransactional: true })
      expect((await retrying(session, () => produce(session, output, { records, transactionalId }))).error).toBe('NONE')
    }
    const topics = [
      { name: 'input', partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }] }
    ]
    await retrying(session, async () => {
      const connection = await coordinatorOf(session.client, 'app')
      const response = await connection.send(
        txnOffsetCommitApi,
        { transactionalId, groupId: 'app', ...id, topics },
        { version: 5 }
      )
      requireSuccess(response.topics[0]?.partitions[0]?.errorCode)
    })
    id = await retrying(session, async () => {
      const connection = await coordinatorOf(session.client, transactionalId, 'transaction')
      const { errorCode, producerId, producerEpoch } = await connection.send(endTxnApi, {
        transactionalId,
        ...id,
        committed: true
      })
      requireSuccess(errorCode)
      return { producerId, producerEpoch }
    })
  }
}

test('every cut, and a forced failover, has whole transactions and their group offset', () =>
  withSimMirror(
    { source: { settings, delayMsMax: 10, diskMsMax: 20 }, target: { settings, brokers: 5 } },
    async sim => {
      const { source, target } = sim
      await source.produce(await createPartition(source, 'input', [1, 2, 3]), Array(1_000).fill('x'))
      const outputs = [await createPartition(source, 'left', [2, 3, 1]), await createPartition(source, 'right', [3])]
      await sim.createMirror({ isStandby: true })
      let isOver = false
      const application = runApplication(source, outputs, () => isOver)
      const cutOf = (name: string) => target.image.topicByName(name)?.cut
      const offsetOfCut = () => cutOf('input')?.groups[0]?.offsets[0]?.offset ?? 0
      const untilNextCut = (last = offsetOfCut()) => target.until(() => (offsetOfCut() > last ? null : 'no new cut'))
      await untilNextCut()
      // Without the hold, the application would commit between the reads of the group offsets and the end offsets.
      const { groups } = await target.machine(target.controllerId ?? 1).running!.mirrors.load()
      const readSource = groups.readSource.bind(groups)
      vi.spyOn(groups, 'readSource').mockImplementation(link => delayed(source, 250, readSource(link)))
      for (let count = 0; count < 3; count++) {
        await untilNextCut()
        // A committed transaction takes two offsets: its record and its marker.
        for (const name of ['left', 'right']) expect((cutOf(name)?.endOffsets[0] ?? 0) >> 1).toBe(offsetOfCut())
      }
      for (const cluster of [target, source]) {
        await cluster.stop('kill', cluster.controllerId ?? 1)
        cluster.start(...cluster.ids)
        await untilNextCut()
      }
      await target.sleep(600)
      isOver = true
      await failOver(sim)
      await application
      const length = (await committedOffset(target, 'app')) ?? 0
      expect(length).toBeGreaterThan(12)
      for (const name of ['left', 'right'])
        expect(await valuesOf(target, copyOf(sim, name))).toEqual(Array.from({ length }, (_, i) => `${i + 1}`))
    }
  ))

test('a transaction whose marker is beyond the cut is unreadable after a restart, and a failover aborts it', () =>
  withSimMirror(SMALL, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1, 2, 3])
    await source.produce(orders, ['a'])
    const producer = new TransactionalProducer(source.session(), 't')
    await producer.write(new PartitionLedger(orders, false), 1)
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'orders', 2)
    await stopCuts(sim)
    await producer.end('commit')
    await source.produce(orders, ['b'])
    await sim.caughtUp('orders')
    await target.stop('power', ...target.ids)
    target.start(...target.ids)
    const copy = copyOf(sim, 'orders')
    await target.healed({ mayHang: true })
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
    for (const [isolationLevel, offset] of [2, 1].entries()) {
      const response = await target.send(
        listOffsetsApi,
        { replicaId: -1, isolationLevel, topics },
        target.partition(copy)?.leader
      )
      expect(response.topics[0]?.partitions[0]?.offset).toBe(offset)
    }
    for (const id of target.ids) expect(await valuesOf(target, copy, id)).toEqual(['a'])
    await failOver(sim)
    expect(await target.produce(copy, ['c'])).toBe(3)
    expect(await valuesOf(target, copy)).toEqual(['a', 'c'])
  }))

// A backup also protects records from cleanup, so one run has none.
test.each([false, true])('cleanup and uploads stop at the cut, and continue with the next (backup: %s)', hasBackup => {
  const remote = {
    'remote.storage.url': STORE_URL,
    'remote.backup.interval.ms': hasBackup ? '1000' : '0',
    'remote.log.manager.task.interval.ms': '500'
  }
  const options = {
    source: { settings: { ...settings, 'log.cleaner.backoff.ms': '3600000' } },
    target: { settings: { ...CLEANUP, ...remote } }
  }
  return withSimMirror(options, async sim => {
    const { source, target } = sim
    const policies = {
      compacted: { 'cleanup.policy': 'compact' },
      retained: { 'retention.bytes': '1' },
      tiered: {},
      purged: {}
    }
    const partitions: PartitionRef[] = []
    for (const [name, policy] of Object.entries(policies))
      partitions.push(await createPartition(source, name, [1], { 'segment.bytes': '1024', ...policy }))
    const write = (letter: string) =>
      Promise.all(partitions.map(each => source.produce(each, [{ key: 'k', value: letter.repeat(400) }])))
    await sim.createMirror({ isStandby: true })
    expect(await target.admin.setConfig(copyOf(sim, 'tiered').topic, 'remote.storage.enable', 'true')).toBe('NONE')
    await write('a')
    for (const name in policies) await untilCut(sim, name, 1)
    await stopCuts(sim)
    for (const letter of 'bcdef') await write(letter)
    for (const name in policies) await sim.caughtUp(name)
    expect(await source.admin.deleteRecords(partitions[3] as PartitionRef, 4)).toBe(true)
    await target.sleep(5_000)
    const backup = hasBackup ? await nextCut(target) : null
    for (const name in policies) {
      expect(await valuesOf(target, copyOf(sim, name)), name).toEqual(['a'.repeat(400)])
      if (backup !== null) expect(backup.values(copyOf(sim, name)), name).toHaveLength(1)
    }
    const uploadedEnd = () => target.image.remote.logOf(copyOf(sim, 'tiered').topic.id, 0)?.endOffset ?? 0
    expect(uploadedEnd()).toBe(0)
    // A copy follows its source's retention, which runs at once when it is lowered.
    await source.admin.setConfig((partitions[1] as PartitionRef).topic, 'retention.bytes', '0')
    source.start(3)
    await untilCut(sim, 'tiered', 6)
    await target.sleep(5_000)
    expect(uploadedEnd()).toBe(4)
    for (const name of ['compacted', 'retained', 'purged'])
      expect((await valuesOf(target, copyOf(sim, name))).length, name).toBeLessThan(4)
  })
})

test('a cut with a transaction also has its new topic and its new partition', () =>
  withSimMirror(SMALL, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1, 2, 3])
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'orders', 0)
    const producer = new TransactionalProducer(source.session(), 't')
    const commitWith = async (other: PartitionRef, endOffset: number) => {
      for (const each of [other, orders]) await producer.write(new PartitionLedger(each, false), 1)
      await producer.end('commit')
      await target.until(() => (target.image.topicByName('orders')?.cut?.endOffsets[0] === endOffset ? null : 'no cut'))
      expect(target.image.topicByName(other.topic.name)?.cut?.endOffsets[other.index]).toBe(2)
    }
    await commitWith(await createPartition(source, 'invoices', [2]), 2)
    await source.admin.addPartition(orders.topic, 2, null)
    await commitWith({ ...orders, index: 1 }, 4)
  }))

test('cuts continue without a deleted topic, and without one that cannot be mirrored', () =>
  withSimMirror({ source: { brokers: 1 }, target: { brokers: 1 } }, async sim => {
    const { source, target } = sim
    const [orders, deleted] = [
      await createPartition(source, 'orders', [1]),
      await createPartition(source, 'deleted', [1])
    ]
    await source.produce(deleted, ['kept'])
    await target.produce(await createPartition(target, 'taken', [1]), ['local'])
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'deleted', 1)
    await source.admin.deleteTopic(deleted.topic)
    await createPartition(source, 'taken', [1])
    await source.produce(orders, ['a'])
    await untilCut(sim, 'orders', 1)
    await logged(target, 'a failover may split its transactions')
    expect(await valuesOf(target, copyOf(sim, 'deleted'))).toEqual(['kept'])
  }))

test('an idle standby writes no metadata, a new cut wakes fetches, and a stall is reported', () =>
  withSimMirror({ source: { brokers: 1 }, target: { brokers: 1 } }, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1])
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'orders', 0)
    const { partitions, mirrors } = target.machine(1).running!
    const wake = vi.fn(() => replicaOn(target, orders, 1)?.lastStableOffset)
    for (const leadership of partitions.leaderships())
      if (leadership.replica.topic === 'orders') leadership.watch({ wake })
    await source.produce(orders, ['a'])
    await target.sleep(5_000)
    expect(wake).toHaveLastReturnedWith(1)
    const { metadataIndex } = target
    await target.sleep(10_000)
    expect(target.metadataIndex).toBe(metadataIndex)
    expect(mirrors.loaded?.standby.cutAgeMs('main')).toBeLessThan(2_000)
    sim.cutLink()
    await logged(target, 'the standby stores no new cut')
    expect(mirrors.loaded?.standby.cutAgeMs('main')).toBeGreaterThan(59_000)
    sim.restoreLink()
    await source.produce(orders, ['b'])
    await untilCut(sim, 'orders', 2)
  }))

test("a standby's hold does not exclude a backup's, and expires first", () =>
  withSimMirror({ source: { brokers: 1 }, target: { brokers: 1 } }, async ({ source }) => {
    const send = (release: boolean) =>
      Promise.all(
        [true, false].map(async isPeriodic =>
          errorName((await source.send(holdCommitsApi, { holdId: `${isPeriodic}`, release, isPeriodic })).errorCode)
        )
      )
    expect(await send(false)).toEqual(['NONE', 'NONE'])
    await source.sleep(2_100)
    expect(await send(true)).toEqual(['REQUEST_TIMED_OUT', 'NONE'])
  }))

test('on a slow network, cuts continue while a source broker hangs, and hold commits for a tenth of the time', () =>
  withSimMirror({ source: { settings, delayMsMax: 50 }, target: { brokers: 1 } }, async sim => {
    const { source } = sim
    const input = await createPartition(source, 'input', [2, 3, 1])
    let count = 0
    await runApplication(source, [input], () => count++ > 0)
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'input', 2)
    const { hold } = source.machine(2).running!.coordinators.transactions
    let heldSamples = 0
    for (let sample = 0; sample < 300; sample++) {
      void hold.run('sample', async () => {})
      if (hold.whenReleased('sample') !== null) heldSamples++
      await source.sleep(50)
    }
    expect(heldSamples).toBeGreaterThan(0)
    expect(heldSamples).toBeLessThan(40)
    source.pause(1)
    await source.sleep(10_000)
    await source.produce(input, ['a'])
    await untilCut(sim, 'input', 3)
  }))

/** Runs `backup --cluster`, and resolves with the end offset of each topic's first partition. */
async function backUp(
  cluster: SimCluster,
  source = new WireSource(cluster.session().client)
): Promise<Record<string, number | undefined>> {
  const { topics } = await backUpCluster(cluster, { source })
  return Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions[0]?.endOffset]))
}

test('a cluster backup waits for a leader that lacks the stored cut, and accepts a new leader beyond that cut', () =>
  withSimMirror(SMALL, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1, 2, 3])
    await sim.createMirror({ isStandby: true })
    await source.produce(orders, ['a'])
    await untilCut(sim, 'orders', 1)
    await target.sleep(100)
    const leader = target.partition(copyOf(sim, 'orders'))?.leader ?? 1
    const replica = replicaOn(target, orders, leader)!
    const lag = vi.spyOn(replica, 'updateLimits').mockReturnValue()
    await source.produce(orders, ['b'])
    await untilCut(sim, 'orders', 2)
    await expect.soft(backUp(target)).rejects.toThrow('stored cut')
    lag.mockRestore()
    await stopCuts(sim)
    await source.produce(orders, ['c'])
    await sim.caughtUp('orders')
    await target.stop('graceful', leader)
    target.start(leader)
    await target.healed({ mayHang: true })
    expect(await backUp(target)).toMatchObject({ orders: 2 })
  }))

test('a backup of a busy standby has the records and the group offsets of one cut', () => {
  const backup = { 'remote.storage.url': STORE_URL, 'remote.backup.interval.ms': '1000' }
  const options = {
    source: { settings, delayMsMax: 20 },
    target: { settings: { ...settings, ...backup }, delayMsMax: 20 }
  }
  return withSimMirror(options, async sim => {
    const { source, target } = sim
    await source.produce(await createPartition(source, 'input', [1]), Array(1_000).fill('x'))
    const output = await createPartition(source, 'output', [2])
    await sim.createMirror({ isStandby: true })
    let isOver = false
    const application = runApplication(source, [output], () => isOver)
    await target.until(() => (target.image.topicByName('input')?.cut?.groups.length ? null : 'no cut has the group'))
    for (let count = 0; count < 6; count++) {
      const cut = await nextCut(target)
      const offsets = await cut.groupOffsets(copyOf(sim, 'input').topic, 'app')
      expect(offsets).toEqual([cut.values(copyOf(sim, 'output')).length])
    }
    // Without the hold, each attempt of this slow backup would see a new cut after it has read the metadata.
    const slow = new WireSource(target.session().client)
    const metadata = slow.metadata.bind(slow)
    vi.spyOn(slow, 'metadata').mockImplementation(withRecords =>
      delayed(target, withRecords ? 4_000 : 0, metadata(withRecords))
    )
    expect((await backUp(target, slow))['output']).toBeGreaterThan(0)
    isOver = true
    await application
  })
})

test('the first copy of an added topic does not stall the cuts, and a failover warns of each incomplete topic', () =>
  withSimMirror({ source: { brokers: 1 }, target: { brokers: 1 } }, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1])
    const large = await createPartition(source, 'large', [1], { 'segment.bytes': '1048576' })
    const deleted = await createPartition(source, 'deleted', [1])
    for (let count = 0; count < 200; count++) await source.produce(large, ['x'.repeat(20_000)])
    const definition = { isStandby: true, bytesPerSecond: 20_000 }
    await sim.createMirror({ ...definition, topics: 'orders|deleted' })
    await untilCut(sim, 'orders', 0)
    await source.admin.deleteTopic(deleted.topic)
    await createPartition(source, 'deleted', [1])
    await sim.createMirror({ ...definition, isNew: false })
    await logged(target, 'cuts continue without topic large')
    await source.produce(orders, ['a'])
    await untilCut(sim, 'orders', 1)
    const dryRun = { name: 'main', topics: ['large', 'deleted'], isForced: true, validateOnly: true }
    const warnings = (await target.send(promoteMirrorApi, dryRun)).blockers.filter(({ kind }) => kind.includes('cut'))
    expect(Object.fromEntries(warnings.map(({ subject, message }) => [subject, message]))).toEqual({
      orders: expect.stringContaining('not promoted with the others'),
      large: expect.stringContaining('leaves it empty'),
      deleted: expect.stringContaining('has failed')
    })
    await sim.createMirror({ isStandby: true, isNew: false })
    await untilCut(sim, 'large', 200)
  }))

test('a failover warns of split transactions if all topics have failed, each at another cut', () =>
  withSimMirror({ source: { brokers: 1 }, target: { brokers: 1 } }, async sim => {
    const { source, target } = sim
    const partitions = [await createPartition(source, 'a', [1]), await createPartition(source, 'b', [1])]
    await sim.createMirror({ isStandby: true })
    for (const { topic } of partitions) {
      await untilCut(sim, topic.name, 0)
      await source.admin.deleteTopic(topic)
      await createPartition(source, topic.name, [1])
      await target.until(() => (target.image.topicByName(topic.name)?.mirror?.failure ? null : 'it has not failed'))
    }
    const dryRun = { name: 'main', topics: null, isForced: true, validateOnly: true }
    expect((await target.send(promoteMirrorApi, dryRun)).blockers).toMatchObject([{ subject: 'a' }, { subject: 'b' }])
  }))

test('large cuts are stored less often', () =>
  withSimMirror({ source: { brokers: 1, settings }, target: { brokers: 1, settings } }, async sim => {
    const { source, target } = sim
    const orders = await createPartition(source, 'orders', [1])
    const { client } = source.session()
    const offsets = [{ topic: 'orders', partition: 0, offset: 0, metadata: 'x'.repeat(4_000) }]
    for (let count = 0; count < 250; count++) await commitOffsets(client, `group-${count}`, offsets)
    await sim.createMirror({ isStandby: true })
    await untilCut(sim, 'orders', 0)
    const startMs = target.nowMs
    await source.produce(orders, ['a'])
    await untilCut(sim, 'orders', 1)
    expect(target.nowMs - startMs).toBeGreaterThan(3_000)
  }))

test('a standby of a standby has the records and the group offsets of one cut', () =>
  withSimMirror({ source: { settings, delayMsMax: 20 }, target: { settings } }, async sim => {
    const { source, target } = sim
    const third = new Cluster({ brokers: 1, seed: 1, name: 'third', settings }, sim.world)
    third.start(1)
    await third.healed()
    await source.produce(await createPartition(source, 'input', [1]), Array(1_000).fill('x'))
    const output = await createPartition(source, 'output', [2])
    await sim.createMirror({ isStandby: true })
    const { groups } = await third.machine(1).running!.mirrors.load()
    const readSource = groups.readSource.bind(groups)
    vi.spyOn(groups, 'readSource').mockImplementation(link => delayed(source, 1_500, readSource(link)))
    let isOver = false
    const application = runApplication(source, [output], () => isOver)
    await target.sleep(5_000)
    await third.send(alterMirrorApi, { name: 'chain', bootstrap: target.bootstrap, topics: '.*', isStandby: true })
    const cutOf = (name: string) => third.image.topicByName(name)?.cut
    const groupOffset = () => cutOf('input')?.groups[0]?.offsets[0]?.offset ?? 0
    for (let count = 0; count < 3; count++) {
      const last = groupOffset()
      await third.until(() => (groupOffset() > last ? null : 'no new cut'))
      expect((cutOf('output')?.endOffsets[0] ?? 0) >> 1).toBe(groupOffset())
    }
    isOver = true
    await application

    // A leader that has not applied its cluster's latest cut reports a lower end offset.
    const listOffsets = Reflect.get(WireSource.prototype, 'listOffsets')
    const spy = vi.spyOn(WireSource.prototype, 'listOffsets').mockImplementation(async function (
      this: WireSource,
      ...args
    ) {
      const offsets = await listOffsets.apply(this, args)
      return args[2] === 'end' ? offsets.map(offset => offset - 1) : offsets
    })
    await third.sleep(60_000)
    await logged(third, "does not end at the standby's stored cut")
    spy.mockRestore()
  }))

test('a topic that is discovered during a forced failover gets no later cut, and is promoted with the others', () =>
  withSimMirror(SMALL, async sim => {
    const { source, target } = sim
    await createPartition(source, 'orders', [1, 2, 3])
    await sim.createMirror({ isStandby: true, replicationFactor: 1 })
    await untilCut(sim, 'orders', 0)
    const leader = target.partition(copyOf(sim, 'orders'))?.leader ?? 1
    await target.stop('graceful', leader)
    await target.sleep(2_000)
    const request = { name: 'main', topics: null, isForced: true }
    const response = target.send(promoteMirrorApi, request, (leader % 3) + 1)
    await target.sleep(500)
    await source.produce(await createPartition(source, 'late', [1, 2, 3]), ['beyond the cut'])
    await target.sleep(9_000)
    target.start(leader)
    const { errorCode } = await response
    expect(await valuesOf(target, copyOf(sim, 'late'))).toEqual([])
    expect([errorCode, target.image.mirrors.links.get('main')?.isPromoted]).toEqual([0, true])
    // The promoted topics must not end a new mirror of the same name.
    await target.send(controlMirrorApi, { name: 'main', action: 'delete', topics: null })
    await source.produce(await createPartition(source, 'next', [1, 2, 3]), ['a'])
    await sim.createMirror({ isStandby: true, topics: 'next' })
    await untilCut(sim, 'next', 1)
  }))
