// The share group scenarios for what Apache Kafka 4.3.1 lacks, with the same unmodified clients. See ../SCENARIOS.md.
import { readPartition } from '@streambus/client'
import { AcknowledgeType, DELAY_HEADER } from '@streambus/protocol'
import type { RecordInput } from '@streambus/protocol/records'
import { expect } from 'vitest'
import type { Decide } from './member.ts'
import { describeAcquired } from './raw-member.ts'
import { feedUntilDelivered, reaches, type Scenario } from './scenario.ts'
import { job, jobs } from './stage.ts'

const { accept, release, reject } = AcknowledgeType

function delayed(delay: string): RecordInput {
  return job('delayed', { headers: [{ key: DELAY_HEADER, value: Buffer.from(delay) }] })
}

export const EXTENSION_SCENARIOS: readonly Scenario[] = [
  {
    title: 'X1 a long job does not block its partition',
    settings: { 'share.partition.max.record.locks': '100', 'share.record.lock.duration.ms': '60000' },
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const holder = await join({ isRecordLimit: true })
      await holder.take()
      await stage.produce(jobs(1_000, 1))
      expect(await (await join()).work(1_000)).toBe('1-1000#1')
      await reaches(stage, 0, 1)
      expect(await holder.acknowledge()).toEqual([])
      await reaches(stage, 1_001)
    }
  },
  {
    title: 'X2 members share one batch',
    async run({ stage, join }) {
      const members = [await join(), await join(), await join()]
      const all = () => members.flatMap(({ deliveries }) => deliveries)
      // Each member has a session once it has received a job.
      let count = 0
      for (const member of members) count += await feedUntilDelivered(stage, member)
      await stage.produce(jobs(90))
      await Promise.all(members.map(member => member.workUntil(() => all().length >= count + 90)))
      expect(describeAcquired(all())).toBe(`0-${count + 89}#1`)
      const shares = members.flatMap(({ batches }) => batches).map(batch => batch.filter(each => each.offset >= count))
      expect(Math.max(...shares.map(({ length }) => length))).toBeLessThan(90)
    }
  },
  {
    title: 'X3 retries back off exponentially',
    settings: { 'share.retry.backoff.ms': '1000' },
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const member = await join()
      expect(await member.work(4, each => (each.deliveryCount < 4 ? release : accept))).toBe('0#1 0#2 0#3 0#4')
      const times = member.deliveries.map(({ atMs }) => atMs)
      for (const [i, minimumMs] of [500, 1_000, 2_000].entries())
        expect((times[i + 1] ?? 0) - (times[i] ?? 0)).toBeGreaterThanOrEqual(minimumMs)
    }
  },
  {
    title: 'X4 jobs of one key run one at a time, in order, through retries',
    settings: { 'share.key.ordering.enable': 'true' },
    async run({ stage, join }) {
      const keyed = Array.from({ length: 40 }, (_, i) => job(`key ${i % 4}`, { key: Buffer.from(`key ${i % 4}`) }))
      await stage.produce(keyed, { codec: 'snappy' })
      const seen: number[][] = [[], [], [], []]
      const decide: Decide = ({ offset, deliveryCount }) => {
        seen[offset % 4]?.push(offset)
        return offset % 3 === 0 && deliveryCount === 1 ? release : accept
      }
      const members = [await join(), await join()]
      await Promise.all(members.map(member => member.workUntil(() => seen.flat().length >= 54, decide)))
      const attempts = keyed.flatMap((_, offset) => (offset % 3 === 0 ? [offset, offset] : [offset]))
      expect(seen).toEqual(seen.map((_, key) => attempts.filter(offset => offset % 4 === key)))
      for (const batch of members.flatMap(({ batches }) => batches))
        expect(new Set(batch.map(({ value }) => value)).size).toBe(batch.length)
      await reaches(stage, 40)
    }
  },
  {
    title: 'X5 a delayed job waits, and the others pass it',
    settings: { 'share.delay.enable': 'true' },
    async run({ stage, join }) {
      const soon = delayed('4000')
      await stage.produce([delayed('3600000'), soon, job('at once'), delayed('soon')])
      const member = await join()
      expect(await member.work(3)).toBe('1-3#1')
      expect(member.deliveries.find(({ offset }) => offset === 1)?.atMs).toBeGreaterThanOrEqual(soon.timestamp + 4_000)
      await reaches(stage, 0, 1)
    }
  },
  {
    title: 'X6 rejected and exhausted jobs are dead-lettered with key, value and headers',
    settings: { 'share.delivery.count.limit': '2', 'errors.deadletterqueue.copy.record.enable': 'true' },
    async run({ stage, join }) {
      const topic = `dlq.${stage.name}`
      await stage.createTopic(topic, { 'errors.deadletterqueue.group.enable': 'true' })
      await stage.configure({ 'errors.deadletterqueue.topic.name': topic })
      const headers = [{ key: 'trace', value: Buffer.from('abc') }]
      await stage.produce(['good', 'rejected', 'failing'].map(value => job(value, { key: Buffer.from('k'), headers })))
      const decide: Decide = ({ offset }) => [accept, reject, release][offset] ?? accept
      expect(await (await join()).work(4, decide)).toBe('0-2#1 2#2')
      await reaches(stage, 3)
      const letters = await readPartition(stage.client, { topic, partition: 0, offset: 0, isCommitted: false })
      const fields = letters.map(({ key, value, headers: letterHeaders }) => ({
        key: String(key),
        value: String(value),
        ...Object.fromEntries(letterHeaders.map(header => [header.key, String(header.value)]))
      }))
      const common = { key: 'k', trace: 'abc', '__dlq.errors.topic': stage.name, '__dlq.errors.group': stage.name }
      expect(fields).toMatchObject([
        { ...common, value: 'rejected', '__dlq.errors.offset': '1', '__dlq.errors.delivery.count': '1' },
        { ...common, value: 'failing', '__dlq.errors.offset': '2', '__dlq.errors.delivery.count': '2' }
      ])
    }
  },
  {
    title: 'X7 an added partition starts at 0, even with latest',
    settings: { 'share.auto.offset.reset': 'latest' },
    async run({ stage, join }) {
      const member = await join()
      await feedUntilDelivered(stage, member)
      await stage.growTo(2)
      await stage.produce(jobs(3), { partition: 1 })
      const added = () => member.deliveries.filter(({ partition }) => partition === 1)
      await member.workUntil(() => added().length >= 3)
      expect(describeAcquired(added())).toBe('0-2#1')
    }
  }
]
