// Measures a copy from outside, by the end offsets of the target.
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { check, LATEST, listOffsets, Producer } from '@streambus/client'
import { promoteMirrorApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { eventually } from '../../tools/wait.ts'
import { MIRROR_NAME } from './copiers.ts'

export const RECORD_BYTES = 1_000
const RECORDS_PER_MS = 10
const POLL_MS = 20
const WAIT_MS_MAX = 600_000
const WARM_UP_SHARE = 0.2
const VALUE = randomBytes(RECORD_BYTES)

export interface Topic {
  readonly name: string
  readonly partitions: number
}

/** Record number `n` goes to partition `n % partitions`. */
function append(producer: Producer, { partitions }: Topic, n: number): void {
  producer.append(null, VALUE, { partition: n % partitions, headers: [], timestamp: Date.now() })
}

export async function fill(client: ClusterClient, topic: Topic, records: number): Promise<void> {
  const producer = await Producer.open(client, { topic: topic.name })
  for (let n = 0; n < records; n++) {
    append(producer, topic, n)
    if (producer.isFull) await producer.drained()
  }
  await producer.flush()
}

/** Waits until the topic exists. */
async function endOffsets(client: ClusterClient, { name, partitions: length }: Topic): Promise<number[]> {
  const partitions = Array.from({ length }, (_, index) => index)
  await eventually(async () => void (await client.topic(name)), 120_000)
  const ends = await listOffsets(client, name, { partitions, timestampMs: LATEST })
  return partitions.map(index => ends.get(index) ?? 0)
}

/** Resolves with the topic's record count once it is at least `records`. */
async function untilCopied(target: ClusterClient, topic: Topic, records: number): Promise<number> {
  for (const untilMs = performance.now() + WAIT_MS_MAX; performance.now() < untilMs; await sleep(POLL_MS)) {
    const count = (await endOffsets(target, topic)).reduce((sum, end) => sum + end)
    if (count >= records) return count
  }
  throw new Error(`${topic.name} has not reached ${records} records`)
}

/** In MB/s, after the warm-up. NaN if the copy was complete by then. */
export async function copyRate(target: ClusterClient, topic: Topic, records: number): Promise<number> {
  const warmCount = await untilCopied(target, topic, records * WARM_UP_SHARE)
  const startMs = performance.now()
  const count = await untilCopied(target, topic, records)
  if (count !== records) throw new Error(`the copy has ${count} records, not ${records}`)
  return ((records - warmCount) * RECORD_BYTES) / 1000 / (performance.now() - startMs) || Number.NaN
}

/**
 * Writes to an empty topic on a fixed schedule. Resolves with sorted samples of the lag: the time since the oldest
 * record that the target lacks was due. That includes the producer's latency.
 */
export async function lagSamples(
  source: ClusterClient,
  target: ClusterClient,
  topic: Topic,
  seconds: number
): Promise<number[]> {
  await fill(source, topic, topic.partitions)
  await untilCopied(target, topic, topic.partitions)
  const producer = await Producer.open(source, { topic: topic.name })
  const [records, startMs] = [seconds * 1000 * RECORDS_PER_MS, performance.now()]
  const elapsedMs = (): number => performance.now() - startMs
  const write = async (): Promise<void> => {
    for (let n = 0; n < records; await Promise.all([producer.flush(), sleep(POLL_MS)]))
      for (const due = Math.min(records, elapsedMs() * RECORDS_PER_MS); n < due; n++) append(producer, topic, n)
  }
  const samples: number[] = []
  const sample = async (): Promise<void> => {
    for (let oldest = 0; oldest < records; await sleep(POLL_MS)) {
      if (elapsedMs() > seconds * 1000 + WAIT_MS_MAX) throw new Error(`record ${oldest} was not copied`)
      oldest = Math.min(...(await endOffsets(target, topic)).map((end, index) => (end - 1) * topic.partitions + index))
      if (elapsedMs() > seconds * 1000 * WARM_UP_SHARE) samples.push(elapsedMs() - oldest / RECORDS_PER_MS)
    }
  }
  await Promise.all([write(), sample()])
  return samples.toSorted((a, b) => a - b)
}

/** The time from the request until every partition has acknowledged a write. */
export async function promotionMs(target: ClusterClient, topic: Topic): Promise<number> {
  const startMs = performance.now()
  check('the promotion', await target.sendToAny(promoteMirrorApi, { name: MIRROR_NAME, topics: [topic.name] }))
  await fill(target, topic, topic.partitions)
  return performance.now() - startMs
}
