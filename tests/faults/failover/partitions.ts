// Reads the leader, ISR and replicas of a topic's partitions.

import { createClient } from '@streambus/client'
import type { ClusterClient } from '@streambus/wire-client'
import { runningMs } from '../../../tools/wait.ts'

const POLL_MS = 20
/** Far longer than the recovery from any fault of these tests. */
const IN_SYNC_MS_MAX = 120_000

export interface PartitionView {
  readonly leader: number
  readonly isr: readonly number[]
  readonly replicas: readonly number[]
}

export function clientOf(bootstrap: string): ClusterClient {
  return createClient({ bootstrap, clientId: 'judge' })
}

export async function partitionsOf(client: ClusterClient, topic: string): Promise<readonly PartitionView[]> {
  const { topics } = await client.retry(() => client.metadata([topic]))
  const partitions = topics[0]?.partitions ?? []
  return partitions.map(({ leaderId, isrNodes, replicaNodes }) => ({
    leader: leaderId,
    isr: isrNodes,
    replicas: replicaNodes
  }))
}

/** Resolves when every partition has all its replicas in sync; throws when that takes too long. */
export async function allInSync(client: ClusterClient, topic: string): Promise<void> {
  const untilMs = runningMs() + IN_SYNC_MS_MAX
  for (;;) {
    const partitions = await partitionsOf(client, topic)
    const behind = partitions.filter(({ isr, replicas }) => isr.length !== replicas.length)
    if (partitions.length > 0 && behind.length === 0) return
    if (runningMs() > untilMs) {
      const example = JSON.stringify(behind[0])
      throw new Error(
        `${behind.length} of ${partitions.length} partitions of ${topic} are not in sync, such as ${example}`
      )
    }
    await new Promise(resolve => setTimeout(resolve, POLL_MS))
  }
}
