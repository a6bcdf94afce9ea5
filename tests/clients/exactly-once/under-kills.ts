// Runs a client's job while the broker is killed repeatedly, and verifies the output.

import { nodeClock } from '@streambus/base/node'
import { createClient } from '@streambus/client'
import { type ClusterClient, sleep } from '@streambus/wire-client'
import { runningMs } from '../../../tools/wait.ts'
import { CommittedReader } from './committed-reader.ts'
import { countValues, differences, type Job, type Lanes } from './job.ts'
import type { KillMoment } from './kill-moments.ts'
import { type LogProgress, Workers } from './workers.ts'

/** A client that is disconnected during a transaction may wait for the transaction and session timeouts. */
const STALL_MS_MAX = 180_000

export interface Killable {
  readonly bootstrap: string
  killAndStart(): Promise<void>
}

export interface Outcome {
  /** Empty if the job was done exactly once. */
  readonly problems: readonly string[]
  /** The number of kills before the job was complete. */
  readonly kills: number
  readonly seconds: number
  /** The number of committed transactions; null if there are problems. */
  readonly transactions: number | null
}

export interface Work {
  /** One command per client process. If there are several processes, one is killed after each broker kill. */
  readonly commands: readonly (readonly string[])[]
  readonly moments: readonly KillMoment[]
  readonly say: LogProgress
}

/** The job's topics must exist. */
export async function runUnderKills(broker: Killable, job: Job, work: Work): Promise<Outcome> {
  const cluster = clusterAt(broker.bootstrap)
  await job.prepare(cluster)
  const workers = new Workers(work.commands, work.say)
  const beganMs = performance.now()
  try {
    const reader = new CommittedReader(cluster, job.output, job.topics[job.output] as number)
    const { seen, kills, trouble } = await readAndKill({ ...work, broker, job, workers, reader })
    const seconds = (performance.now() - beganMs) / 1000
    await workers.killAll()
    const problems = [...trouble, ...differences(job.expected, seen)]
    if (problems.length === 0) problems.push(...(await job.problems(cluster)))
    // A client that failed may not have created the offsets topic.
    if (problems.length > 0)
      return { problems: [...problems, `the client said:\n${workers.said}`], kills, seconds, transactions: null }
    return { problems, kills, seconds, transactions: await countTransactions(cluster, job.offsets) }
  } finally {
    await workers.killAll()
    await cluster.destroy()
  }
}

/** Each committed transaction has left one marker in the offsets topic. */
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

/** Reads the output and kills the broker, until the output is complete with no open transaction, or stalls. */
async function readAndKill({ broker, job, workers, reader, moments, say }: Watched): Promise<{
  readonly seen: Lanes
  readonly kills: number
  readonly trouble: readonly string[]
}> {
  const total = countValues(job.expected)
  const due = [...moments]
  const seen = new Map<string, string[]>()
  let [count, kills, latestMs] = [0, 0, runningMs()]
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
    if (records.length > 0) latestMs = runningMs()
    if (workers.hasOneEnded) return done([`a client has ended after ${count} of ${total} records`])
    if (runningMs() - latestMs > STALL_MS_MAX) return done([`nothing comes after ${count} of ${total} records`])
  }
  return done()
}

export function clusterAt(bootstrap: string): ClusterClient {
  return createClient({ bootstrap, clientId: 'exactly-once' })
}
