// Compares a cluster with the application's ledger, without the commands that the guides use for that.
import assert from 'node:assert/strict'
import { EARLIEST, listOffsets, readPartition } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import type { Application } from './application.ts'
import type { Cluster } from './clusters.ts'

/** Every record of the ledger is in the cluster, and no aborted one. Returns the number of duplicates. */
export async function checkRecords(cluster: ClusterClient, { sent, profiles }: Application): Promise<number> {
  const values: string[] = []
  for (const topic of ['orders', 'payments', 'history', 'trimmed']) {
    for (const { value } of await recordsOf(cluster, topic)) values.push(String(value))
  }
  const found = new Set(values)
  assert.deepEqual(missingValues(sent, found), [], 'records are missing')
  assert.deepEqual(missingValues(found, sent), [], 'aborted or deleted records are visible')
  const state = new Map<string, string>()
  for (const { key, value } of await recordsOf(cluster, 'profiles')) {
    if (value === null) state.delete(String(key))
    else state.set(String(key), String(value))
  }
  assert.deepEqual(state, profiles, 'the compacted topic differs')
  return values.length - found.size
}

/** Each group received every record, and the latest value of each key. Returns the number of rereads by group. */
export function checkGroups({ sent, profiles, read }: Application): Record<string, number> {
  const rereads = Object.entries(read).map(([group, values]): [string, number] => {
    const skipped = missingValues([...sent, ...profiles.values()], new Set(values))
    assert.deepEqual(skipped, [], `group ${group} skipped records`)
    const records = values.filter(value => value !== 'null')
    assert.ok(!records.some(value => value.startsWith('aborted:')), `group ${group} read aborted records`)
    return [group, records.length - new Set(records).size]
  })
  return Object.fromEntries(rereads)
}

/** The Kafka Streams application has counted each word once: its counts rise in steps of 1 to the word's total. */
export async function checkCounts(cluster: ClusterClient, { words }: Application): Promise<void> {
  const counts = new Map<string, number>()
  for (const { key, value } of await recordsOf(cluster, 'counts')) {
    const count = (counts.get(String(key)) ?? 0) + 1
    assert.equal(Number(String(value)), count, `a count of ${String(key)} is repeated or skipped`)
    counts.set(String(key), count)
  }
  assert.deepEqual(counts, words, 'the word counts differ')
}

/** The first few values that `found` lacks. */
function missingValues(values: Iterable<string>, found: ReadonlySet<string>): string[] {
  return [...values].filter(value => !found.has(value)).slice(0, 10)
}

/** The offset of partition 0 at a timestamp, such as LATEST. */
export async function offsetOf({ client }: Cluster, topic: string, timestampMs: number): Promise<number> {
  return (await listOffsets(client, topic, { partitions: [0], timestampMs })).get(0) ?? 0
}

export async function recordsOf(cluster: ClusterClient, topic: string) {
  const partitions = (await cluster.topic(topic)).partitions.map(({ partitionIndex }) => partitionIndex)
  const starts = await listOffsets(cluster, topic, { partitions, timestampMs: EARLIEST })
  const reads = [...starts].map(([partition, offset]) =>
    readPartition(cluster, { topic, partition, offset, isCommitted: true })
  )
  return (await Promise.all(reads)).flat()
}
