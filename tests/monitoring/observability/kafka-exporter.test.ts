// One broker of a cluster exports kafka_exporter's series, also after a controller failover.
import { assert } from '@streambus/base'
import { startBroker, startCluster } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { mustRun } from '../../../tools/drill/run-cli.ts'

const CONFIG = { 'metrics.kafka.exporter.enable': true, 'metrics.cache.ms': 0, 'offsets.topic.num.partitions': 1 }
const POLL = { timeout: 45_000, interval: 500 }

test('one of five brokers exports all series, and omits unknown values', async () => {
  const cluster = await startCluster(5, {
    memory: true,
    config: { ...CONFIG, 'transaction.state.log.num.partitions': 1 }
  })
  onTestFinished(() => cluster.stop())
  const kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING })
  const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: 'x' })]
  const replicaAssignment = [1, 2].map((id, partition) => ({ partition, replicas: [id] }))
  await admin.createTopics({ topics: [{ topic: 't', replicaAssignment }] })
  await mustRun(cluster.bootstrap, ['produce', 't', '--partition', '0'], ['a\nb\nc\n'])
  await producer.connect()
  const transaction = await producer.transaction()
  await transaction.send({ topic: 't', messages: [{ partition: 0, value: 'd' }] })
  await transaction.sendOffsets({
    consumerGroupId: 'g',
    topics: [{ topic: 't', partitions: [{ partition: 0, offset: '2' }] }]
  })
  await transaction.commit()
  await Promise.all([admin.disconnect(), producer.disconnect()])
  /** The series of each broker that exports any, without those of other partitions than t-0. */
  const scrape = async (): Promise<string[][]> => {
    const running = cluster.brokers.filter(({ isRunning }) => isRunning)
    const pages = await Promise.all(running.map(async ({ adminUrl }) => (await fetch(`${adminUrl}/metrics`)).text()))
    return pages
      .map(page => (page.match(/^kafka_.*/gm) ?? []).filter(line => !/"__|id="[^2]|^kafka_topic.*"1"/.test(line)))
      .filter(lines => lines.length > 0)
  }
  await expect.poll(scrape, POLL).toEqual([
    [
      'kafka_brokers 5',
      `kafka_broker_info{id="2",address="${cluster.brokers[1]?.bootstrap}"} 1`,
      'kafka_topic_partitions{topic="t"} 2',
      'kafka_topic_partition_current_offset{topic="t",partition="0"} 5',
      'kafka_topic_partition_oldest_offset{topic="t",partition="0"} 0',
      'kafka_topic_partition_leader{topic="t",partition="0"} 1',
      'kafka_topic_partition_leader_is_preferred{topic="t",partition="0"} 1',
      'kafka_topic_partition_replicas{topic="t",partition="0"} 1',
      'kafka_topic_partition_in_sync_replica{topic="t",partition="0"} 1',
      'kafka_topic_partition_under_replicated_partition{topic="t",partition="0"} 0',
      'kafka_consumergroup_members{consumergroup="g"} 0',
      'kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="0"} 2',
      'kafka_consumergroup_current_offset{consumergroup="g",topic="t",partition="1"} -1',
      'kafka_consumergroup_current_offset_sum{consumergroup="g",topic="t"} 1',
      // The commit marker counts as lag.
      'kafka_consumergroup_lag{consumergroup="g",topic="t",partition="0"} 3',
      'kafka_consumergroup_lag{consumergroup="g",topic="t",partition="1"} -1',
      'kafka_consumergroup_lag_sum{consumergroup="g",topic="t"} 3'
    ]
  ])

  await cluster.brokers[0]?.kill()
  const remaining = async () => (await scrape()).flat().filter(line => /brokers|_sum|(offset|leader)\{topic/.test(line))
  await expect
    .poll(remaining, POLL)
    .toEqual(['kafka_brokers 4', 'kafka_consumergroup_current_offset_sum{consumergroup="g",topic="t"} 1'])
}, 120_000)

test('series beyond metrics.series.max are dropped and counted', async () => {
  const config = { ...CONFIG, 'metrics.series.max': 8 }
  const broker = await startBroker({ memory: true, config, topics: { t: { partitions: 3 } } })
  onTestFinished(() => broker.stop())
  const page = await broker.broker.metrics.render()
  expect(page.match(/^kafka_topic/gm)).toHaveLength(8)
  expect(page).toMatch(/series_dropped_total\{\w+="kafka_topic_partition_leader"\} 2/)
})

test.each([
  ['fails', () => Promise.reject(new Error('a bug'))],
  ['does not complete', () => new Promise<never>(() => {})]
])(
  'if gathering %s, a scrape has the previous series',
  async (_, groups) => {
    const broker = await startBroker({ memory: true, config: CONFIG })
    onTestFinished(() => broker.stop())
    const { metrics, parts } = broker.broker
    assert(parts !== null, 'the broker runs')
    await expect.poll(() => metrics.render(), POLL).toContain('\nkafka_brokers 1')
    vi.spyOn(parts.clusterView, 'groups').mockImplementation(groups)
    expect(await metrics.render()).toContain('\nkafka_brokers 1')
  },
  20_000
)
