// Fills a broker with enough topics, partitions and groups for more than 50,000 metric series.

import { check, commitOffsets, createTopics } from '@streambus/client'
import { produceApi } from '@streambus/protocol'
import { buildBatch } from '../batch.ts'
import { requestOnce, withBenchClient } from '../topics.ts'
import type { Address } from '../wire-socket.ts'

export interface FillSizes {
  readonly topics: number
  readonly partitions: number
  readonly groups: number
}

/** With 11 series per partition, 10 per topic and the broker's own series, the total exceeds 50,000. */
export const FULL: FillSizes = { topics: 480, partitions: 9, groups: 100 }
export const TINY: FillSizes = { topics: 3, partitions: 2, groups: 2 }

const TOPICS_PER_REQUEST = 20

/** Topics with one record in each partition, and groups that have read none of them. */
export async function fill(address: Address, { topics, partitions, groups }: FillSizes): Promise<void> {
  const names = Array.from({ length: topics }, (_, i) => `topic-${String(i).padStart(4, '0')}`)
  await withBenchClient(address, async cluster => {
    for (let i = 0; i < topics; i += TOPICS_PER_REQUEST) {
      const newTopics = names.slice(i, i + TOPICS_PER_REQUEST).map(name => ({ name, partitions, replicationFactor: 1 }))
      for (const result of await createTopics(cluster, newTopics)) check(`creating ${result.name}`, result)
    }
    for (const name of names) await produceOne(address, name, partitions)
    for (let i = 0; i < groups; i++) {
      const offsets = indices(partitions).map(partition => ({ topic: names[i] ?? '', partition, offset: 0 }))
      for (const { error } of await commitOffsets(cluster, `group-${i}`, offsets)) throw error
    }
  })
}

async function produceOne(address: Address, name: string, partitions: number): Promise<void> {
  const records = buildBatch({ recordBytes: 100, recordCount: 1 }, 1)
  const partitionData = indices(partitions).map(index => ({ index, records }))
  const topicData = [{ name, partitionData }]
  const { responses } = await requestOnce(address, produceApi, 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 60_000,
    topicData
  })
  for (const result of responses[0]?.partitionResponses ?? []) check(`producing to ${name}`, result)
}

function indices(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i)
}
