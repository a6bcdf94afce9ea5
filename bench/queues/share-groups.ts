// The measurements on a broker with share groups: StreamBus or Apache Kafka.
import { execFile } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type AddOptions, Queue } from '@streambus/client/queue'
import { shareGroupDescribeApi } from '@streambus/protocol'
import { deleteTopic, withBenchClient } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { addAll, JOB, type NoOpLoad, RateMeter } from './load.ts'

export interface JavaLoad {
  readonly command: readonly string[]
  readonly workers: number
  readonly jobMs: number
  readonly jobs: number
}

const JAVA_MS_MAX = 600_000
const POLL_MS = 200
/** Kafka assigns partitions to a new member within two heartbeat intervals. */
const ASSIGNMENT_MS_MAX = 60_000
const RUN = Date.now().toString(36)
let queueCount = 0

function newQueue({ host, port }: Address, name = `queues-${RUN}-${++queueCount}`): Queue {
  return new Queue(name, { bootstrap: `${host}:${port}`, partitions: 1, replicationFactor: 1 })
}

/** Runs `use` with a new queue of one partition, and deletes its topic afterwards. */
async function withQueue<T>(address: Address, use: (queue: Queue) => Promise<T>): Promise<T> {
  const queue = newQueue(address)
  await queue.ready()
  try {
    return await use(queue)
  } finally {
    await queue.close()
    await deleteTopic(address, queue.name)
  }
}

function fill(queue: Queue, jobs: number, options?: AddOptions): Promise<void> {
  return addAll(jobs, count => Promise.all(Array.from({ length: count }, () => queue.add(JOB, options))))
}

/** Jobs per second whose completion the broker has confirmed. */
export function noOpRate(address: Address, load: NoOpLoad, prefetch?: number): Promise<number> {
  return withQueue(address, async queue => {
    await fill(queue, load.jobs)
    const meter = new RateMeter(load)
    const options = { concurrency: load.concurrency, prefetch, onCompleted: () => meter.completed() }
    const worker = queue.work(async () => meter.started(), options)
    return Promise.race([meter.rate, worker.closed.then(() => Number.NaN)])
  })
}

/** Milliseconds from creating a client for a new group until its handler runs. The job is already in the topic. */
export function firstJobMs(address: Address): Promise<number> {
  return withQueue(address, async queue => {
    await queue.add(JOB)
    const startMs = performance.now()
    const client = newQueue(address, queue.name)
    try {
      await new Promise((resolve, reject) => void client.work(resolve).closed.catch(reject))
      return performance.now() - startMs
    } finally {
      await client.close()
    }
  })
}

/** The jobs arrive once all workers have their assignment, so that the time to join does not count. */
export function javaRate(address: Address, { command, workers, jobMs, jobs }: JavaLoad): Promise<number> {
  return withQueue(address, async queue => {
    const [file = '', ...words] = command
    const args = [...words, `${address.host}:${address.port}`, queue.name, ...[workers, jobMs, jobs].map(String)]
    const running = promisify(execFile)(file, args, { timeout: JAVA_MS_MAX })
    try {
      await Promise.race([running, untilAssigned(address, queue.name, workers)])
      await fill(queue, jobs)
      return Number((await running).stdout)
    } finally {
      running.child.kill()
    }
  })
}

async function untilAssigned(address: Address, groupId: string, workers: number): Promise<void> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const deadlineMs = performance.now() + ASSIGNMENT_MS_MAX
  await withBenchClient(address, async cluster => {
    while (performance.now() < deadlineMs) {
      const [group] = (await cluster.sendToAny(shareGroupDescribeApi, request)).groups
      const assigned = group?.members.filter(({ assignment }) => assignment.topicPartitions.length > 0)
      // The pause also lets the last member open its session.
      await sleep(POLL_MS)
      if (assigned?.length === workers) return
    }
    throw new Error(`not all Java workers had an assignment after ${ASSIGNMENT_MS_MAX} ms`)
  })
}

/** How much `rss` grows once a partition's leader holds this many delayed jobs. */
export function delayedGrowth(address: Address, jobs: number, rss: () => number): Promise<number> {
  return withQueue(address, async queue => {
    let onJob = (): void => {}
    queue.work(() => onJob())
    // A job that runs proves that the leader has read all jobs before it.
    const runOne = async (): Promise<void> => {
      const ran = Promise.withResolvers<void>()
      onJob = ran.resolve
      await Promise.all([queue.add(JOB), ran.promise])
    }
    await runOne()
    const before = rss()
    await fill(queue, jobs, { delay: '1d' })
    await runOne()
    return rss() - before
  })
}
