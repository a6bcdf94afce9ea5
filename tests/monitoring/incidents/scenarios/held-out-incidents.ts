// Incidents whose workloads and expectations were chosen without reading the diagnosis rules.
import type { Scenario, Stage } from '../stage.ts'
import { fault, REPLICATED } from './brokers.ts'

const RESTART_SECONDS = 5
const writer = { type: 'librdkafka-producer' } as const
const reader = { type: 'librdkafka-consumer' } as const

/** Runs the KafkaJS consumer `reader`, and replaces it after each crash, as a process supervisor does. */
async function superviseReader(stage: Stage): Promise<never> {
  for (;;) {
    const retry = { restartOnFailure: async () => false }
    const consumer = stage.kafkajs('reader').consumer({ groupId: stage.name('group'), maxWaitTimeInMs: 1_000, retry })
    const crashed = new Promise(resolve => consumer.on(consumer.events.CRASH, resolve))
    consumer.on(consumer.events.COMMIT_OFFSETS, () => stage.event('reader.committed'))
    await consumer.connect()
    await consumer.subscribe({ topic: stage.name('events'), fromBeginning: true })
    await consumer.run({ eachMessage: async () => stage.event('reader.consumed') })
    await crashed
    stage.event('reader.crashed')
    await stage.at(stage.cluster.now() + RESTART_SECONDS)
  }
}

export const HELD_OUT_INCIDENTS: readonly Scenario[] = [
  {
    name: 'broker-frozen',
    source: 'https://github.com/strimzi/strimzi-kafka-operator/issues/6579',
    summary: 'A broker process hangs. Its ports still accept connections, but it sends no responses.',
    ...REPLICATED,
    async script(stage) {
      await fault(cluster => cluster.broker(3).pause())(stage)
      stage.event('frozen')
    },
    proof: ({ total, recent }) => total('frozen') === 1 && recent('writer.acked') > 0,
    expect: { symptom: 'fault', cause: ['broker-unresponsive', 'broker-down'], subject: 'broker:3' }
  },
  {
    name: 'broker-crash-loop',
    source: 'https://github.com/autodesk-cloud/ochopod/issues/2',
    summary: 'A broker is killed 15 s after each start, as by the OOM killer, and its supervisor restarts it at once.',
    ...REPLICATED,
    script: stage =>
      fault(async cluster => {
        for (;;) {
          await cluster.broker(4).kill()
          await cluster.broker(4).start()
          stage.event('restarted')
          await stage.at(cluster.now() + 15)
        }
      })(stage),
    proof: ({ total, recent }) => total('restarted') > 1 && recent('writer.acked') > 0,
    // The first crash is not yet a loop, so both causes are true. Until the third, the broker may only be seen to slow
    // down the writes that wait for it.
    expect: {
      symptom: 'fault',
      cause: ['broker-restarting', 'broker-down'],
      subject: 'broker:4',
      precededBy: { cause: 'broker-slow', subject: 'broker:4' }
    }
  },
  {
    name: 'missing-codec',
    source: 'https://github.com/tulios/kafkajs/issues/1475',
    summary: 'A producer enables Snappy. The consumer lacks that codec, and crashes after every restart.',
    topics: { events: { partitions: 1, backlog: { records: 50 } } },
    clients: { writer: { ...writer, startAt: 'reader.committed', config: { 'compression.type': 'snappy' } } },
    script: superviseReader,
    proof: ({ recent }) => recent('reader.crashed') > 1 && recent('reader.consumed') === 0,
    expect: { symptom: 'reader.crashed', cause: 'consumer-crash-loop', subject: 'group:group' }
  },
  {
    name: 'compacted-without-key',
    source: 'https://github.com/smallrye/smallrye-reactive-messaging/issues/2270',
    summary: 'One of two producers of a compacted topic sends a record without a key every 2.5 s.',
    topics: { events: { config: { 'cleanup.policy': 'compact' } } },
    clients: { writer },
    async script(stage) {
      const producer = stage.kafkajs('keyless').producer()
      await producer.connect()
      for (;;) {
        await producer
          .send({ topic: stage.name('events'), messages: [{ value: 'update' }] })
          .catch(error => stage.event(`keyless.error.${error.type}`))
        await stage.at(stage.cluster.now() + 2.5)
      }
    },
    proof: ({ recent }) => recent('keyless.error.INVALID_RECORD') > 5 && recent('writer.acked') > 0,
    expect: { symptom: 'keyless.error', cause: 'records-rejected', subject: ['client:keyless', 'topic:events'] }
  },
  {
    name: 'read-acl-missing',
    source: 'https://github.com/spring-projects/spring-kafka/issues/1334',
    summary: 'A running consumer loses the permission to read its topic. It stays in its group, and its lag grows.',
    clients: { writer, reader: { ...reader, startAt: 'user-added', login: { user: 'app', password: 'the-password' } } },
    async script(stage) {
      await stage.cli(['user', 'add', stage.name('app')], ['the-password\n'])
      stage.event('user-added')
      await stage.at('reader.committed')
      // Once a topic has an ACL, each operation that no ACL allows is denied.
      await stage.cli(['acl', 'add', stage.name('app'), 'describe', '--topic', stage.name('events')])
    },
    proof: ({ total, recent }) =>
      total('reader.consumed') > 0 && recent('writer.acked') > 0 && recent('reader.consumed') === 0,
    expect: {
      symptom: 'reader.error.TOPIC_AUTHORIZATION_FAILED',
      cause: 'authorization-denied',
      subject: ['client:reader', 'group:group', 'topic:events']
    }
  },
  {
    name: 'topic-deleted',
    source: 'https://github.com/tulios/kafkajs/issues/1622',
    summary: 'An operator deletes a topic that a producer still writes to.',
    clients: { writer: { type: 'kafkajs-producer', config: { allowAutoTopicCreation: false } } },
    async script(stage) {
      const admin = stage.kafkajs('operator').admin()
      await Promise.all([admin.connect(), stage.at(10), stage.at('writer.acked')])
      await admin.deleteTopics({ topics: [stage.name('events')] })
      stage.event('deleted')
      await admin.disconnect()
    },
    proof: ({ recent }) => recent('writer.error.UNKNOWN_TOPIC_OR_PARTITION') > 0 && recent('writer.acked') === 0,
    expect: { symptom: 'deleted', cause: 'unknown-topic', subject: ['client:writer', 'topic:events'] }
  },
  {
    name: 'fetch-quota-too-low',
    source: 'https://github.com/linkedin/kafka/pull/514',
    summary: "A consumer's fetch quota is a fifth of its topic's traffic, so its lag grows.",
    topics: { events: { partitions: 1 } },
    clients: { writer: { ...writer, records: 50, bytes: 1_000 }, reader },
    async script(stage) {
      await stage.at('reader.committed')
      await stage.cli(['quota', 'set', '--client-id', stage.name('reader'), '--fetch', '10kB'])
      stage.event('quota-set')
    },
    proof: ({ recent }) => recent('writer.acked') > 2 * recent('reader.consumed'),
    expect: { symptom: 'quota-set', cause: 'client-throttled', subject: ['client:reader', 'group:group'] }
  },
  {
    name: 'partition-added',
    source: 'https://github.com/tulios/kafkajs/issues/923',
    summary: 'A topic gets a third partition. The producer writes to it, but the group does not rebalance.',
    clients: {
      writer: { ...writer, config: { 'topic.metadata.refresh.interval.ms': 3_000 } },
      reader: { type: 'kafkajs-consumer' }
    },
    async script(stage) {
      await stage.at('reader.committed')
      await stage.cli(['topic', 'alter', stage.name('events'), '--partitions', '3'])
    },
    proof: ({ total, recent }) =>
      recent('writer.acked.2') > 0 && recent('reader.consumed') > 0 && total('reader.consumed.2') === 0,
    expect: { symptom: 'writer.acked.2', cause: 'partitions-unassigned', subject: 'group:group' }
  },
  {
    name: 'member-never-rejoins',
    source: 'https://github.com/confluentinc/kafka-rest/issues/611',
    summary: 'A second member joins, and the rebalance waits for the first, which sends heartbeats but does not poll.',
    clients: {
      writer,
      first: { ...reader, recordMs: 1_800_000, config: { 'max.poll.interval.ms': 1_800_000 } },
      second: { ...reader, startAt: 'scaled' }
    },
    async script(stage) {
      await stage.at('first.processing')
      stage.event('scaled')
      const admin = stage.kafkajs('operator').admin()
      await admin.connect()
      for (;;) {
        await stage.at(stage.cluster.now() + 10)
        const { groups } = await admin.describeGroups([stage.name('group')])
        stage.event(`state.${groups[0]?.state}`)
      }
    },
    proof: ({ total, recent }) => recent('state.PreparingRebalance') > 1 && total('second.joined') === 0,
    expect: { symptom: 'scaled', cause: 'rebalance-stuck', subject: 'group:group' }
  },
  {
    name: 'producers-leaked',
    source: 'https://github.com/dpkp/kafka-python/issues/689',
    summary: 'A streaming job creates a producer for each batch, twice a second, and the connections stay open.',
    clients: { writer: { type: 'kafkajs-producer', perSend: 'leak', everySeconds: 0.5 } },
    proof: ({ recent }) => recent('writer.connected') > 30 && recent('writer.acked') > 0,
    expect: { symptom: 'writer.acked', isHint: true, cause: 'connection-leak', subject: 'client:writer' }
  },
  {
    name: 'one-partition-uncommitted',
    source: 'https://github.com/akka/alpakka-kafka/issues/557',
    summary: 'A consumer processes every record of two partitions, but stops committing the offsets of one of them.',
    clients: { writer },
    async script(stage) {
      const consumer = stage.kafkajs('reader').consumer({ groupId: stage.name('group'), maxWaitTimeInMs: 1_000 })
      const committedPartitions = new Set<number>()
      await consumer.connect()
      await consumer.subscribe({ topic: stage.name('events'), fromBeginning: true })
      await consumer.run({
        autoCommit: false,
        async eachBatch({ batch }) {
          const { topic, partition, messages } = batch
          stage.event(`reader.consumed.${partition}`, messages.length)
          if (partition === 0 && committedPartitions.has(0)) return stage.event('reader.commit-skipped')
          await consumer.commitOffsets([{ topic, partition, offset: String(Number(batch.lastOffset()) + 1) }])
          committedPartitions.add(partition)
          stage.event(`reader.committed.${partition}`)
        }
      })
    },
    proof: ({ total, recent }) =>
      total('reader.committed.0') === 1 && recent('reader.consumed.0') > 0 && recent('reader.committed.1') > 0,
    expect: {
      symptom: 'reader.commit-skipped',
      // A healthy sink may also buffer the records of one partition for 60 s before it commits them.
      establishedAfterSeconds: 60,
      cause: 'consumer-not-committing',
      subject: 'group:group'
    }
  }
]
