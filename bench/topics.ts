// Creates and deletes topics for the benchmarks, and waits until a new topic accepts records.

import { createTopic as create, LATEST, listOffsets, deleteTopic as remove, withClient } from '@streambus/client'
import { type ApiSchema, apiVersionsApi, decodeResponse, encodeRequestFrame, type Input } from '@streambus/protocol'
import { listedOffset, listOffsetsFrame } from './kafka-frames.ts'
import { type Address, Caller } from './wire-socket.ts'

/** Sends one request on a new connection. */
export async function requestOnce<Req, Res>(
  address: Address,
  api: ApiSchema<Req, Res>,
  version: number,
  body: Input<Req>
): Promise<Res> {
  const caller = await Caller.connect(address)
  try {
    const response = await caller.call(encodeRequestFrame({ api, version, correlationId: 1, clientId: 'bench', body }))
    return decodeResponse(api, version, response).body
  } finally {
    await caller.close()
  }
}

/**
 * Creates a topic and waits until the leader of every partition responds. Kafka lists a topic in its metadata shortly
 * before it accepts records, and meanwhile closes connections that produce with acks=0.
 */
export async function createTopic(
  address: Address,
  name: string,
  partitions: number,
  settings: Readonly<Record<string, string>> = {}
): Promise<void> {
  const configs = Object.entries(settings).map(([setting, value]) => ({ name: setting, value }))
  await withBenchClient(address, async cluster => {
    await create(cluster, { name, partitions, replicationFactor: 1, configs })
    const all = Array.from({ length: partitions }, (_, partition) => partition)
    await listOffsets(cluster, name, { partitions: all, timestampMs: LATEST })
  })
}

export function deleteTopic(address: Address, name: string): Promise<void> {
  return withBenchClient(address, cluster => remove(cluster, name))
}

/** Runs setup requests, which are not measured, through a regular client. */
export function withBenchClient<T>(address: Address, run: Parameters<typeof withClient<T>>[1]): Promise<T> {
  return withClient({ bootstrap: [address], clientId: 'bench' }, run)
}

/** Whether the broker responds successfully to ApiVersions, the first request that clients send. */
export async function isServing(address: Address): Promise<boolean> {
  try {
    return (await requestOnce(address, apiVersionsApi, 0, {})).errorCode === 0
  } catch {
    return false
  }
}

export async function latestOffset(address: Address, topic: string, partition: number): Promise<number> {
  const caller = await Caller.connect(address)
  try {
    return listedOffset(await caller.call([listOffsetsFrame(topic, partition)]))
  } finally {
    await caller.close()
  }
}
