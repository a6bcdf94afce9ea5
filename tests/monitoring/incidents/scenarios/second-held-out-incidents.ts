// A second set of incidents that were chosen without reading the diagnosis rules.
import { setTimeout as sleep } from 'node:timers/promises'
import { OUTSIDE } from '../../../faults/failover/network.ts'
import { clientOf, partitionsOf } from '../../../faults/failover/partitions.ts'
import type { Scenario, Stage } from '../stage.ts'
import { fault, REPLICATED } from './brokers.ts'

const writer = { type: 'librdkafka-producer' } as const
const reader = { type: 'librdkafka-consumer' } as const

/** Closes on any error, and restarts after 5 s. Arguments: bootstrap servers, client id, group and topic. */
const STRICT_CONSUMER = `
import sys, time
from confluent_kafka import Consumer
servers, client, group, topic = sys.argv[1:]
config = {"bootstrap.servers": servers, "client.id": client, "group.id": group, "auto.offset.reset": "error"}
while True:
    consumer = Consumer(config)
    consumer.subscribe([topic])
    while (record := consumer.poll(1)) is None or not record.error():
        if record is not None:
            print("consumed", flush=True)
    print("crashed." + record.error().name(), flush=True)
    consumer.close()
    time.sleep(5)
`

/**
 * A script that throttles the broker `to`, and reassigns partition 0 of `events` to `leader` and `to`. It records
 * `reassigning` every 5 s, and `reassigned` at the end.
 */
export function reassign(leader: number, to: number, bytesPerSecond: number): (stage: Stage) => Promise<void> {
  return async stage => {
    const topic = stage.name('events')
    await stage.cli(['config', 'set', 'broker', String(to), `follower.replication.throttled.rate=${bytesPerSecond}`])
    const admin = stage.kafkajs('operator').admin()
    await admin.connect()
    await stage.at(10)
    const partitionAssignment = [{ partition: 0, replicas: [leader, to] }]
    await admin.alterPartitionReassignments({ topics: [{ topic, partitionAssignment }] })
    const filter = { topics: [{ topic, partitions: [0] }] }
    do {
      stage.event('reassigning')
      await sleep(5_000)
    } while ((await admin.listPartitionReassignments(filter)).topics.some(each => each.partitions.length > 0))
    stage.event('reassigned')
  }
}

export const SECOND_HELD_OUT_INCIDENTS: readonly Scenario[] = [
  {
    name: 'handler-exceeds-session',
    source: 'https://github.com/tulios/kafkajs/issues/1277',
    summary: 'A KafkaJS handler becomes slower than the session timeout, so the member expires before every commit.',
    // KafkaJS has a fetch loop for each broker, and an idle one sends heartbeats. So every broker leads a partition.
    topics: { events: { replicas: [[1], [2], [3], [4], [5]] } },
    clients: { writer },
    async script(stage) {
      const consumer = stage.kafkajs('reader').consumer({ groupId: stage.name('group'), sessionTimeout: 10_000 })
      consumer.on(consumer.events.GROUP_JOIN, () => stage.event('reader.joined'))
      await consumer.connect()
      await consumer.subscribe({ topics: [stage.name('events')], fromBeginning: true })
      const seen = new Set<string>()
      await consumer.run({
        async eachMessage({ partition, message: { offset } }) {
          stage.event(seen.has(`${partition}:${offset}`) ? 'reader.repeated' : 'reader.consumed')
          seen.add(`${partition}:${offset}`)
          if (Number(offset) < 20) return
          stage.event('reader.slow')
          await sleep(15_000)
        }
      })
    },
    proof: ({ total, recent }) => total('reader.joined') > 3 && recent('reader.slow') > 0,
    expect: {
      symptom: 'reader.slow',
      establishedAfterSeconds: 10,
      cause: 'consumer-crash-loop',
      subject: 'group:group'
    }
  },
  {
    name: 'assignor-changed',
    source: 'https://github.com/confluentinc/confluent-kafka-go/issues/605',
    summary: 'A rolling deployment changes the assignor to cooperative-sticky, so the new member cannot join.',
    clients: {
      writer,
      old: reader,
      new: { ...reader, startAt: 'old.committed', config: { 'partition.assignment.strategy': 'cooperative-sticky' } }
    },
    proof: ({ total }) => total('new.error.INCONSISTENT_GROUP_PROTOCOL') > 0 && total('new.joined') === 0,
    expect: { symptom: 'new.error', cause: 'requests-rejected', subject: ['group:group', 'client:new'] }
  },
  {
    name: 'offset-out-of-range',
    source: 'https://github.com/getsentry/self-hosted/issues/2676',
    summary: 'Unread records are deleted while a consumer is down. With auto.offset.reset=error, it crashes forever.',
    topics: { events: { partitions: 1 } },
    clients: { writer, old: { ...reader, stopAt: 'old.committed' } },
    async script(stage) {
      const admin = stage.kafkajs('retention').admin()
      await admin.connect()
      await stage.at('old.stopped')
      await sleep(5_000)
      // Retention deletes all records like this after a long outage.
      const topic = stage.name('events')
      await admin.deleteTopicRecords({ topic, partitions: await admin.fetchTopicOffsets(topic) })
      stage.event('deleted')
      await admin.disconnect()
      const names = ['reader', 'group', 'events'].map(name => stage.name(name))
      await stage.spawn('reader', [stage.python, '-c', STRICT_CONSUMER, stage.cluster.addresses().join(','), ...names])
    },
    proof: ({ total, recent }) => recent('reader.crashed._AUTO_OFFSET_RESET') > 0 && total('reader.consumed') === 0,
    expect: { symptom: 'deleted', cause: 'records-lost', subject: 'group:group' }
  },
  {
    name: 'sasl-not-configured',
    source: 'https://github.com/confluentinc/librdkafka/issues/1584',
    summary: 'A producer has credentials but no security.protocol, so it sends Metadata to the SASL listener.',
    clients: {
      writer: {
        ...writer,
        startAt: 10,
        login: { user: 'app', password: 'the-password' },
        config: { 'security.protocol': 'PLAINTEXT', 'message.timeout.ms': 20_000 }
      }
    },
    async script(stage) {
      await stage.at(10)
      stage.event('deployed')
    },
    proof: ({ total, recent }) => total('writer.acked') === 0 && recent('writer.error._MSG_TIMED_OUT') > 0,
    expect: { symptom: 'deployed', cause: 'wrong-protocol', subject: 'client:writer' }
  },
  {
    name: 'misspelled-topic',
    source: 'https://github.com/dpkp/kafka-python/issues/1341',
    summary: 'A new version of a producer misspells its topic. The broker creates that topic, which no consumer reads.',
    clients: { old: { ...writer, stopAt: 15 }, new: { ...writer, topics: ['evnets'], startAt: 15 }, reader },
    proof: ({ total, recent }) =>
      total('reader.consumed') > 0 && recent('new.acked') > 0 && recent('reader.consumed') === 0,
    expect: { symptom: 'new.acked', cause: 'unknown', subject: ['topic:evnets', 'topic:events', 'client:new'] }
  },
  {
    name: 'timestamps-in-seconds',
    source: 'https://github.com/redis-field-engineering/redis-kafka-connect/issues/15',
    summary: 'A producer sets timestamps in seconds, so retention deletes records before a batch consumer reads them.',
    cluster: { config: { 'log.retention.check.interval.ms': 10_000 } },
    topics: { events: { partitions: 1, replicationFactor: 3 } },
    clients: {},
    async script(stage) {
      const topic = stage.name('events')
      const producer = stage.kafkajs('writer').producer()
      const consumer = stage.kafkajs('reader').consumer({ groupId: stage.name('group') })
      await Promise.all([producer.connect(), consumer.connect()])
      await consumer.subscribe({ topics: [topic], fromBeginning: true })
      let next = 0
      await consumer.run({
        async eachBatch({ batch, pause }) {
          const skipped = Number(batch.firstOffset()) - next
          if (skipped > 0) stage.event('reader.skipped', skipped)
          stage.event('reader.consumed', batch.messages.length)
          next = Number(batch.lastOffset()) + 1
          setTimeout(pause(), 15_000)
        }
      })
      for (;;) {
        const timestamp = String(Math.floor(Date.now() / 1_000))
        await producer.send({ topic, messages: Array.from({ length: 10 }, () => ({ value: 'event', timestamp })) })
        stage.event('writer.acked', 10)
        await sleep(1_000)
      }
    },
    proof: ({ total, recent }) => total('reader.skipped') > 100 && recent('writer.acked') > 0,
    expect: {
      symptom: 'writer.acked',
      establishedAfterSeconds: 10,
      cause: 'records-lost',
      subject: 'group:group'
    }
  },
  {
    name: 'transaction-timeout-too-large',
    source: 'https://github.com/j3-signalroom/apache_flink-kickstarter/issues/787',
    summary: "A sink requests Flink's default transaction timeout of an hour, and fails after every restart.",
    clients: {
      writer: {
        type: 'kafkajs-producer',
        startAt: 10,
        everySeconds: 5,
        transaction: { id: 'sink' },
        config: { transactionTimeout: 3_600_000 }
      }
    },
    proof: ({ total, recent }) => total('writer.acked') === 0 && recent('writer.error.INVALID_TRANSACTION_TIMEOUT') > 0,
    expect: { symptom: 'writer.error', cause: 'requests-rejected', subject: 'client:writer' }
  },
  {
    name: 'transaction-times-out',
    source: 'https://github.com/apache/kafka/pull/6810',
    summary: 'Every transaction takes twice its timeout, so the coordinator aborts it and fences the only producer.',
    clients: {
      writer: {
        type: 'kafkajs-producer',
        startAt: 'reader.joined',
        transaction: { id: 'sink', openSeconds: 20 },
        config: { transactionTimeout: 10_000 }
      },
      reader
    },
    proof: ({ total }) => total('writer.error') > 2 && total('writer.acked') > 20 && total('reader.consumed') === 0,
    expect: {
      symptom: 'writer.acked',
      establishedAfterSeconds: 10,
      cause: 'transaction-timeout',
      subject: 'transaction:sink'
    }
  },
  {
    name: 'too-many-replicas',
    source: 'https://github.com/strimzi/strimzi-kafka-operator/issues/990',
    summary: 'A topic operator requests more replicas than there are brokers, and fails after every restart.',
    topics: {},
    clients: {},
    async script(stage) {
      const topics = [{ topic: stage.name('orders'), numPartitions: 3, replicationFactor: 6 }]
      for (let at = 10; ; at += 5) {
        await stage.at(at)
        const admin = stage.kafkajs('operator').admin()
        await admin.connect()
        await admin.createTopics({ topics }).catch((error: { errors?: { type: string }[] }) => {
          stage.event(`operator.error.${error.errors?.[0]?.type}`)
        })
        await admin.disconnect()
      }
    },
    proof: ({ recent }) => recent('operator.error.INVALID_REPLICATION_FACTOR') > 0,
    expect: { symptom: 'operator.error', cause: 'requests-rejected', subject: ['client:operator', 'topic:orders'] }
  },
  {
    name: 'reassignment-throttled',
    source: 'https://kafkaconsole.meshiq.com/hc/en-us/articles/33139326921491',
    summary: "The replication throttle is a fifth of a partition's write rate, so its reassignment never completes.",
    cluster: {},
    topics: { events: { replicas: [[2, 3]], backlog: { records: 200_000 } } },
    clients: { writer: { ...writer, bytes: 5_000 } },
    script: reassign(2, 5, 10_000),
    proof: ({ recent }) => recent('reassigning') > 4 && recent('writer.acked') > 0,
    expect: { symptom: 'reassigning', cause: 'reassignment-stalled', subject: 'broker:5' }
  },
  {
    name: 'broker-firewalled',
    source: 'https://github.com/confluentinc/confluent-kafka-dotnet/issues/2109',
    summary: 'Clients cannot reach one broker. The other brokers can, so it remains the leader of its partitions.',
    ...REPLICATED,
    cluster: { faults: ['network'] },
    // These ids hash to consecutive partitions, so each broker coordinates one of the groups.
    clients: {
      ...REPLICATED.clients,
      ...Object.fromEntries(
        [1, 2, 3, 4, 5].map(n => [
          n === 1 ? 'reader' : `reader-${n}`,
          { ...REPLICATED.clients.reader, group: `group-${n}` }
        ])
      )
    },
    script: fault(cluster => {
      const port = Number(cluster.addresses()[2]?.split(':')[1])
      cluster.network?.cut([{ from: OUTSIDE, to: 3 }], port)
    }),
    proof: ({ recent }) => recent('writer.error._MSG_TIMED_OUT') > 0 && recent('writer.acked') > 0,
    expect: {
      symptom: 'fault',
      cause: 'listener-unreachable',
      subject: 'broker:3',
      // The missing commits show at once, but clients look for the broker only after their request timeout.
      precededBy: { cause: 'consumer-not-committing', subject: [1, 2, 3, 4, 5].map(n => `group:group-${n}`) },
      unavailable: true
    }
  },
  {
    name: 'broker-link-down',
    source: 'https://github.com/linkedin/kafka/pull/400',
    summary: 'Two brokers cannot reach each other, but both reach the controller and the clients.',
    ...REPLICATED,
    cluster: { faults: ['network'] },
    topics: { ...REPLICATED.topics, rf2: { replicas: [[4, 5]] } },
    async script(stage) {
      const ways = [
        { from: 4, to: 5 },
        { from: 5, to: 4 }
      ]
      await fault(cluster => cluster.network?.cut(ways))(stage)
      const client = clientOf(stage.cluster.addresses().join(','))
      for (;;) {
        await sleep(5_000)
        const [partition] = await partitionsOf(client, stage.name('rf2'))
        if (partition?.isr.length === 1) stage.event('under-replicated')
      }
    },
    proof: ({ recent }) => recent('under-replicated') > 0 && recent('writer.acked') > 0,
    expect: { symptom: 'fault', cause: 'replica-lagging', subject: ['broker:4', 'broker:5'] }
  }
]
