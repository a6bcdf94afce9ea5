// Lets a client do its job while the broker is killed again and again, and compares what has come of it.

import { nodeClock } from '@streambus/base/node'
import { createClient } from '@streambus/client'
import { type ClusterClient, sleep } from '@streambus/wire-client'
import { CommittedReader } from './committed-reader.ts'
import { countValues, differences, type Job, type Lanes } from './job.ts'
import type { KillMoment } from './kill-moments.ts'
import { type Say, Workers } from './workers.ts'

/** A client that was cut off in a transaction may wait for its time-out, and for that of its group. */
const STILL_MS_MAX = 180_000

export interface Killable {
  readonly bootstrap: string
  killAndStart(): Promise<void>
}

export interface Outcome {
  /** None: exactly once. */
  readonly problems: readonly string[]
  /** While there was something left to do. */
  readonly kills: number
  readonly seconds: number
  /** Those that were committed. */
  readonly transactions: number
}

export interface Work {
  /** One for each process of the client. If there are several, one of them is killed after each kill of the broker. */
  readonly commands: readonly (readonly string[])[]
  readonly moments: readonly KillMoment[]
  readonly say: Say
}

/** Its topics must exist. */
export async function runUnderKills(broker: Killable, job: Job, work: Work): Promise<Outcome> {
  const cluster = clusterAt(broker.bootstrap)
  await job.prepare(cluster)
  const workers = new Workers(work.commands, work.say)
  const beganMs = performance.now()
  try {
    const reader = new CommittedReader(cluster, job.output, job.topics[job.output] as number)
    const { seen, kills, trouble } = await watch({ ...work, broker, job, workers, reader })
    const seconds = (performance.now() - beganMs) / 1000
    await workers.killAll()
    const problems = [...trouble, ...differences(job.expected, seen)]
    if (problems.length === 0) problems.push(...(await job.problems(cluster)))
    if (problems.length > 0) problems.push(`the client said:\n${workers.said}`)
    return { problems, kills, seconds, transactions: await countTransactions(cluster, job.offsets) }
  } finally {
    await workers.killAll()
    await cluster.destroy()
  }
}

/** Each has left one marker where the offsets are. */
async function countTransactions(cluster: ClusterClient, topic: string): Promise<number> {
  const { partitions } = await cluster.retry(() => cluster.topic(topic))
  const reader = new CommittedReader(cluster, topic, partitions.length)
  while (!reader.isAtEnd) await reader.read()
  return reader.commitMarkers
}

interface Watched extends Work {
  readonly broker: Killable
  readonly job: Job
  readonly workers: Workers
  readonly reader: CommittedReader
}

/** Until all is there and no transaction is open, or nothing comes any more. */
async function watch({ broker, job, workers, reader, moments, say }: Watched): Promise<{
  readonly seen: Lanes
  readonly kills: number
  readonly trouble: readonly string[]
}> {
  const total = countValues(job.expected)
  const due = [...moments]
  const seen = new Map<string, string[]>()
  let [count, kills, latestMs] = [0, 0, performance.now()]
  const done = (trouble: readonly string[] = []) => ({ seen, kills, trouble })
  while (count < total || !reader.isAtEnd || due.length > 0) {
    const moment = due[0]
    if (moment !== undefined && count >= moment.share * total) {
      due.shift()
      await sleep(nodeClock, moment.delayMs)
      await broker.killAndStart()
      await workers.killOne()
      if (count < total) kills++
      say(`kill ${moments.length - due.length} after ${count} records`)
    }
    const records = await reader.read()
    for (const record of records) {
      const [lane, value] = job.placeOf(record)
      const values = seen.get(lane)
      if (values === undefined) seen.set(lane, [value])
      else values.push(value)
    }
    count += records.length
    if (records.length > 0) latestMs = performance.now()
    if (workers.hasOneEnded) return done([`a client has ended after ${count} of ${total} records`])
    if (performance.now() - latestMs > STILL_MS_MAX) return done([`nothing comes after ${count} of ${total} records`])
  }
  return done()
}

export function clusterAt(bootstrap: string): ClusterClient {
  return createClient({ bootstrap, clientId: 'exactly-once' })
}
