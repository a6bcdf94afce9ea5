// A known workload for job queues: each job's value tells the worker what to do with it.
import { nodePrng } from '@streambus/base/node'
import { createClient, type Outcome, ShareConsumer, TransactionalProducer } from '@streambus/client'
import { mustRun } from '../../../tools/drill/run-cli.ts'

export interface Job {
  /** `hold`: the worker keeps the job in flight. */
  readonly action: Outcome | 'hold'
  readonly count?: number
  readonly key?: string
  /** The text of the delay header. */
  readonly delay?: string
  readonly ageMs?: number
}

export interface QueuePlan {
  readonly group: string
  readonly topics: readonly string[]
  readonly settings?: readonly string[]
}

export const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

/** Creates a share group that starts at the beginning of existing topics. */
export async function createQueue(bootstrap: string, { group, topics, settings = [] }: QueuePlan): Promise<void> {
  if (settings.length > 0) await mustRun(bootstrap, ['config', 'set', 'group', group, ...settings])
  const selection = topics.flatMap(topic => ['--topic', topic])
  await mustRun(bootstrap, ['queues', 'reset-offsets', group, ...selection, '--to-earliest', '--execute'])
}

export async function createDeadLetterTopic(bootstrap: string, name: string): Promise<void> {
  await mustRun(bootstrap, ['topic', 'create', name, '--config', 'errors.deadletterqueue.group.enable=true'])
}

/** Writes one transaction, so that a marker follows the jobs unless it stays open. */
export async function enqueue(
  bootstrap: string,
  { topic, partition = 0, end = 'commit' }: { topic: string; partition?: number; end?: 'commit' | 'abort' | 'open' },
  jobs: readonly Job[]
): Promise<void> {
  const records = jobs.flatMap(({ action, count = 1, key, delay, ageMs = 0 }) =>
    Array.from({ length: count }, () => ({
      key: key === undefined ? null : Buffer.from(key),
      value: Buffer.from(action),
      headers: delay === undefined ? [] : [{ key: 'streambus.delay.ms', value: Buffer.from(delay) }],
      timestamp: Date.now() - ageMs
    }))
  )
  const client = createClient({ bootstrap, clientId: 'enqueue' })
  try {
    const producer = await TransactionalProducer.open(client, `${topic}-${partition}`, 600_000)
    await producer.send(topic, partition, records)
    if (end !== 'open') await producer[end]()
  } finally {
    await client.close()
  }
}

/** Returns a function that stops the worker, and rejects if it has failed. */
export function startWorker(bootstrap: string, groupId: string, topic: string): () => Promise<void> {
  const cluster = createClient({ bootstrap, clientId: 'mailer' })
  const failures: unknown[] = []
  const consumer = new ShareConsumer({
    cluster,
    prng: nodePrng,
    groupId,
    topic,
    capacity: () => 100,
    onDelivery(delivery) {
      const action = Buffer.from(delivery.value ?? []).toString() as Job['action']
      if (action !== 'hold') void delivery.acknowledge(action)
    },
    onFatal: error => failures.push(error)
  })
  return async () => {
    await consumer.close(0)
    await cluster.destroy()
    if (failures.length > 0) throw failures[0]
  }
}
