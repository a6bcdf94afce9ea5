// Lets the first replicas of partitions lead again, once they are back (auto.leader.rebalance.enable).

import type { MetadataImage } from '../metadata/image.ts'
import type { ClusterCommands, PartitionName } from './cluster-commands.ts'

export interface LeaderBalanceOptions {
  readonly image: MetadataImage
  readonly cluster: Pick<ClusterCommands, 'electLeaders'>
  readonly isEnabled: () => boolean
  readonly intervalMs: () => number
  /** See Electorate. */
  readonly awaitedMs: (nodeId: number) => number
}

/**
 * Whoever was in sync at two looks in a row leads, once clients connect to it at once: a broker that comes and goes
 * takes nothing away each time.
 */
export class LeaderBalance {
  readonly #options: LeaderBalanceOptions
  #able: ReadonlySet<string> = new Set()
  #lookedMs = Number.NEGATIVE_INFINITY

  constructor(options: LeaderBalanceOptions) {
    this.#options = options
  }

  async look(nowMs: number): Promise<void> {
    const { cluster, isEnabled, intervalMs } = this.#options
    if (nowMs - this.#lookedMs < intervalMs()) return
    this.#lookedMs = nowMs
    const able = isEnabled() ? this.#find() : new Map<string, PartitionName>()
    const due = [...able].filter(([key]) => this.#able.has(key)).map(([, partition]) => partition)
    this.#able = new Set(able.keys())
    if (due.length > 0) await cluster.electLeaders(due, false)
  }

  /** Partitions whose first replica could lead, and does not. */
  #find(): ReadonlyMap<string, PartitionName> {
    const { image, awaitedMs } = this.#options
    const found = new Map<string, PartitionName>()
    for (const { id: topicId, partitions } of image.topics()) {
      for (const { index, leader, replicas, isr } of partitions) {
        const [first = -1] = replicas
        if (leader === first || leader === -1 || !isr.includes(first)) continue
        const { isFenced = true, isStopping = true, isFull = false } = image.brokers.get(first) ?? {}
        if (!isFenced && !isStopping && !isFull && awaitedMs(first) === 0)
          found.set(`${topicId}/${index}/${first}`, { topicId, index })
      }
    }
    return found
  }
}
