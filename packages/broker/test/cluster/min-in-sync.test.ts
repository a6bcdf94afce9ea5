import { startCluster } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

const NAME = 'min.insync.replicas'
const TOPIC_RESOURCE = 2
const DEFAULT_SOURCE = 5

test('leaders enforce the computed minimum after AlterConfigs, and cap an explicit one', {
  timeout: 120_000
}, async () => {
  const cluster = await startCluster(5, { memory: true })
  const brokers = [cluster.brokers[0]?.bootstrap ?? '']
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const [admin, producer] = [kafka.admin(), kafka.producer({ retry: { retries: 0 } })]
  try {
    await Promise.all([admin.connect(), producer.connect()])
    await admin.createTopics({
      topics: [
        { topic: 'altered', replicaAssignment: [{ partition: 0, replicas: [1, 4, 5] }] },
        {
          topic: 'single',
          replicaAssignment: [{ partition: 0, replicas: [1] }],
          configEntries: [{ name: NAME, value: '2' }]
        }
      ]
    })
    const altered = { type: TOPIC_RESOURCE, name: 'altered' }
    const configEntries = [{ name: 'retention.ms', value: '86400000' }]
    await admin.alterConfigs({ validateOnly: false, resources: [{ ...altered, configEntries }] })
    const described = await admin.describeConfigs({
      includeSynonyms: false,
      resources: [{ ...altered, configNames: [NAME] }]
    })
    expect(described.resources[0]?.configEntries).toMatchObject([{ configValue: '2', configSource: DEFAULT_SOURCE }])
    await cluster.brokers[4]?.stop()
    await cluster.brokers[3]?.stop()
    const isr = async () => (await admin.fetchTopicMetadata({ topics: ['altered'] })).topics[0]?.partitions[0]?.isr
    await expect.poll(() => isr()).toEqual([1])
    const write = (topic: string, acks: number) => producer.send({ topic, acks, messages: [{ value: 'x' }] })
    await expect(write('altered', -1)).rejects.toThrow(/fewer in-sync replicas than required/)
    // The rejected record was not appended.
    expect(await write('altered', 1)).toMatchObject([{ baseOffset: '0' }])
    expect(await write('single', -1)).toMatchObject([{ errorCode: 0 }])
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()])
    await cluster.stop()
  }
})
