// Runs periodic preferred leader elections (auto.leader.rebalance.enable).

import type { MetadataImage } from '../metadata/image.ts'
import type { ClusterCommands, PartitionName } from './cluster-commands.ts'

export interface LeaderBalanceOptions {
  readonly image: MetadataImage
  readonly cluster: Pick<ClusterCommands, 'electLeaders'>
  readonly isEnabled: () => boolean
  readonly intervalMs: () => number
  /** See Electorate. */
  readonly clientBackoffMs: (nodeId: number) => number
}

/**
 * A preferred replica is elected after it was in the ISR at two consecutive checks and clients' reconnect backoff has
 * passed, so that a flapping broker does not take leadership each time.
 */
export class LeaderBalance {
  readonly #options: LeaderBalanceOptions
  #able: ReadonlySet<string> = new Set()
  #checkedMs = Number.NEGATIVE_INFINITY

  constructor(options: LeaderBalanceOptions) {
    this.#options = options
  }

  async tick(nowMs: number): Promise<void> {
    const { cluster, isEnabled, intervalMs } = this.#options
    if (nowMs - this.#checkedMs < intervalMs()) return
    this.#checkedMs = nowMs
    const able = isEnabled() ? this.#find() : new Map<string, PartitionName>()
    const due = [...able].filter(([key]) => this.#able.has(key)).map(([, partition]) => partition)
    this.#able = new Set(able.keys())
    if (due.length > 0) await cluster.electLeaders(due, false)
  }

  /** Partitions whose preferred replica could lead but does not. */
  #find(): ReadonlyMap<string, PartitionName> {
    const { image, clientBackoffMs } = this.#options
    const found = new Map<string, PartitionName>()
    for (const { id: topicId, partitions } of image.topics()) {
      for (const { index, leader, replicas, isr } of partitions) {
        const [first = -1] = replicas
        if (leader === first || leader === -1 || !isr.includes(first)) continue
        const { isFenced = true, isStopping = true, isFull = false } = image.brokers.get(first) ?? {}
        if (!isFenced && !isStopping && !isFull && clientBackoffMs(first) === 0)
          found.set(`${topicId}/${index}/${first}`, { topicId, index })
      }
    }
    return found
  }
}
