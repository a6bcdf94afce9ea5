// The share group scenarios that give the same results on Apache Kafka. See ../SCENARIOS.md.
import { setTimeout as sleep } from 'node:timers/promises'
import { readPartition, TransactionalProducer } from '@streambus/client'
import { AcknowledgeType, shareGroupDescribeApi } from '@streambus/protocol'
import { CODEC_NAMES } from '@streambus/protocol/records'
import { expect } from 'vitest'
import { eventually } from '../../../../tools/wait.ts'
import type { Decide } from './member.ts'
import { describeAcquired } from './raw-member.ts'
import { feedUntilDelivered, reaches, type Scenario } from './scenario.ts'
import { job, jobs, PATIENCE_MS, type ShareStage } from './stage.ts'

const { accept, release, reject, renew } = AcknowledgeType
const LOCK = 'share.record.lock.duration.ms'
const HOUR_MS = 3_600_000

/** Offsets 0–1 are committed, 3–4 are aborted, and 6 is in a transaction that stays open. */
async function transact(stage: ShareStage): Promise<TransactionalProducer> {
  const producer = await TransactionalProducer.open(stage.client, stage.name)
  await producer.send(stage.name, 0, jobs(2))
  await producer.commit()
  await producer.send(stage.name, 0, jobs(2))
  await producer.abort()
  await producer.send(stage.name, 0, jobs(1))
  return producer
}

const ACKNOWLEDGEMENTS: readonly Scenario[] = [
  {
    title: 'Q1 implicit acknowledgement',
    async run({ stage, join }) {
      for (const first of [0, 10, 20]) await stage.produce(jobs(10, first))
      const member = await join({ isImplicit: true })
      expect(await member.work(30)).toBe('0-29#1')
      await member.close()
      await reaches(stage, 30)
    }
  },
  {
    title: 'Q2 accept, release up to the delivery limit, and reject',
    settings: { 'share.delivery.count.limit': '4' },
    async run({ stage, join }) {
      await stage.produce(jobs(10))
      const decide: Decide = ({ offset }) => (offset === 1 ? release : offset === 2 ? reject : accept)
      expect(await (await join()).work(13, decide)).toBe('0-9#1 1#2 1#3 1#4')
      await reaches(stage, 10)
    }
  },
  {
    title: 'Q3 three members get each job once',
    async run({ stage, join }) {
      const members = [await join({ maxRecords: 10 }), await join({ maxRecords: 10 }), await join({ maxRecords: 10 })]
      for (let first = 0; first < 300; first += 10) await stage.produce(jobs(10, first))
      const all = () => members.flatMap(({ deliveries }) => deliveries)
      await Promise.all(members.map(member => member.workUntil(() => all().length >= 300)))
      expect(describeAcquired(all())).toBe('0-299#1')
      await reaches(stage, 300)
    }
  },
  {
    title: 'Q4 a poison record does not take its batch with it',
    async run({ stage, join }) {
      await stage.produce(jobs(20))
      const member = await join()
      const accepted = new Set<number>()
      const decide: Decide = ({ offset }, batch) => {
        if (batch.some(other => other.offset === 7)) return release
        accepted.add(offset)
        return accept
      }
      const poisoned = () => member.deliveries.filter(({ offset }) => offset === 7)
      await member.workUntil(() => accepted.size === 19 && poisoned().length === 5, decide)
      await reaches(stage, 20)
    }
  }
]

const LOCKS: readonly Scenario[] = [
  {
    title: 'Q5 an expired lock passes the job on, and the late acknowledgement fails',
    settings: { [LOCK]: '3000' },
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const beforeMs = Date.now()
      const slow = await join({ isRecordLimit: true })
      await slow.take()
      await stage.configure({ [LOCK]: '30000' })
      const other = await join()
      const [second] = await other.take()
      expect(other.history).toBe('0#2')
      expect(second?.atMs).toBeGreaterThanOrEqual(beforeMs + 3_000)
      expect(await slow.acknowledge()).toEqual(['INVALID_RECORD_STATE'])
      expect(await other.acknowledge()).toEqual([])
      await reaches(stage, 1)
    }
  },
  {
    title: 'Q6 renewals keep a job for twice the lock duration',
    needs: 'renew',
    settings: { [LOCK]: '5000' },
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const holder = await join({ isRecordLimit: true })
      await holder.take()
      const other = await join()
      const endMs = Date.now() + 10_000
      const idling = other.workUntil(() => Date.now() > endMs)
      for (; Date.now() < endMs; await sleep(500)) expect(await holder.acknowledge(() => renew)).toEqual([])
      expect(await holder.acknowledge()).toEqual([])
      await idling
      expect([holder.history, other.history]).toEqual(['0#1', 'nothing'])
      await reaches(stage, 1)
    }
  },
  {
    title: 'Q7 closing a member releases its locks',
    settings: { [LOCK]: '60000' },
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const first = await join({ isRecordLimit: true })
      const [held] = await first.take()
      await first.close()
      const second = await join()
      expect(await second.work(1)).toBe('0#2')
      expect(second.deliveries[0]?.atMs).toBeLessThan((held?.atMs ?? 0) + 50_000)
    }
  },
  {
    title: "Q8 killing a member's process releases its locks",
    settings: { [LOCK]: '60000' },
    async run({ stage, join, newHost }) {
      await stage.produce(jobs(1))
      const host = await newHost()
      const first = await join({}, host)
      const [held] = await first.take()
      first.abandon()
      await host.kill()
      const second = await join()
      expect(await second.work(1)).toBe('0#2')
      expect(second.deliveries[0]?.atMs).toBeLessThan((held?.atMs ?? 0) + 50_000)
    }
  },
  {
    title: 'Q9 record_limit never exceeds the maximum',
    needs: 'recordLimit',
    async run({ stage, join }) {
      await stage.produce(jobs(20), { codec: 'gzip' })
      const member = await join({ isRecordLimit: true, maxRecords: 3 })
      expect(await member.work(20)).toBe('0-19#1')
      expect(Math.max(...member.batches.map(({ length }) => length))).toBe(3)
    }
  },
  {
    title: 'Q10 batch_optimized with a maximum below the batch size',
    async run({ stage, join }) {
      await stage.produce(jobs(20), { codec: 'lz4' })
      expect(await (await join({ maxRecords: 3 })).work(20)).toBe('0-19#1')
    }
  }
]

const LOGS: readonly Scenario[] = [
  {
    title: 'Q11 read_uncommitted delivers aborted and open transactions',
    async run({ stage, join }) {
      const producer = await transact(stage)
      expect(await (await join()).work(5)).toBe('0-1#1 3-4#1 6#1')
      await producer.abort()
    }
  },
  {
    title: 'Q12 read_committed skips an aborted transaction and waits for an open one',
    settings: { 'share.isolation.level': 'read_committed' },
    async run({ stage, join }) {
      const producer = await transact(stage)
      const member = await join()
      expect(await member.work(2)).toBe('0-1#1')
      await producer.commit()
      expect(await member.work(3)).toBe('0-1#1 6#1')
    }
  },
  {
    title: 'Q13 batches in each codec, with one job of each released once',
    async run({ stage, join }) {
      for (const [i, codec] of CODEC_NAMES.entries()) await stage.produce(jobs(10, 10 * i), { codec })
      const member = await join()
      const decide: Decide = each => (each.offset % 10 === 5 && each.deliveryCount === 1 ? release : accept)
      expect(await member.work(55, decide)).toBe('0-49#1 5#2 15#2 25#2 35#2 45#2')
      for (const { offset, value } of member.deliveries) expect(value).toBe(`job ${offset}`)
    }
  },
  {
    title: 'Q14 compacted gaps, within and between batches',
    topicConfigs: { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0.001' },
    async run({ stage, join }) {
      for (const keys of ['axbxy', 'xy', 'cyx', 'd', 'e']) {
        await stage.produce(keys.split('').map(key => job(key, { key: Buffer.from(key) })))
        await sleep(200)
      }
      const read = { topic: stage.name, partition: 0, offset: 0, isCommitted: false }
      await eventually(async () => expect(await readPartition(stage.client, read)).toHaveLength(7), PATIENCE_MS)
      expect(await (await join()).work(7)).toBe('0#1 2#1 7-11#1')
      await reaches(stage, 12)
    }
  },
  {
    title: 'Q15 a record larger than fetch.max.bytes',
    async run({ stage, join }) {
      const values = ['small', 'x'.repeat(500_000), 'small']
      for (const value of values) await stage.produce([job(value)])
      const member = await join({ maxBytes: 2_000 })
      expect(await member.work(3)).toBe('0-2#1')
      expect(member.deliveries.map(({ value }) => value.length)).toEqual(values.map(({ length }) => length))
    }
  },
  {
    title: 'Q16 a partition is added',
    async run({ stage, join }) {
      await stage.produce(jobs(1))
      const member = await join()
      await member.work(1)
      await stage.growTo(2)
      await stage.produce(jobs(3), { partition: 1 })
      await member.work(4)
      expect(describeAcquired(member.deliveries.filter(({ partition }) => partition === 1))).toBe('0-2#1')
    }
  }
]

const START_OFFSETS: readonly Scenario[] = [
  {
    title: 'Q17 latest skips the jobs before the first fetch',
    settings: { 'share.auto.offset.reset': 'latest' },
    async run({ stage, join }) {
      await stage.produce(jobs(10))
      const member = await join()
      await feedUntilDelivered(stage, member)
      expect(member.deliveries[0]?.offset).toBeGreaterThanOrEqual(10)
    }
  },
  {
    title: 'Q18 by_duration starts inside a batch',
    settings: { 'share.auto.offset.reset': 'by_duration:PT1H' },
    async run({ stage, join }) {
      await stage.produce([3, 2, 0.5, 0].map(hours => job('job', { timestamp: Date.now() - hours * HOUR_MS })))
      expect(await (await join()).work(2)).toBe('2-3#1')
    }
  },
  {
    title: 'Q19 an empty group is reset into a compressed batch',
    async run({ stage, join }) {
      await stage.produce(jobs(10), { codec: 'zstd' })
      const first = await join()
      await first.work(10)
      expect(await stage.resetTo(4)).toBe('NON_EMPTY_GROUP')
      await first.close()
      await eventually(async () => expect(await stage.resetTo(4)).toBe('NONE'), PATIENCE_MS)
      await reaches(stage, 4, 6)
      expect(await (await join()).work(6)).toBe('4-9#1')
      await reaches(stage, 10)
    }
  },
  {
    title: 'Q20 the log start passes the start offset',
    async run({ stage, join }) {
      for (const first of [0, 10]) await stage.produce(jobs(10, first))
      await eventually(async () => expect(await stage.resetTo(0)).toBe('NONE'), PATIENCE_MS)
      await stage.deleteRecordsBefore(10)
      expect(await (await join()).work(10)).toBe('10-19#1')
      await reaches(stage, 20)
    }
  }
]

const ASSIGNMENT: Scenario = {
  title: 'Q21 members divide the partitions, and take over those of a member that leaves',
  async run({ stage, join }) {
    await stage.growTo(2)
    const members = [await join(), await join()] as const
    const request = { groupIds: [stage.name], includeAuthorizedOperations: false }
    let settledMs = Infinity
    await Promise.all([
      ...members.map(member => member.workUntil(() => Date.now() > settledMs)),
      eventually(async () => {
        const [group] = (await stage.toCoordinator(shareGroupDescribeApi, request)).groups
        const assigned = group?.members.map(({ assignment }) => String(assignment.topicPartitions[0]?.partitions))
        expect(assigned?.sort()).toEqual(['0', '1'])
        // A fetch from before the revocation may still be waiting for records.
        settledMs = Date.now() + 6_000
      }, PATIENCE_MS)
    ])
    for (const partition of [0, 1]) await stage.produce(jobs(10), { partition })
    expect(await Promise.all(members.map(member => member.work(10)))).toEqual(['0-9#1', '0-9#1'])
    await members[0].close()
    for (const partition of [0, 1]) await stage.produce(jobs(1), { partition })
    await members[1].work(12)
    await reaches(stage, 11)
  }
}

export const KAFKA_SCENARIOS: readonly Scenario[] = [
  ...LOCKS,
  ...ACKNOWLEDGEMENTS,
  ...LOGS,
  ...START_OFFSETS,
  ASSIGNMENT
]
