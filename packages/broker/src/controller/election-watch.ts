// Reports the leader elections in the controller's commands, and how long each partition was leaderless.
import type { Clock } from '@streambus/base'
import type { MetadataImage, PartitionImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { ControllerReporter, ElectionType } from './controller-reporter.ts'

export interface ElectionReporterOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly image: MetadataImage
  readonly reporter: Pick<ControllerReporter, 'elected'>
  /** The monotonic time of the last contact with a broker. Null if it is unknown, as for this broker itself. */
  readonly lastContactMs: (nodeId: number) => number | null
  /** Called after an unclean election, whose `leader` may lack acknowledged records. */
  readonly onUnclean: (topic: string, index: number, leader: number) => void
}

type PartitionRecord = Extract<MetadataRecord, { type: 'partition' }>

export class ElectionReporter {
  readonly #options: ElectionReporterOptions
  /** The time at which each partition lost its leader, as observed by this controller. */
  readonly #leaderlessSinceMs = new Map<string, number>()

  constructor(options: ElectionReporterOptions) {
    this.#options = options
  }

  /** Called before `records` are proposed. The returned function must be called when they are committed. */
  decided(records: readonly MetadataRecord[]): () => void {
    const { image } = this.#options
    const changes = records.flatMap(record => {
      if (record.type !== 'partition') return []
      const before = image.topicById(record.topicId)?.partitions[record.index]
      return before === undefined || before.leader === record.leader ? [] : [{ before, record }]
    })
    const types = changes.map(({ before, record }) => this.#typeOf(before, record, records))
    return () => {
      for (const [i, { before, record }] of changes.entries())
        this.#recordLeaderChange(before, record, types[i] ?? null)
      for (const key of this.#leaderlessSinceMs.keys()) {
        if (image.topicById(key.slice(0, key.indexOf('/'))) === undefined) this.#leaderlessSinceMs.delete(key)
      }
    }
  }

  #recordLeaderChange(
    oldState: PartitionImage,
    { topicId, index, leader }: PartitionRecord,
    type: ElectionType | null
  ): void {
    const { clock, lastContactMs, reporter, image, onUnclean } = this.#options
    const key = `${topicId}/${index}`
    const nowMs = clock.monotonicMs()
    const sinceMs = this.#leaderlessSinceMs.get(key) ?? (oldState.leader === -1 ? null : lastContactMs(oldState.leader))
    if (type === null) {
      this.#leaderlessSinceMs.set(key, sinceMs ?? nowMs)
      return
    }
    this.#leaderlessSinceMs.delete(key)
    // A leadership transfer has no gap: the old leader serves until the new one takes over.
    const wasLeaderless = (type === 'clean' || type === 'unclean') && sinceMs !== null
    reporter.elected(type, wasLeaderless ? nowMs - sinceMs : null)
    if (type === 'unclean') onUnclean(image.topicById(topicId)?.name ?? topicId, index, leader)
  }

  /** Classifies an election. Returns null if the partition becomes leaderless. */
  #typeOf(oldState: PartitionImage, next: PartitionRecord, records: readonly MetadataRecord[]): ElectionType | null {
    if (next.leader === -1) return null
    const { leader, isr, eligible = [] } = oldState
    const stateRecord = records.find(record => record.type === 'broker-state' && record.nodeId === leader)
    const state = stateRecord?.type === 'broker-state' ? stateRecord : this.#options.image.brokers.get(leader)
    if (state !== undefined && !state.isFenced) {
      if (state.isStopping) return 'controlled_shutdown'
      return state.isFull === true ? 'full_disk' : 'preferred'
    }
    // Electing an ELR member counts as clean: it has all committed records, unless its own disk has lost some.
    const wasComplete = isr.includes(next.leader) || eligible.includes(next.leader)
    return wasComplete || next.uncleanEpoch !== next.leaderEpoch ? 'clean' : 'unclean'
  }
}
