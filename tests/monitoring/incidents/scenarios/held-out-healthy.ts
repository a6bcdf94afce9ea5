// Healthy but unusual workloads that were chosen without reading the diagnosis rules.
import { setTimeout as sleep } from 'node:timers/promises'
import type { Scenario } from '../stage.ts'

const RETRY_DELAY_MS = 45_000
const writer = { type: 'librdkafka-producer' } as const
const reader = { type: 'librdkafka-consumer' } as const

export const HELD_OUT_WORKLOADS: readonly Scenario[] = [
  {
    name: 'rolling-deployment',
    source: 'https://github.com/getsentry/uptime-checker/issues/58',
    summary: 'A deployment replaces three consumers one by one, which causes six rebalances in 35 s.',
    topics: { events: { partitions: 4 } },
    clients: {
      writer,
      'old-1': { ...reader, stopAt: 22 },
      'old-2': { ...reader, stopAt: 36 },
      'old-3': { ...reader, stopAt: 50 },
      'new-1': { ...reader, startAt: 15 },
      'new-2': { ...reader, startAt: 29 },
      'new-3': { ...reader, startAt: 43 }
    },
    proof: ({ total, recent }) =>
      [1, 2, 3].every(pod => total(`old-${pod}.stopped`) === 1 && recent(`new-${pod}.consumed`) > 0)
  },
  {
    name: 'buffering-sink',
    source: 'https://github.com/snowflakedb/snowflake-kafka-connector/issues/661',
    summary: 'A sink connector is a group member that commits once a minute, the default of Kafka Connect.',
    clients: {
      writer: { ...writer, records: 30 },
      reader: { ...reader, config: { 'auto.commit.interval.ms': 60_000 } }
    },
    proof: ({ total, recent }) => recent('reader.consumed') > 0 && total('reader.committed') > 0
  },
  {
    name: 'transaction-per-checkpoint',
    source: 'https://github.com/ArroyoSystems/arroyo/pull/218',
    summary: 'An exactly-once sink keeps each transaction open for 30 s, and a read_committed consumer waits for it.',
    clients: {
      writer: {
        type: 'kafkajs-producer',
        records: 300,
        transaction: { id: 'sink', openSeconds: 30 },
        config: { transactionTimeout: 900_000 }
      },
      reader
    },
    proof: ({ total }) =>
      total('writer.error') === 0 &&
      total('reader.consumed') > 0 &&
      total('writer.acked') - total('reader.consumed') <= 600
  },
  {
    name: 'unused-group-id',
    source: 'https://github.com/Blizzard/node-rdkafka/issues/858',
    summary: 'A server reads a whole topic with assign() and never commits. librdkafka still requires a group id.',
    topics: { events: { backlog: { records: 2_000, ageSeconds: 86_400 } } },
    clients: { writer, reader: { ...reader, assign: true, config: { 'enable.auto.commit': false } } },
    proof: ({ total, recent }) =>
      total('reader.consumed') > 2_000 && recent('reader.consumed') > 0 && total('reader.committed') === 0
  },
  {
    name: 'health-checks',
    source: 'https://github.com/SDA-SE/sda-dropwizard-commons/issues/1449',
    summary: 'A service has one long-lived producer. Its health check opens and closes an admin client every 5 s.',
    clients: { service: { type: 'kafkajs-producer', records: 1, everySeconds: 5 } },
    async script(stage) {
      for (;;) {
        const admin = stage.kafkajs('service').admin()
        await admin.connect()
        await admin.listTopics()
        await admin.disconnect()
        stage.event('checked')
        await stage.at(stage.cluster.now() + 5)
      }
    },
    proof: ({ recent }) => recent('checked') > 3 && recent('service.acked') > 0
  },
  {
    name: 'delayed-retry-topic',
    source: 'https://github.com/spring-projects/spring-kafka/issues/1716',
    summary: 'The consumer of a retry topic processes each record 45 s after its timestamp, so its lag is constant.',
    topics: { events: { partitions: 1 } },
    clients: { writer: { ...writer, records: 1 } },
    async script(stage) {
      const consumer = stage.kafkajs('reader').consumer({ groupId: stage.name('group') })
      await consumer.connect()
      await consumer.subscribe({ topic: stage.name('events'), fromBeginning: true })
      await consumer.run({
        autoCommitThreshold: 1,
        async eachMessage({ message, heartbeat }) {
          while (Date.now() < Number(message.timestamp) + RETRY_DELAY_MS) await Promise.all([heartbeat(), sleep(500)])
          stage.event('reader.consumed')
        }
      })
    },
    proof: ({ total, recent }) => recent('reader.consumed') > 0 && total('writer.acked') - total('reader.consumed') < 55
  },
  {
    name: 'records-without-timestamps',
    source: 'https://github.com/SOHU-Co/kafka-node/issues/812',
    summary: 'Every record has the timestamp -1, which means no timestamp. The consumer ignores it and keeps up.',
    clients: { reader },
    async script(stage) {
      const producer = stage.kafkajs('writer').producer()
      const messages = Array.from({ length: 10 }, () => ({ value: 'update', timestamp: '-1' }))
      await producer.connect()
      for (;;) {
        await producer.send({ topic: stage.name('events'), messages })
        stage.event('writer.acked', messages.length)
        await stage.at(stage.cluster.now() + 1)
      }
    },
    proof: ({ total, recent }) =>
      recent('writer.acked') > 0 &&
      recent('reader.committed') > 0 &&
      total('writer.acked') - total('reader.consumed') < 50
  }
]
