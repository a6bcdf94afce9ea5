// Healthy but unusual client workloads, which must cause no finding and no alert.
import type { Scenario } from '../stage.ts'

const writer = { type: 'librdkafka-producer' } as const

export const HEALTHY_WORKLOADS: readonly Scenario[] = [
  {
    name: 'flink-checkpoints',
    source: 'https://github.com/lightbend/cloudflow/issues/151',
    summary: 'As in Flink, a consumer uses assign() and commits only at a checkpoint, once a minute.',
    clients: {
      writer,
      reader: { type: 'librdkafka-consumer', assign: true, config: { 'auto.commit.interval.ms': 60_000 } }
    },
    proof: ({ total, recent }) => recent('reader.consumed') > 0 && total('reader.committed') > 0
  },
  {
    name: 'former-topic',
    source: 'https://github.com/themoah/klag/issues/92',
    summary: 'A group moves to another topic. It keeps its offsets of the former topic, which still receives records.',
    topics: { events: {}, former: {} },
    clients: {
      writer: { ...writer, topics: ['events', 'former'] },
      before: { type: 'librdkafka-consumer', topics: ['former'], stopAt: 'before.committed' },
      after: { type: 'librdkafka-consumer', startAt: 'before.stopped' }
    },
    proof: ({ total, recent }) => total('before.committed') > 0 && recent('after.committed') > 0
  },
  {
    name: 'rare-records',
    source: 'https://github.com/linkedin/Burrow/issues/38',
    summary: 'A topic receives a record every 90 s, and its consumer commits nothing in between.',
    clients: { writer: { ...writer, records: 1, everySeconds: 90 }, reader: { type: 'platformatic-consumer' } },
    proof: ({ total }) => total('writer.acked') > 0 && total('reader.consumed') === total('writer.acked')
  },
  {
    name: 'trailing-marker',
    source: 'https://github.com/linkedin/Burrow/issues/651',
    summary: 'A transactional producer becomes idle, so each partition ends with a transaction marker.',
    clients: {
      writer: { type: 'kafkajs-producer', transaction: { id: 'app' }, stopAt: 'reader.committed' },
      reader: { type: 'librdkafka-consumer', commitOffset: 'next' }
    },
    proof: ({ total }) => total('writer.committed') > 0 && total('reader.consumed') === total('writer.acked')
  },
  {
    name: 'commits-last-offset',
    source: 'https://github.com/linkedin/Burrow/issues/570',
    summary: 'As in Faust, a consumer commits the offset of its last record, so an idle partition keeps a lag of 1.',
    clients: {
      writer: { ...writer, stopAt: 'reader.committed' },
      reader: { type: 'librdkafka-consumer', commitOffset: 'last' }
    },
    proof: ({ total }) => total('reader.committed') > 0 && total('reader.consumed') === total('writer.acked')
  },
  {
    name: 'starts-at-latest',
    source: 'https://github.com/seglo/kafka-lag-exporter/issues/45',
    summary: 'A new group starts at the end of an idle topic with old records, so it has nothing to commit.',
    topics: { events: { backlog: { records: 12_000, ageSeconds: 7_200 } } },
    clients: { reader: { type: 'librdkafka-consumer', config: { 'auto.offset.reset': 'latest' } } },
    proof: ({ total }) => total('reader.joined') > 0 && total('reader.consumed') + total('reader.committed') === 0
  },
  {
    name: 'burst-drains',
    source: 'https://github.com/linkedin/Burrow/issues/237',
    summary: 'A batch job writes 4,000 records at once, and the consumer needs 80 s to process them.',
    clients: {
      writer: { ...writer, startAt: 'reader.joined', records: 4_000, everySeconds: 3_600 },
      reader: { type: 'librdkafka-consumer', recordMs: 20 }
    },
    proof: ({ total }) => total('reader.consumed') === 4_000
  },
  {
    name: 'standby-member',
    source: 'https://github.com/confluentinc/confluent-kafka-dotnet/issues/975',
    summary: 'A KIP-848 group has more members than partitions, so one member has no assignment.',
    topics: { events: { partitions: 1 } },
    clients: {
      writer,
      active: { type: 'librdkafka-consumer', config: { 'group.protocol': 'consumer' } },
      standby: { type: 'librdkafka-consumer', config: { 'group.protocol': 'consumer' }, startAt: 'active.consumed' }
    },
    async script(stage) {
      // librdkafka does not report an empty assignment.
      await stage.at(60)
      const description = await stage.cli(['group', 'describe', '--members', stage.name('group')])
      if (description.includes(stage.name('standby'))) stage.event('standby.joined')
    },
    proof: ({ total, recent }) =>
      recent('active.consumed') > 0 && total('standby.joined') > 0 && total('standby.consumed') === 0
  },
  {
    name: 'ordered-by-one-key',
    source: 'https://github.com/boom-astro/boom/issues/194',
    summary: 'All records have one key because their order matters, and the topic has a single partition.',
    topics: { events: { partitions: 1 } },
    clients: {
      writer: { ...writer, key: 'ledger', records: 100, everySeconds: 0.5 },
      reader: { type: 'kafkajs-consumer' }
    },
    proof: ({ recent }) => recent('reader.consumed') > 3_000
  }
]
