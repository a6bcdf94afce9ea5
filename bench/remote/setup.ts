// Shared setup of the tiered storage benchmark: brokers with their own object key prefix, and filled topics.
import { randomUUID } from 'node:crypto'
import { listOffsets } from '@streambus/client'
import { openStore } from '@streambus/tiered-storage/open'
import type { Minio } from '../../tests/faults/remote/minio.ts'
import { eventually } from '../../tools/wait.ts'
import type { BrokerProcessOptions } from '../broker-process.ts'
import { type ProduceLoadResult, runProduce } from '../load.ts'
import { withBenchClient } from '../topics.ts'
import type { Address } from '../wire-socket.ts'
import { type ProxyOptions, startProxy } from './store-proxy.ts'

export const TOPIC = 'tiered'
export const RECORD_BYTES = 1024
export const MB = 1e6
export const WAIT_MS_MAX = 900_000
const SEGMENT_BYTES = 64 * 2 ** 20
const EARLIEST_LOCAL = -4

export const PLAIN = { 'segment.bytes': String(SEGMENT_BYTES) }
export const TIERED = { ...PLAIN, 'remote.storage.enable': 'true' }
export const SHORT_TAIL = { ...TIERED, 'local.retention.bytes': String(SEGMENT_BYTES) }
export const NO_BACKUP = { STREAMBUS_REMOTE_BACKUP_INTERVAL_MS: '0' }

/** Runs `measure` with the URL of a new prefix, optionally behind a proxy, and empties the prefix afterwards. */
export async function withPrefix<T>(
  minio: Minio,
  through: Omit<ProxyOptions, 'target'> | null,
  measure: (url: string) => Promise<T>
): Promise<T> {
  const direct = minio.url(randomUUID())
  const url = new URL(direct)
  const proxy = through && (await startProxy({ ...through, target: url.searchParams.get('endpoint') ?? '' }))
  if (proxy !== null) url.searchParams.set('endpoint', proxy.endpoint)
  try {
    return await measure(url.href)
  } finally {
    proxy?.stop()
    const store = await openStore(direct)
    for await (const { key } of store.list('')) await store.delete([key])
    store.close()
  }
}

export function brokerOn(url: string, environment: Readonly<Record<string, string>> = {}): BrokerProcessOptions {
  const common = { STREAMBUS_SCHEMA_REGISTRY_LISTENER: 'none', STREAMBUS_LOG_RETENTION_CHECK_INTERVAL_MS: '1000' }
  return { environment: { ...common, STREAMBUS_REMOTE_STORAGE_URL: url, ...environment } }
}

export function produce(
  address: Address,
  limit: { bytesMax?: number; durationMsMax?: number }
): Promise<ProduceLoadResult> {
  const shape = { recordBytes: RECORD_BYTES, batchBytes: 256 * 1024, connections: 2, inFlight: 5 }
  const unlimited = { bytesMax: Number.MAX_SAFE_INTEGER, durationMsMax: WAIT_MS_MAX }
  return runProduce(address, { topic: TOPIC, partitions: 1, acks: -1, ...shape, ...unlimited, ...limit })
}

/** Resolves with the local start offset, once at least `bytes` of a SHORT_TAIL topic are only in the store. */
export async function fillRemote(address: Address, bytes: number): Promise<number> {
  await produce(address, { bytesMax: bytes + 3 * SEGMENT_BYTES })
  let offset = 0
  await eventually(async () => {
    const query = { partitions: [0], timestampMs: EARLIEST_LOCAL }
    offset = (await withBenchClient(address, client => listOffsets(client, TOPIC, query))).get(0) ?? 0
    if (offset * RECORD_BYTES < bytes) throw new Error(`the local log still starts at ${offset}`)
  }, WAIT_MS_MAX)
  return offset
}
