// A second set of healthy but unusual workloads that were chosen without reading the diagnosis rules.
import { setTimeout as sleep } from 'node:timers/promises'
import { runClient } from '../clients.ts'
import type { Scenario } from '../stage.ts'
import { reassign } from './second-held-out-incidents.ts'

const MIRROR_DELAY_MS = 6 * 3_600_000
const writer = { type: 'librdkafka-producer' } as const
const reader = { type: 'librdkafka-consumer' } as const

export const SECOND_HELD_OUT_WORKLOADS: readonly Scenario[] = [
  {
    name: 'scale-to-zero',
    source: 'https://github.com/kedacore/keda/issues/2033',
    summary: 'As with KEDA, a scaler checks the lag every 30 s, and runs a consumer only while there are records.',
    topics: { events: { partitions: 1 } },
    clients: { writer: { ...writer, startAt: 2, everySeconds: 61, records: 200 } },
    async script(stage) {
      const topic = stage.name('events')
      const admin = stage.kafkajs('scaler').admin()
      await admin.connect()
      for (let at = 30; ; at += 30) {
        await stage.at(at)
        const [end] = await admin.fetchTopicOffsets(topic)
        const [committed] = await admin.fetchOffsets({ groupId: stage.name('group'), topics: [topic] })
        if (committed?.partitions[0]?.offset === end?.high) stage.event('idle')
        else await runClient(stage, 'worker', { ...reader, stopAt: at + 20 })
      }
    },
    proof: ({ total }) => total('worker.stopped') >= 2 && total('idle') > 0 && total('worker.consumed') >= 400
  },
  {
    name: 'planned-replay',
    source: 'https://github.com/linkedin/Burrow/issues/15',
    summary:
      'An operator resets a group to the earliest offset. It reprocesses day-old records, and catches up in 100 s.',
    topics: { events: { backlog: { records: 2_000, ageSeconds: 86_400 } } },
    clients: {
      writer,
      old: { ...reader, stopAt: 'replay-due' },
      new: { ...reader, startAt: 'reset', recordMs: 20 }
    },
    async script(stage) {
      // The alerts judge a group by its last minutes, so it needs a healthy past, as a real one has.
      await stage.at('old.committed')
      await sleep(75_000)
      stage.event('replay-due')
      await stage.at('old.stopped')
      const target = [stage.name('group'), '--topic', stage.name('events')]
      await stage.cli(['group', 'reset-offsets', ...target, '--to-earliest', '--execute'])
      stage.event('reset')
    },
    proof: ({ total }) => total('old.consumed') >= 2_000 && total('new.consumed') > 1_950 + total('writer.acked')
  },
  {
    name: 'mirrored-timestamps',
    source: 'https://github.com/teslamotors/kafka-helmsman/issues/31',
    summary: 'A mirror keeps the timestamps of the source, so new records are six hours old. The consumer keeps up.',
    clients: { reader },
    async script(stage) {
      const producer = stage.kafkajs('mirror').producer()
      await producer.connect()
      for (;;) {
        const timestamp = String(Date.now() - MIRROR_DELAY_MS)
        const messages = Array.from({ length: 10 }, () => ({ value: 'event', timestamp }))
        await producer.send({ topic: stage.name('events'), messages })
        stage.event('mirror.acked', messages.length)
        await sleep(1_000)
      }
    },
    proof: ({ total, recent }) => recent('mirror.acked') > 0 && total('reader.consumed') > total('mirror.acked') - 50
  },
  {
    name: 'long-poll',
    source: 'https://github.com/apache/kafka/pull/10674',
    summary: 'A consumer prefers large batches, so each Fetch request waits 20 s for fetch.min.bytes.',
    clients: { writer, reader: { ...reader, config: { 'fetch.min.bytes': 1_000_000, 'fetch.wait.max.ms': 20_000 } } },
    proof: ({ total, recent }) =>
      recent('reader.consumed') > 0 && total('reader.consumed') > total('writer.acked') - 300
  },
  {
    name: 'planned-reassignment',
    source: 'https://github.com/apache/kafka/pull/7361',
    summary:
      'A throttled reassignment copies a partition for over a minute, and its new replica is not yet in the ISR.',
    topics: { events: { replicas: [[1, 2]], backlog: { records: 200_000 } } },
    clients: { writer, reader: { ...reader, config: { 'auto.offset.reset': 'latest' } } },
    script: reassign(1, 4, 30_000),
    proof: ({ total, recent }) =>
      total('reassigning') > 12 && total('reassigned') === 1 && recent('reader.consumed') > 0
  },
  {
    name: 'create-if-missing',
    source: 'https://github.com/spectrum-finance/ergo-dex-backend/issues/98',
    summary: 'A health check creates a topic every 5 s, and ignores the error TOPIC_ALREADY_EXISTS.',
    clients: {},
    async script(stage) {
      for (;;) {
        const admin = stage.kafkajs('check').admin()
        await admin.connect()
        if (!(await admin.createTopics({ topics: [{ topic: stage.name('events') }] }))) stage.event('check.exists')
        await admin.disconnect()
        await sleep(5_000)
      }
    },
    proof: ({ recent }) => recent('check.exists') > 3
  }
]
