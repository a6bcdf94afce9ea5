import { startCluster } from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { expect, test } from 'vitest'

const AHEAD = `const now = Date.now; Date.now = () => now() + 3_600_000`

test('a new broker whose clock is an hour ahead deletes nothing before its time', async () => {
  const cluster = await startCluster(3, {
    config: { 'log.retention.check.interval.ms': 100 },
    own: id => (id === 3 ? { nodeArguments: ['--import', `data:text/javascript,${encodeURIComponent(AHEAD)}`] } : {})
  })
  const kafka = new Kafka({ brokers: cluster.bootstrap.split(','), logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  const producer = kafka.producer()
  try {
    await Promise.all([admin.connect(), producer.connect()])
    const replicaAssignment = [{ partition: 0, replicas: [3, 1, 2] }]
    const configEntries = [{ name: 'retention.ms', value: '1800000' }]
    await admin.createTopics({ topics: [{ topic: 'kept', replicaAssignment, configEntries }] })
    expect((await cluster.leaderOf('kept')).nodeId).toBe(3)
    await producer.send({ topic: 'kept', messages: Array.from({ length: 100 }, (_, i) => ({ value: String(i) })) })
    await new Promise(resolve => setTimeout(resolve, 1_500))
    expect(await admin.fetchTopicOffsets('kept')).toMatchObject([{ low: '0', high: '100' }])
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()])
    await cluster.stop()
  }
}, 120_000)
