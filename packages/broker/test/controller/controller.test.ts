import { Errors } from '@streambus/protocol'
import { ManualClock, MemoryDisk } from '@streambus/testkit'
import { describe, expect, test } from 'vitest'
import { type CreatedTopic, PARTITIONS_PER_REQUEST_MAX } from '../../src/controller/controller.ts'
import { SILENT_CONTROLLER_REPORTER } from '../../src/controller/controller-reporter.ts'
import type { MetadataImage } from '../../src/metadata/image.ts'
import { withSyncsCompleted, yieldToEventLoop } from '../completed.ts'
import { change, dump, newTopic, openController } from './harness.ts'

function codes(responses: readonly CreatedTopic[]): readonly number[] {
  return responses.map(({ errorCode }) => errorCode)
}

describe('the reporter', () => {
  test('reports the stages of a command; records are unapplied until the listeners finish', async () => {
    const notified: string[] = []
    const clock = new ManualClock()
    const { controller, store } = await openController({
      clock,
      reporter: {
        ...SILENT_CONTROLLER_REPORTER,
        queued: () => void notified.push('queued'),
        began: (event, queuedMs) => void notified.push(`began ${event} ${queuedMs}`),
        ended: (event, durationMs) => void notified.push(`ended ${event} ${durationMs}`)
      }
    })
    notified.length = 0
    const gate = Promise.withResolvers<void>()
    const reached = Promise.withResolvers<void>()
    controller.onImage(() => {
      reached.resolve()
      return gate.promise
    })
    expect(store.unappliedSinceMs).toBeNull()
    const creating = controller.createTopics([newTopic('t')], { validateOnly: false })
    const deleting = controller.deleteTopic('unknown')
    await reached.promise
    expect(store.unappliedSinceMs).toBe(clock.monotonicMs())
    clock.advance(40)
    gate.resolve()
    await Promise.all([creating, deleting])
    expect(store.unappliedSinceMs).toBeNull()
    expect(notified).toEqual([
      'queued',
      'queued',
      'began create_topics 0',
      'ended create_topics 40',
      'began delete_topic 40',
      'ended delete_topic 0'
    ])
  })
})

describe('creating topics', () => {
  test('the response describes what was created, with an id that is safe to type', async () => {
    const { controller } = await openController()
    const configs = new Map([['k', 'v']])
    const [response] = await controller.createTopics([newTopic('t', { partitionCount: 3, configs })], {
      validateOnly: false
    })
    expect(response).toEqual({ errorCode: 0, topic: controller.image.topicByName('t') })
    const topic = controller.image.topicByName('t')
    expect(topic?.partitions).toHaveLength(3)
    expect(topic?.configs).toEqual(configs)
    expect(topic?.id).toMatch(/^[A-Za-z0-9_][A-Za-z0-9_-]{21}$/)
  })

  test('validateOnly returns the same result and creates nothing', async () => {
    const { controller, log } = await openController()
    const before = log.status.commitIndex
    const [response] = await controller.createTopics([newTopic('t')], { validateOnly: true })
    expect(response).toMatchObject({ errorCode: 0, topic: { name: 't' } })
    expect(controller.image.topicCount).toBe(0)
    expect(log.status.commitIndex).toBe(before)
  })

  test.each(['', '.', '..', 'a/b', 'a b', 'ä', '\ud800', 'a\0', 'a'.repeat(250), '__cluster_metadata'])(
    'the name %j is rejected',
    async name => {
      const { controller } = await openController()
      expect(codes(await controller.createTopics([newTopic(name)], { validateOnly: false }))).toEqual([17])
      expect([...(await controller.ensureTopics([name]))]).toEqual([[name, 17]])
      expect(controller.image.topicCount).toBe(0)
    }
  )

  test.each(['a', 'A.b_c-9', 'a'.repeat(249), '...', '__consumer_offsets'])('the name %j is valid', async name => {
    const { controller } = await openController()
    expect(codes(await controller.createTopics([newTopic(name)], { validateOnly: false }))).toEqual([0])
  })

  test('names that differ in dots and underscores collide, in a request and later, until deleted', async () => {
    const { controller } = await openController()
    const responses = await controller.createTopics([newTopic('a.b'), newTopic('a_b'), newTopic('a.b')], {
      validateOnly: false
    })
    expect(codes(responses)).toEqual([0, 17, 17])
    expect(codes(await controller.createTopics([newTopic('a_b'), newTopic('a.b')], { validateOnly: false }))).toEqual([
      17, 36
    ])
    await controller.deleteTopic(controller.image.topicByName('a.b')?.id ?? '')
    expect(codes(await controller.createTopics([newTopic('a_b')], { validateOnly: false }))).toEqual([0])
  })

  test.each([
    ['no partitions', { partitionCount: 0 }, 37],
    ['fewer than none', { partitionCount: -2 }, 37],
    ['too many partitions', { partitionCount: 1_000_000_000 }, 37],
    ['no replicas', { replicationFactor: 0 }, 38],
    ['more replicas than brokers', { replicationFactor: 2 }, 38],
    ['a wrong setting', { configs: new Map([['bad', '']]) }, 40],
    ['an unknown broker', { assignments: [[9]] }, 39],
    ['a broker twice', { assignments: [[1, 1]] }, 39],
    ['a partition without a broker', { assignments: [[1], []] }, 39]
  ])('%s', async (_, more, errorCode) => {
    const { controller } = await openController()
    const responses = await controller.createTopics([newTopic('t', more), newTopic('good')], { validateOnly: false })
    expect(codes(responses)).toEqual([errorCode, 0])
    expect([...controller.image.topics()].map(({ name }) => name)).toEqual(['good'])
  })

  test('one request creates a bounded number of partitions, however many topics it names', async () => {
    const { controller } = await openController()
    const half = PARTITIONS_PER_REQUEST_MAX / 2
    const topics = ['a', 'b', 'c'].map(name => newTopic(name, { partitionCount: half }))
    expect(codes(await controller.createTopics(topics, { validateOnly: true }))).toEqual([0, 0, 37])
  })

  test('replicas go round robin over the brokers', async () => {
    const { controller } = await openController({ brokerIds: [1, 2, 3] })
    await controller.createTopics([newTopic('t', { partitionCount: 4, replicationFactor: 2 })], { validateOnly: false })
    const replicas = controller.image.topicByName('t')?.partitions.map(({ replicas: nodes }) => nodes)
    expect(replicas).toEqual([
      [1, 2],
      [2, 3],
      [3, 1],
      [1, 3]
    ])
    const more = { name: 't', partitionCount: 6, assignments: null, validateOnly: false }
    expect((await controller.createPartitions(more)).errorCode).toBe(0)
    expect(controller.image.topicByName('t')?.partitions[4]?.replicas).toEqual([2, 1])
    const request = { name: 't', partitionCount: 7, assignments: [[3, 1]], validateOnly: false }
    expect((await controller.createPartitions(request)).errorCode).toBe(0)
    expect(controller.image.topicByName('t')?.partitions[6]).toMatchObject({ leader: 3, replicas: [3, 1], isr: [3, 1] })
  })

  test.each([
    ['has stopped', { isFenced: true, isStopping: false }],
    ['is about to stop', { isFenced: false, isStopping: true }]
  ])('a broker that %s gets replicas, too: it follows when it is back', async (_, state) => {
    const { controller, cluster } = await openController({ brokerIds: [1, 2, 3], replicationFactor: -1 })
    const partitions = () => controller.image.topicByName('t')?.partitions ?? []
    await cluster.changeBrokerState({ nodeId: 3, ...state })
    const topic = newTopic('t', { partitionCount: 4 })
    expect(codes(await controller.createTopics([topic], { validateOnly: false }))).toEqual([0])
    const more = { name: 't', partitionCount: 6, assignments: null, validateOnly: false }
    expect((await controller.createPartitions(more)).errorCode).toBe(0)
    const assigned = { name: 't', partitionCount: 7, assignments: [[3, 2, 1]], validateOnly: false }
    expect((await controller.createPartitions(assigned)).errorCode).toBe(0)
    expect(partitions().map(({ leader }) => leader)).toEqual([1, 2, 1, 2, 1, 2, 2])
    for (const { replicas, isr } of partitions()) {
      expect(new Set(replicas)).toEqual(new Set([1, 2, 3]))
      expect(isr).toEqual(replicas.filter(nodeId => nodeId !== 3))
    }
    const alone = { name: 't', partitionCount: 8, assignments: [[3]], validateOnly: false }
    expect(await controller.createPartitions(alone)).toMatchObject({
      errorCode: 39,
      errorMessage: expect.stringContaining('are all down')
    })
  })

  test('new partitions of a topic that has more replicas than there are brokers by now are rejected', async () => {
    const { controller, cluster } = await openController({ brokerIds: [1, 2, 3] })
    await controller.createTopics([newTopic('t', { replicationFactor: 3 })], { validateOnly: false })
    await cluster.changeBrokerState({ nodeId: 3, isFenced: true, isStopping: false })
    expect((await cluster.unregister(3)).errorCode).toBe(0)
    const more = { name: 't', partitionCount: 6, assignments: null, validateOnly: false }
    expect((await controller.createPartitions(more)).errorCode).toBe(38)
  })

  test('new partitions of a topic that is being reassigned get its target replication factor', async () => {
    const { controller, cluster } = await openController({ brokerIds: [1, 2, 3] })
    const [response] = await controller.createTopics([newTopic('t', { replicationFactor: 2 })], { validateOnly: false })
    const { id: topicId } = (response as { topic: { id: string } }).topic
    expect(await cluster.reassign([{ topicId, index: 0, replicas: [3, 2] }])).toEqual(['NONE'])
    const more = { name: 't', partitionCount: 3, assignments: null, validateOnly: false }
    expect((await controller.createPartitions(more)).errorCode).toBe(0)
    expect(controller.image.topicByName('t')?.partitions.map(({ replicas }) => replicas.length)).toEqual([3, 2, 2])
  })

  // A quadratic algorithm takes minutes and exceeds the timeout.
  test('creates a topic of ten thousand partitions', { timeout: 30_000 }, async () => {
    const { controller } = await openController()
    const topic = newTopic('t', { partitionCount: PARTITIONS_PER_REQUEST_MAX })
    expect(codes(await controller.createTopics([topic], { validateOnly: false }))).toEqual([0])
  })
})

describe('order', () => {
  test('a change is neither visible nor acknowledged before it is durable', async () => {
    const disk = new MemoryDisk({ syncs: 'manual' })
    const { controller } = await withSyncsCompleted(disk, openController({ disk }))
    let hasResponded = false
    const creation = controller.createTopics([newTopic('t')], { validateOnly: false }).then(() => (hasResponded = true))
    await yieldToEventLoop()
    expect(disk.pendingSyncs).toBe(1)
    expect(hasResponded).toBe(false)
    expect(controller.image.topicCount).toBe(0)
    disk.completeSyncs()
    await creation
    expect(controller.image.topicCount).toBe(1)
  })

  test('a command completes after the listeners have applied it, but the next one begins at once', async () => {
    const { controller } = await openController()
    const events: string[] = []
    let finish = (): void => {}
    controller.onImage(changed => {
      events.push(`told of ${[...changed].join()}`)
      return new Promise(resolve => (finish = resolve))
    })
    const settle = (): Promise<void> => new Promise(resolve => setImmediate(resolve))
    const first = controller
      .createTopics([newTopic('a')], { validateOnly: false })
      .then(() => events.push('answered a'))
    const second = controller
      .createTopics([newTopic('b')], { validateOnly: false })
      .then(() => events.push('answered b'))
    await settle()
    expect([events, controller.image.topicCount]).toEqual([['told of a'], 2])
    finish()
    await first
    await settle()
    expect(events.toSorted()).toEqual(['answered a', 'told of a', 'told of b'])
    finish()
    await second
  })

  test('listeners receive the changed topics before the command completes', async () => {
    const { controller } = await openController()
    const notified: (readonly [readonly string[], number])[] = []
    controller.onImage((changed: ReadonlySet<string>, image: MetadataImage) => {
      notified.push([[...changed], image.topicCount])
      return null
    })
    const creation = controller
      .createTopics([newTopic('a'), newTopic('b')], { validateOnly: false })
      .then(() => notified.length)
    expect(await creation).toBe(1)
    await controller.allocateProducerIds()
    await controller.deleteTopic(controller.image.topicByName('a')?.id ?? '')
    expect(notified).toEqual([
      [['a', 'b'], 2],
      [[], 2],
      [['a'], 1]
    ])
  })

  test('a change of broker settings concerns every topic, for topics inherit them', async () => {
    const { controller } = await openController()
    await controller.createTopics([newTopic('a'), newTopic('b')], { validateOnly: false })
    const notified: string[][] = []
    controller.onImage(changed => {
      notified.push([...changed])
      return null
    })
    await controller.alterConfigs({ resource: 'broker', name: '', validateOnly: false, ...change('k', 'v') })
    expect(notified).toEqual([['a', 'b']])
  })

  test('a TopicImage does not change after it is returned', async () => {
    const { controller } = await openController()
    await controller.createTopics([newTopic('t', { partitionCount: 1 })], { validateOnly: false })
    const held = controller.image.topicByName('t')
    await controller.createPartitions({ name: 't', partitionCount: 2, assignments: null, validateOnly: false })
    await controller.alterConfigs({ resource: 'topic', name: 't', validateOnly: false, ...change('k', 'v') })
    expect(held?.partitions).toHaveLength(1)
    expect(held?.configs.size).toBe(0)
    expect(controller.image.topicByName('t')).toMatchObject({ partitions: [{}, {}] })
  })

  test('a topic that is deleted while its change is queued is unknown, and the log can still be replayed', async () => {
    const { controller, disk, log } = await openController()
    await controller.createTopics([newTopic('t')], { validateOnly: false })
    const id = controller.image.topicByName('t')?.id ?? ''
    const [deleted, altered, again] = await Promise.all([
      controller.deleteTopic(id),
      controller.alterConfigs({ resource: 'topic', name: 't', validateOnly: false, ...change('k', 'v') }),
      controller.deleteTopic(id)
    ])
    expect([deleted.errorCode, altered.errorCode, again.errorCode]).toEqual([0, 3, 100])
    await log.close(true)
    expect((await openController({ disk })).controller.image.topicCount).toBe(0)
  })

  test('neither unchanged settings nor validateOnly write a record', async () => {
    const { controller, log } = await openController()
    await controller.createTopics([newTopic('t', { configs: new Map([['k', '1']]) })], { validateOnly: false })
    const before = log.status.commitIndex
    const alter = (value: string | null, validateOnly: boolean) =>
      controller.alterConfigs({ resource: 'topic', name: 't', validateOnly, ...change('k', value) })
    await alter('1', false)
    await alter('2', true)
    expect(log.status.commitIndex).toBe(before)
    await alter(null, false)
    expect(log.status.commitIndex).toBe(before + 1)
    expect(controller.image.topicByName('t')?.configs.size).toBe(0)
  })

  test('a command that is rejected by its own check leaves nothing and does not stop the next', async () => {
    const { controller } = await openController({
      configChanges: ({ operations }) => {
        if (operations[0]?.name === 'bug') throw new Error('bug')
        return { errorCode: 40, errorMessage: 'no' }
      }
    })
    const target = { resource: 'broker', name: '', validateOnly: false } as const
    expect(await controller.alterConfigs({ ...target, ...change('k', 'v') })).toEqual({
      errorCode: 40,
      errorMessage: 'no'
    })
    await expect(controller.alterConfigs({ ...target, ...change('bug', 'v') })).rejects.toThrow('bug')
    expect((await controller.allocateProducerIds()).first).toBe(0)
    await controller.settled()
  })
})

describe('topic auto-creation', () => {
  test('concurrent requests for one name create one topic, and the names of one request share a command', async () => {
    const { controller, log } = await openController()
    const changes: number[] = []
    controller.onImage(changed => {
      changes.push(changed.size)
      return null
    })
    const responses = await Promise.all([
      controller.ensureTopics(['a', 'b', 'a']),
      controller.ensureTopics(['b', 'c']),
      controller.ensureTopics(['a'])
    ])
    expect(responses.map(errors => errors.size)).toEqual([0, 0, 0])
    expect(changes).toEqual([2, 1])
    expect(controller.image.topicByName('a')?.partitions).toHaveLength(2)
    expect((await controller.ensureTopics(['a'])).size).toBe(0)
    expect(log.status.commitIndex).toBeGreaterThan(0)
  })

  test('a client cannot fill the broker: beyond the rate, names stay unknown until time has passed', async () => {
    const clock = new ManualClock()
    const { controller } = await openController({ clock })
    const names = Array.from({ length: 1_500 }, (_, i) => `t${i}`)
    const errors = await controller.ensureTopics(names)
    expect(controller.image.topicCount).toBe(1_000)
    expect(new Set(errors.values())).toEqual(new Set([3]))
    expect(errors.size).toBe(500)
    expect((await controller.ensureTopics(['more'])).get('more')).toBe(3)
    clock.advance(1_000)
    expect((await controller.ensureTopics(names)).size).toBe(400)
    expect(controller.image.topicCount).toBe(1_100)
  })
})

describe('start', () => {
  test('raises the leader epochs of the partitions that the broker leads again, and of no others', async () => {
    const { controller, disk } = await openController({ brokerIds: [1, 2] })
    await controller.createTopics([newTopic('t', { partitionCount: 2 })], { validateOnly: false })
    disk.kill()
    const { controller: again } = await openController({ disk, brokerIds: [2], isClean: false })
    expect(again.image.topicByName('t')?.partitions.map(({ leader, leaderEpoch }) => [leader, leaderEpoch])).toEqual([
      [1, 0],
      [2, 2]
    ])
    expect(again.image.clusterId).toBe('cluster')
  })

  test('a command is atomic if the broker crashes during its append', async () => {
    for (let keep = 0; keep < 400; keep += 7) {
      const disk = new MemoryDisk({ syncs: 'manual' })
      const { controller } = await withSyncsCompleted(disk, openController({ disk }))
      void controller.createTopics([newTopic('t', { partitionCount: 3 })], { validateOnly: false })
      await yieldToEventLoop()
      disk.crash({ keep: (_path, unsyncedBytes) => Math.min(keep, unsyncedBytes) })
      const { image } = (await withSyncsCompleted(disk, openController({ disk, isClean: false }))).controller
      expect([0, 3]).toContain(image.partitionCount)
      expect(image.topicCount).toBe(image.partitionCount / 3)
    }
  })
})

describe('log directories of partitions', () => {
  test('are chosen once per command and written with the partition', async () => {
    const { controller, disk } = await openController()
    await controller.createTopics([newTopic('t', { partitionCount: 2 })], { validateOnly: false })
    const directories = () => [...(controller.image.topicByName('t')?.partitions ?? [])].map(each => each.directories)
    expect(directories()).toEqual([['directory-1'], ['directory-1']])
    await controller.createPartitions({ name: 't', partitionCount: 3, assignments: null, validateOnly: false })
    expect(directories()).toHaveLength(3)
    const { controller: again } = await openController({ disk })
    expect(dump(again.image).topics).toEqual(dump(controller.image).topics)
  })

  test('are added to records that predate directory ids, and nothing else changes', async () => {
    const { log, disk } = await openController({ brokerIds: [1] })
    const id = 'AAAAAAAAAAAAAAAAAAAAAA'
    const old = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], isr: [1] }
    const partition = (index: number) => ({ type: 'partition', topicId: id, index, ...old }) as const
    await log.propose([{ type: 'topic', name: 't', id }, partition(0), partition(1)])
    const { controller } = await openController({ disk, isClean: false })
    expect(controller.image.topicByName('t')?.partitions).toEqual([
      { index: 0, ...old, leaderEpoch: 1 },
      { index: 1, ...old, leaderEpoch: 1 }
    ])
    await controller.assignDirectories(1, [
      { topicId: id, index: 1, directoryId: 'd' },
      { topicId: 'unknown', index: 0, directoryId: 'd' },
      { topicId: id, index: 9, directoryId: 'd' }
    ])
    const adopted = [
      { index: 0, ...old, leaderEpoch: 1 },
      { index: 1, ...old, leaderEpoch: 1, directories: ['d'] }
    ]
    expect(controller.image.topicByName('t')?.partitions).toEqual(adopted)
    const { controller: again } = await openController({ disk })
    expect(again.image.topicByName('t')?.partitions).toEqual(adopted)
  })
})

test('only the active controller executes commands', async () => {
  const { controller, queue } = await openController()
  queue.onDeposed()
  const create = () => controller.createTopics([newTopic('t')], { validateOnly: false })
  expect(codes(await create())).toEqual([Errors.NOT_CONTROLLER.code])
  await expect(controller.allocateProducerIds()).rejects.toThrow('is not the active controller')
  const assign = () => controller.assignDirectories(1, [{ topicId: 'unknown', index: 0, directoryId: 'd' }])
  expect(await assign()).toBe(false)
  queue.onLeading()
  expect(codes(await create())).toEqual([0])
  expect(await assign()).toBe(true)
})
