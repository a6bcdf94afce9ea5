// A random backup of one topic, with the records that a read_committed consumer must get from its restore.

import { createClient } from '@streambus/client'
import { buildEndMarker, RecordBatchBuilder, stampOffsetAndEpoch } from '@streambus/protocol/records'
import { WireError } from '@streambus/wire-client'
import type { Random } from '../kit/random.ts'
import { type SourceLog, TargetCluster, type TopicSource } from './parts.ts'
import type { SimCluster } from './sim-cluster.ts'

/** Live producers have the same ids, because every cluster counts from 0. */
export const SAVED_PRODUCER_IDS = [0, 1, 2]
const SAVED_EPOCH = 7
/** Retention would delete such old records at once. */
const TIMESTAMP = 1_000

export interface RandomLog extends SourceLog {
  /** The value of each record is its offset. */
  readonly committedOffsets: readonly number[]
  /** The log end after the markers of the open transactions. */
  readonly restoredEnd: number
}

export interface RandomLogOptions {
  readonly firstOffset?: number
  /** Called before each piece of the log is read. */
  readonly beforeRead?: () => Promise<void>
}

/** A log with gaps, transactions in every state, and a start offset that may lie inside a batch. */
export function randomLog(
  random: Random,
  { firstOffset = random.pick([0, 0, 9]), beforeRead }: RandomLogOptions = {}
): RandomLog {
  const batches: Buffer[] = []
  const committed: number[] = []
  const open = new Map<number, number[]>()
  let offset = firstOffset
  for (let left = random.between(0, 30); left > 0; left--) {
    if (random.chance(0.15)) offset += random.between(1, 4)
    const producerId = random.pick(SAVED_PRODUCER_IDS)
    const producer = { producerId, producerEpoch: SAVED_EPOCH }
    const baseOffset = offset
    const pending = open.get(producerId)
    if (pending !== undefined && random.chance(0.5)) {
      const isCommit = random.chance(0.6)
      if (isCommit) committed.push(...pending)
      open.delete(producerId)
      batches.push(buildEndMarker({ ...producer, coordinatorEpoch: 99, timestamp: TIMESTAMP, isCommit }))
      offset++
    } else {
      const offsets = Array.from({ length: random.between(1, 3) }, () => offset++)
      const isTransactional = pending !== undefined || random.chance(0.5)
      if (isTransactional) open.set(producerId, [...(pending ?? []), ...offsets])
      else committed.push(...offsets)
      const builder = new RecordBatchBuilder()
      for (const each of offsets)
        builder.append({ key: Buffer.from('k'), value: Buffer.from(`${each}`), timestamp: TIMESTAMP })
      batches.push(builder.build({ ...producer, baseSequence: baseOffset - firstOffset, isTransactional }))
    }
    stampOffsetAndEpoch(batches.at(-1) as Buffer, 0, baseOffset, SAVED_EPOCH)
  }
  const startOffset = Math.min(firstOffset + random.pick([0, 0, 1, 5]), offset)
  const unmarkedProducerIds = [...open.keys()].filter(() => random.chance(0.5))
  committed.push(...unmarkedProducerIds.flatMap(id => open.get(id) ?? []))
  const isKept = (each: number): boolean => each >= startOffset
  return {
    startOffset,
    endOffset: offset,
    bytes: Buffer.concat(batches).length,
    unmarkedProducerIds,
    committedOffsets: committed.filter(isKept).sort((a, b) => a - b),
    restoredEnd: offset + [...open.values()].filter(offsets => offsets.some(isKept)).length,
    async *read() {
      for (const rest = [...batches]; rest.length > 0;) {
        await beforeRead?.()
        yield Buffer.concat(rest.splice(0, random.between(1, 4)))
      }
    }
  }
}

export function sourceOf(
  name: string,
  logs: readonly SourceLog[],
  configs: Readonly<Record<string, string>> = {}
): TopicSource {
  const own = new Map(Object.entries({ 'segment.bytes': '1024', ...configs }))
  const pause = { pauseKey: 'streambus.cleanup.paused.until', pause: '24h', isRetentionUnknown: false }
  const topic = {
    topicId: 'saved',
    replicationFactor: 3,
    settings: { own, inherited: new Map(), ...pause },
    partitions: []
  }
  return {
    point: 'cut-1-1',
    createdAt: new Date(TIMESTAMP).toISOString(),
    catalog: { clusterId: 'other', urlsOf: () => [], find: each => (each === name ? topic : undefined) },
    logsOf: async each => (each === name ? logs : [])
  }
}

/** The cluster as the target of a restore. Failed connections are WireErrors, as on a real network. */
export function targetOf(cluster: SimCluster, { clock, dial } = cluster.session()): TargetCluster {
  const client = createClient({
    bootstrap: cluster.ids.map(id => cluster.addressOf(id)).join(),
    clientId: 'restore',
    clock,
    requestTimeoutMs: 2_000,
    dial: address =>
      dial(address).catch((error: Error) => Promise.reject(new WireError('refused', address, error.message)))
  })
  return new TargetCluster(client)
}
