// Incidents of consumers, producers, topics and queues, chosen without reading the diagnosis rules or their causes.
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { KafkaJSProtocolError } from 'kafkajs'
import { runClient } from '../clients.ts'
import type { Scenario } from '../stage.ts'
import {
  addJobs,
  FAULT_SECONDS,
  isAfterFault,
  OffsetReader,
  openQueue,
  reader,
  repeat,
  untilFault,
  writer
} from './blind-clients.ts'

const LONG_SESSION = { 'session.timeout.ms': 300_000 }

const CONSUMERS: readonly Scenario[] = [
  {
    name: 'exits-without-leaving',
    source: 'https://github.com/confluentinc/librdkafka/issues/4457',
    summary:
      'A consumer with a 5 min session timeout exits without LeaveGroup. Its replacement waits for that session.',
    clients: {
      writer,
      'reader-1': { ...reader, config: LONG_SESSION, stopAt: FAULT_SECONDS, exitsWithoutClosing: true },
      'reader-2': { ...reader, config: LONG_SESSION, startAt: 'reader-1.stopped' }
    },
    proof: ({ total, recent }) =>
      total('reader-1.consumed') > 0 &&
      total('reader-2.created') > 0 &&
      total('reader-2.consumed') === 0 &&
      recent('writer.acked') > 0,
    expect: { symptom: 'reader-1.stopped', cause: 'rebalance-stuck', subject: 'group:group' }
  },
  {
    name: 'restarts-at-end',
    source: 'https://github.com/IBMStreams/streamsx.kafka/issues/107',
    summary: 'A consumer restarts every 45 s and seeks to the end, so it skips the records of each 15 s of downtime.',
    topics: { events: { partitions: 1 } },
    clients: { writer },
    async script(stage) {
      const application = new OffsetReader(stage)
      const admin = stage.kafkajs('reader').admin()
      await admin.connect()
      let consumer = await application.start()
      await untilFault(stage)
      await repeat(stage, 45, async () => {
        await consumer.disconnect()
        await sleep(15_000)
        const [end] = await admin.fetchTopicOffsets(stage.name('events'))
        consumer = await application.start({ startOffset: end?.high ?? '0' })
      })
    },
    proof: ({ total, recent }) => total('reader.skipped') > 300 && recent('writer.acked') > 0,
    expect: { symptom: 'fault' }
  },
  {
    name: 'returns-to-stale-offset',
    source: 'https://github.com/zendesk/ruby-kafka/issues/178',
    summary: 'A consumer returns to a cached offset every 10 s. It repeats the same records, and reaches no new ones.',
    topics: { events: { partitions: 1 } },
    clients: { writer },
    async script(stage) {
      const application = new OffsetReader(stage)
      const consumer = await application.start({ recordMs: 50 })
      await stage.at(FAULT_SECONDS - 10)
      const stale = { topic: stage.name('events'), partition: 0, offset: String(application.nextOffset) }
      await untilFault(stage)
      await repeat(stage, 10, async () => consumer.seek(stale))
    },
    proof: ({ recent }) => recent('reader.repeated') > 100 && recent('reader.consumed') < recent('writer.acked') / 10,
    expect: { symptom: 'fault' }
  }
]

const PRODUCERS_AND_TOPICS: readonly Scenario[] = [
  {
    name: 'timestamps-in-microseconds',
    source: 'https://github.com/apache/kafka/pull/13709',
    summary:
      'A new version of a producer sets timestamps in microseconds, and the broker rejects them as in the future.',
    clients: { reader },
    async script(stage) {
      const producer = stage.kafkajs('writer').producer()
      await producer.connect()
      await repeat(stage, 1, async () => {
        const timestamp = String(Date.now() * (isAfterFault(stage) ? 1_000 : 1))
        const messages = Array.from({ length: 10 }, () => ({ value: 'event', timestamp }))
        await producer.send({ topic: stage.name('events'), messages }).then(
          () => stage.event('writer.acked', messages.length),
          (error: KafkaJSProtocolError) => stage.event(`writer.error.${error.type}`)
        )
      })
    },
    proof: ({ total, recent }) =>
      total('reader.consumed') > 0 && recent('writer.acked') === 0 && recent('writer.error.INVALID_TIMESTAMP') > 0,
    expect: { symptom: 'writer.error', cause: 'records-rejected', subject: 'client:writer' }
  },
  {
    name: 'schema-validation-enabled',
    source: 'https://github.com/confluentinc/schema-registry/issues/1494',
    summary:
      'An operator enables schema validation on a topic whose producer sends no schema id, so every write fails.',
    clients: { writer, reader },
    async script(stage) {
      await untilFault(stage)
      await stage.cli(['config', 'set', 'topic', stage.name('events'), 'confluent.value.schema.validation=true'])
    },
    proof: ({ total, recent }) =>
      total('reader.consumed') > 0 && recent('writer.acked') === 0 && recent('writer.error.INVALID_RECORD') > 0,
    expect: {
      symptom: 'fault',
      cause: 'records-rejected',
      subject: 'client:writer',
      alerts: ['SchemaValidationErrorsHigh']
    }
  },
  {
    name: 'import-exceeds-retention',
    source: 'https://github.com/tulios/kafkajs/issues/1119',
    summary: 'A bulk import is faster than the consumer and exceeds retention.bytes, so unread records are deleted.',
    cluster: { brokers: 1, config: { 'log.retention.check.interval.ms': 10_000 } },
    topics: {
      events: { partitions: 1, replicationFactor: 1, config: { 'retention.bytes': 2 << 20, 'segment.bytes': 1 << 20 } }
    },
    clients: { 'writer-1': writer, 'writer-2': { ...writer, startAt: 'fault', records: 200, bytes: 1_000 } },
    async script(stage) {
      await new OffsetReader(stage).start({ recordMs: 20, config: { maxBytesPerPartition: 256 << 10 } })
      await untilFault(stage)
    },
    proof: ({ total, recent }) => total('reader.skipped') > 1_000 && recent('writer-2.acked') > 0,
    expect: { symptom: 'fault', cause: 'records-lost', subject: 'group:group' }
  },
  {
    name: 'min-isr-equals-replicas',
    source: 'https://github.com/PostHog/posthog/pull/17744',
    summary: 'A topic has two replicas and min.insync.replicas=2. A broker stops for maintenance, and writes fail.',
    cluster: { brokers: 3 },
    topics: { events: { partitions: 3, replicationFactor: 2, config: { 'min.insync.replicas': 2 } } },
    clients: { writer: { ...writer, config: { 'message.timeout.ms': 20_000 } }, reader },
    async script(stage) {
      await untilFault(stage)
      await stage.cluster.broker(3).stop()
    },
    proof: ({ total, recent }) => total('reader.consumed') > 0 && recent('writer.error') > 50,
    expect: { symptom: 'fault', cause: 'broker-down', subject: 'broker:3', unavailable: true }
  },
  {
    name: 'connections-per-ip-exceeded',
    source: 'https://github.com/redpanda-data/docs/pull/1357',
    summary: 'A service behind one address scales out beyond max.connections.per.ip, so some instances cannot write.',
    cluster: { brokers: 1, config: { 'max.connections.per.ip': 20 } },
    topics: { events: { replicationFactor: 1 } },
    clients: { reader },
    async script(stage) {
      const instance = { type: 'kafkajs-producer', everySeconds: 5, records: 2 } as const
      const startOf = (index: number): number => (index < 3 ? 0 : FAULT_SECONDS + index / 5)
      const instances = Array.from({ length: 25 }, (_, index) => ({ ...instance, startAt: startOf(index) }))
      await Promise.all([untilFault(stage), ...instances.map(each => runClient(stage, 'writer', each))])
    },
    proof: ({ recent }) => recent('writer.error') > 5 && recent('writer.acked') > 0,
    expect: { symptom: 'fault', cause: 'connections-exhausted', subject: 'broker:1' }
  }
]

const QUEUES: readonly Scenario[] = [
  {
    name: 'job-ids-reused',
    source: 'https://github.com/OptimalBits/bull/issues/1828',
    summary: 'Job ids are primary keys. From the second update of each row on, its jobs are dropped as duplicates.',
    topics: {},
    clients: {},
    async script(stage) {
      const queue = await openQueue(stage, 'writer')
      const workerQueue = await openQueue(stage, 'worker')
      workerQueue.work(async () => stage.event('worker.completed'))
      let rows = 0
      await repeat(stage, 0.5, async update => {
        if (!isAfterFault(stage)) rows++
        const { isDuplicate } = await queue.add(update, { id: `row-${update % rows}` })
        stage.event(isDuplicate === true ? 'writer.dropped' : 'writer.added')
      })
    },
    proof: ({ total, recent }) =>
      total('worker.completed') > 30 && recent('worker.completed') === 0 && recent('writer.dropped') > 30,
    expect: { symptom: 'writer.dropped' }
  },
  {
    name: 'event-loop-blocked',
    source: 'https://github.com/taskforcesh/bullmq/issues/2857',
    summary:
      'One job in 30 blocks the event loop for longer than its lock. Such jobs run repeatedly, and delay the rest.',
    topics: {},
    clients: {},
    async script(stage) {
      const program = [process.execPath, fileURLToPath(new URL('./blocking-worker.ts', import.meta.url))]
      const args = [stage.cluster.addresses().join(','), stage.name('jobs'), stage.name('worker')]
      let jobsSinceFault = 0
      const blockMs = (): number => (isAfterFault(stage) && jobsSinceFault++ % 30 === 0 ? 20_000 : 0)
      await openQueue(stage, 'setup', { lockDuration: '15s' }).then(queue => queue.close())
      await Promise.all([untilFault(stage), addJobs(stage, 1, blockMs), stage.spawn('worker', [...program, ...args])])
    },
    proof: ({ total }) =>
      total('worker.completed') > 20 &&
      total('worker.repeated') >= 3 &&
      total('worker.completed') < total('writer.added') - 20,
    expect: { symptom: 'fault' }
  },
  {
    name: 'concurrency-too-low',
    source: 'https://github.com/taskforcesh/bullmq/issues/1649',
    summary: 'Jobs begin to take 2 s. The worker has the default concurrency of 1, and completes a quarter of them.',
    topics: {},
    clients: {},
    async script(stage) {
      const queue = await openQueue(stage, 'worker')
      queue.work(() => sleep(isAfterFault(stage) ? 2_000 : 100), {
        rateLimit: { max: 300, per: '1m' },
        onCompleted: () => stage.event('worker.completed')
      })
      await Promise.all([untilFault(stage), addJobs(stage, 0.5)])
    },
    proof: ({ recent }) => recent('worker.completed') > 0 && recent('worker.completed') < recent('writer.added') / 2,
    expect: { symptom: 'fault' }
  },
  {
    name: 'worker-stops',
    source: 'https://github.com/activepieces/activepieces/issues/7972',
    summary: 'The only worker of a queue stops taking jobs and leaves its group, while its process keeps running.',
    topics: {},
    clients: {},
    async script(stage) {
      const queue = await openQueue(stage, 'worker')
      const worker = queue.work(async () => stage.event('worker.completed'))
      await Promise.all([untilFault(stage).then(() => worker.close()), addJobs(stage, 0.5)])
    },
    proof: ({ total, recent }) =>
      total('worker.completed') > 30 && recent('worker.completed') === 0 && recent('writer.added') > 30,
    expect: { symptom: 'fault', cause: 'queue-no-workers', subject: 'queue:jobs' }
  }
]

export const BLIND_INCIDENTS: readonly Scenario[] = [...CONSUMERS, ...PRODUCERS_AND_TOPICS, ...QUEUES]
