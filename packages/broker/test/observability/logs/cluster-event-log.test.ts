import { ManualClock } from '@streambus/testkit'
import { expect, test } from 'vitest'
import type { EventDraft } from '../../../src/cluster-view/history/event-writer.ts'
import type { MetadataImage, PartitionImage, RegisteredBroker, TopicImage } from '../../../src/metadata/image.ts'
import { ClusterEventLog } from '../../../src/observability/logs/cluster-events.ts'
import { capturedLog } from '../captured-log.ts'

const HEALTHY = { leader: 3, leaderEpoch: 0, partitionEpoch: 0, replicas: [3, 1, 2], isr: [3, 1, 2] }

function setup(partitionCount: number, name = 't') {
  const clock = new ManualClock()
  const { log, lines } = capturedLog()
  const live = { host: 'h', port: 1, rack: null, isFenced: false, isStopping: false }
  const brokers = new Map<number, RegisteredBroker>([1, 2, 3].map(id => [id, { ...live, nodeId: id, epoch: id }]))
  const partitions = Array.from({ length: partitionCount }, (_, index) => ({ ...HEALTHY, index }))
  let topic: TopicImage = { name, id: 'a', configs: new Map(), partitions }
  const image: Partial<MetadataImage> = { protocolVersion: 0, brokers, topics: () => [topic], topicByName: () => topic }
  const drafts: EventDraft[] = []
  const events = new ClusterEventLog(log, clock, image as MetadataImage, draft => drafts.push(draft))
  return {
    drafts,
    clock,
    events,
    image,
    lines,
    take: () => lines.splice(0).map(({ level, fields }) => ({ level, ...fields })),
    changeBroker(id: number, change: Partial<RegisteredBroker> | null): void {
      if (change === null) brokers.delete(id)
      else brokers.set(id, { ...(brokers.get(id) as RegisteredBroker), ...change })
      events.changed([])
    },
    changePartitions(change: (index: number) => Partial<PartitionImage>, id = topic.id): void {
      topic = { ...topic, id, partitions: topic.partitions.map(each => ({ ...each, ...change(each.index) })) }
      events.changed([name])
    }
  }
}

test('the failover of 10,000 partitions and a recovery that takes a minute give a few lines', () => {
  const { clock, take, changeBroker, changePartitions } = setup(10_000)
  changeBroker(3, { isFenced: true })
  changePartitions(() => ({ leader: 1, isr: [1, 2] }))
  clock.advance(1_000)
  expect(take()).toMatchObject([
    { level: 'warn', event: 'broker_fenced', node_id: 3 },
    { level: 'info', event: 'partition_leaders_changed', partitions: 10_000, node_ids: '1' },
    { level: 'info', event: 'isr_shrunk', partitions: 10_000, node_ids: '3', examples: 't-0,t-1,t-2,t-3,t-4' }
  ])
  for (let step = 1; step <= 100; step++) {
    changePartitions(index => (index < step * 100 ? { isr: [1, 2, 3] } : {}))
    clock.advance(600)
  }
  clock.advance(16_000)
  const lines = take() as { partitions?: number }[]
  expect(lines.length).toBeLessThan(9)
  expect(lines.reduce((sum, { partitions = 0 }) => sum + partitions, 0)).toBe(10_000)
  expect(lines.at(-1)).toMatchObject({ event: 'isr_expanded', under_replicated_now: 0 })
})

test('a live broker that leaves an ISR is a warning, and internal partitions are counted as such', () => {
  const { clock, lines, changePartitions } = setup(2, '__consumer_offsets')
  changePartitions(() => ({ isr: [3, 1] }))
  clock.advance(1_000)
  const message = 'broker 2 left the ISR of 2 internal partitions'
  expect(lines).toMatchObject([{ level: 'warn', message, fields: { event: 'isr_shrunk', partitions: 2 } }])
})

test('the last line of a window has the final state, and close writes it', () => {
  const { events, take, changePartitions } = setup(1)
  for (const leader of [-1, 3, -1]) changePartitions(() => ({ leader }))
  events.close()
  expect(take()).toMatchObject([
    { level: 'info', event: 'partitions_online' },
    { level: 'error', event: 'partitions_offline', partitions: 1, offline_now: 1 }
  ])
})

test('neither a reassignment nor a re-created topic is an ISR shrink', () => {
  const { clock, take, changePartitions } = setup(1)
  changePartitions(() => ({ replicas: [3, 1], isr: [3, 1] }))
  changePartitions(() => ({ leader: 1, isr: [1] }), 'another id')
  clock.advance(20_000)
  expect(take()).toEqual([])
})

test('a restart is logged as a failure even if the broker was never seen fenced', () => {
  const { take, changeBroker } = setup(0)
  changeBroker(2, { epoch: 9 })
  changeBroker(2, { isStopping: true })
  changeBroker(2, { isFenced: true })
  changeBroker(2, null)
  expect(take()).toMatchObject(
    ['fenced', 'registered', 'unfenced', 'controlled_shutdown', 'unregistered'].map(name => ({
      event: `broker_${name}`
    }))
  )
})

test('an unsafe metadata.version is logged once, with the command, when the last broker is upgraded', () => {
  const { clock, image, lines, changeBroker } = setup(1)
  for (const id of [1, 2]) changeBroker(id, { maxVersion: 3 })
  expect(lines).toEqual([])
  for (let count = 0; count < 2; count++) changeBroker(3, { maxVersion: 2 })
  const message = expect.stringMatching(/is 25, .*lose acknowledged records.*streambus feature set metadata.version=27/)
  expect(lines).toMatchObject([{ level: 'warn', message, fields: { event: 'metadata_version_unsafe' } }])
  const eventsAtStart = (protocolVersion: number): number => {
    const started = capturedLog()
    new ClusterEventLog(started.log, clock, { ...image, protocolVersion } as MetadataImage).close()
    return started.lines.length
  }
  expect([eventsAtStart(0), eventsAtStart(1)]).toEqual([1, 0])
})

test('the history gets one event for a failover, and one each for the start and the end of a reassignment', () => {
  const { clock, drafts, changePartitions } = setup(1_000)
  const changes: Parameters<typeof changePartitions>[0][] = [
    () => ({ leader: 1, isr: [1, 2] }),
    index => (index < 2 ? { replicas: [1, 2, 4, 3], adding: [4], removing: [3] } : {}),
    index => (index < 2 ? { replicas: [1, 2, 4], isr: [1, 2, 4], adding: [], removing: [] } : {})
  ]
  for (const change of changes) {
    changePartitions(change)
    clock.advance(60_000)
  }
  expect(drafts.map(({ kind, summary, details, brokers }) => [kind, summary, details?.[0]?.text, brokers])).toEqual([
    ['election', 'leadership of 1,000 partitions moved to broker 1', '1000 partitions of t', [1, 3]],
    ['reassignment', 'the reassignment of 2 partitions to brokers 1, 2, 4 started', 't-0, t-1', [1, 2, 3, 4]],
    [
      'reassignment',
      'the reassignment of 2 partitions ended, with replicas on brokers 1, 2, 4',
      't-0, t-1',
      [1, 2, 3, 4]
    ]
  ])
})
