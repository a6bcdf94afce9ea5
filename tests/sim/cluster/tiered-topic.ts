// Helpers for scripts with a tiered topic whose segments hold two batches of one record each.

import { segmentKey, verifySegmentObject } from '@streambus/tiered-storage'
import { expect } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { STORE_URL } from '../kit/sim-store.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

export { STORE_URL }

/** The size of a batch that `write` produces. */
export const BATCH_BYTES = 470

type Configs = Readonly<Record<string, string>>

export function withTiering(script: (cluster: SimCluster) => Promise<void>, settings: Configs = {}): Promise<void> {
  const defaults = {
    'remote.storage.url': STORE_URL,
    'remote.log.manager.task.interval.ms': '1000',
    'log.retention.check.interval.ms': '1000'
  }
  return withSimCluster({ brokers: 5, settings: { ...defaults, ...settings } }, async cluster => {
    await cluster.until(() => (cluster.store.keys(STORE_URL).length > 0 ? null : 'the store is not claimed'))
    await script(cluster)
  })
}

export class TieredPartition implements PartitionRef {
  readonly topic: PartitionRef['topic']
  readonly index = 0
  readonly #cluster: SimCluster

  constructor(cluster: SimCluster, topic: PartitionRef['topic']) {
    this.#cluster = cluster
    this.topic = topic
  }

  /** By default every uploaded segment is deleted from the disks. */
  static async create(cluster: SimCluster, replicas: readonly number[], own: Configs = {}, name = 'orders') {
    const configs = { 'segment.bytes': '1024', 'remote.storage.enable': 'true', 'local.retention.bytes': '1', ...own }
    return new TieredPartition(cluster, await cluster.admin.createTopic({ name, assignment: [replicas], configs }))
  }

  get remote() {
    return this.#cluster.image.remote.logOf(this.topic.id, 0)
  }

  /** The offset ranges of the remote segments, such as `0-2 2-4`. */
  get ranges(): string {
    return (this.remote?.segments ?? []).map(({ baseOffset, endOffset }) => `${baseOffset}-${endOffset}`).join(' ')
  }

  get leader(): number {
    return this.#cluster.partition(this)?.leader ?? -1
  }

  replica(id = this.leader) {
    return this.#cluster.machine(id).running?.partitions.find(this.topic.name, 0)
  }

  localStarts(...ids: readonly number[]): string {
    return ids.map(id => this.replica(id)?.log.logStartOffset).join(' ')
  }

  /** One batch per letter. */
  async write(letters: string): Promise<void> {
    for (const letter of letters) await this.#cluster.produce(this, [letter.repeat(400)])
  }

  async set(name: string, value: string | null): Promise<void> {
    expect(await this.#cluster.admin.setConfig(this.topic, name, value)).toBe('NONE')
  }

  /** Waits until `read` returns `expected`. */
  until<T extends string | number | boolean | undefined>(read: () => T, expected: T): Promise<void> {
    return this.#cluster.until(() => (read() === expected ? null : `${read()} is not ${expected}`), 60_000)
  }

  uploaded(ranges: string): Promise<void> {
    return this.until(() => this.ranges, ranges)
  }

  /** Verifies the committed objects in the cluster's own store, and returns the letters in them. */
  storedLetters(): string {
    const partition = { topicId: this.topic.id, index: 0 }
    const texts = (this.remote?.segments ?? []).map(segment => {
      const bytes = this.#cluster.store.objects.get(`${STORE_URL}/${segmentKey(partition, segment)}`) ?? Buffer.alloc(0)
      verifySegmentObject(bytes, partition, segment)
      return bytes.toString('latin1')
    })
    return Array.from(texts.join('').matchAll(/([a-z])\1{399}/g), ([, letter]) => letter).join('')
  }

  /** What a read_committed consumer receives from the leader. */
  async readLetters(): Promise<string> {
    const { records, problem } = await this.#cluster.read(this)
    expect(problem).toBeNull()
    return records.map(({ value }) => value?.[0]).join('')
  }
}
